package grpcgo

import (
	"context"
	"errors"
	"io"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
)

// register registers the two methods and the health service. grpc-go answers all other
// methods with UNIMPLEMENTED.
func (s *Server) register(g *grpc.Server) {
	g.RegisterService(&grpc.ServiceDesc{
		ServiceName: grpcv2.UnaryService,
		HandlerType: (*any)(nil),
		Streams: []grpc.StreamDesc{{
			StreamName: grpcv2.UnaryMethod,
			Handler:    func(_ any, ss grpc.ServerStream) error { return s.answer(ss) },
		}},
	}, nil)
	g.RegisterService(&grpc.ServiceDesc{
		ServiceName: grpcv2.StreamService,
		HandlerType: (*any)(nil),
		Streams: []grpc.StreamDesc{{
			StreamName:    grpcv2.StreamMethod,
			Handler:       func(_ any, ss grpc.ServerStream) error { return s.serve(ss) },
			ServerStreams: true,
			ClientStreams: true,
		}},
	}, nil)
	healthpb.RegisterHealthServer(g, s.health)
}

// connOf returns the connection of a call.
func connOf(ctx context.Context) (*conn, error) {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return nil, status.Error(codes.Internal, "a call without a connection")
	}
	r, ok := p.Addr.(remote)
	if !ok {
		return nil, status.Error(codes.Internal, "a call on a foreign connection")
	}
	return r.conn, nil
}

// answer answers one unary call.
func (s *Server) answer(ss grpc.ServerStream) error {
	c, err := connOf(ss.Context())
	if err != nil {
		return err
	}
	request := s.incoming.Get().(*incoming)
	defer func() {
		request.release()
		s.incoming.Put(request)
	}()
	if err := ss.RecvMsg(request); err != nil {
		return err
	}
	answer := s.message()
	c.session.Answer(ss.Context(), &request.Payload, &answer.Message)
	return ss.SendMsg(answer)
}

// stream is a bidirectional stream. A goroutine writes its messages and ends when there
// are no more.
type stream struct {
	ss     grpc.ServerStream
	server *Server

	mu      sync.Mutex
	frames  grpcconn.Frames // nil until Open of the handler has returned
	idle    sync.Cond       // signaled when the writing goroutine ends; uses mu
	writing bool
	again   bool // there may be more to write
	ended   bool // nothing more is written
}

// serve serves one stream until the client ends its half, because a client that sends
// nothing more does not acknowledge pushes either.
func (s *Server) serve(ss grpc.ServerStream) error {
	c, err := connOf(ss.Context())
	if err != nil {
		return err
	}
	st := &stream{ss: ss, server: s}
	st.idle.L = &st.mu
	st.begin(c.session.Open(st))
	c.add(st)
	err = st.read()
	c.remove(st)
	st.finish()
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// read passes the messages of the client to the handler until the client ends its half.
func (st *stream) read() error {
	for {
		m := st.server.incoming.Get().(*incoming)
		err := st.ss.RecvMsg(m)
		if err == nil {
			st.frames.Received(&m.Payload)
		}
		m.release()
		st.server.incoming.Put(m)
		if err != nil {
			return err
		}
	}
}

// begin starts writing if the stream was woken before the handler had returned frames.
func (st *stream) begin(frames grpcconn.Frames) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.frames = frames
	if st.again {
		st.again, st.writing = false, true
		go st.write()
	}
}

// Wake implements grpcconn.Stream.
func (st *stream) Wake() {
	st.mu.Lock()
	defer st.mu.Unlock()
	switch {
	case st.ended:
	case st.writing, st.frames == nil:
		st.again = true
	default:
		st.writing = true
		go st.write()
	}
}

// write writes messages until there are no more. It blocks while the client does not
// read.
func (st *stream) write() {
	for {
		m := st.server.message()
		if st.frames.Next(&m.Message) {
			// An error says that the stream has ended, which read sees too.
			_ = st.ss.SendMsg(m)
		} else {
			st.server.recycle(m)
			if st.pauseWriting() {
				return
			}
		}
		if st.isEnded() {
			return
		}
	}
}

// End implements grpcconn.Stream.
func (st *stream) End(s grpcconn.Status) { st.end(s) }

// pauseWriting ends the writing unless the stream was woken meanwhile.
func (st *stream) pauseWriting() (done bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.again {
		st.again = false
		return false
	}
	st.writing = false
	st.idle.Signal()
	return true
}

// isEnded reports whether the stream has ended. If so, it also ends the writing.
func (st *stream) isEnded() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.ended {
		st.writing = false
		st.idle.Signal()
	}
	return st.ended
}

// finish waits until the writing goroutine has ended, then calls Ended of the handler.
func (st *stream) finish() {
	st.mu.Lock()
	st.ended = true
	for st.writing {
		st.idle.Wait()
	}
	st.mu.Unlock()
	st.frames.Ended()
}

// end ends the stream with a status. The documented way is to return from the function
// that serves the stream, but that one waits for the client's next message, and a
// second goroutine would cost several kilobytes for each idle connection. So end calls
// the method by which grpc-go itself writes the status when that function returns. A
// test checks that grpc-go still has it.
func (st *stream) end(s grpcconn.Status) {
	ts := grpc.ServerTransportStreamFromContext(st.ss.Context())
	if w, ok := ts.(interface {
		WriteStatus(*status.Status) error
	}); ok {
		_ = w.WriteStatus(status.New(codes.Code(s.Code), s.Message))
	}
}
