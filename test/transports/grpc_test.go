//go:build unix

package transports

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math"
	"net"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn/grpcconntest"
	"github.com/rollcall-registry/rollcall/internal/transport/h2"
)

const (
	query = `{"headers":{},"namespace":"public","serviceName":"orders","groupName":"DEFAULT_GROUP","cluster":"","healthyOnly":false,"udpPort":0,"module":"naming"}`
	// listBytes is about the size of a list of ten instances.
	listBytes = 3000
)

// BenchmarkGRPC queries a list of ten instances. Each connection also has an open stream, like a subscriber.
func BenchmarkGRPC(b *testing.B) {
	for _, server := range []string{"h2", "grpc-go", "grpc-go-tuned"} {
		b.Run(server, func(b *testing.B) { measure(b, server, newGRPCClient) })
	}
}

// lists is the handler of all servers. It answers each query with a list that is encoded already, and pushes nothing.
type lists struct{ list []byte }

func newLists() *lists { return &lists{[]byte(strings.Repeat("x", listBytes))} }

func (l *lists) answer(request *grpcv2.Payload) (answerType string, body []byte) {
	if request.Type != grpcv2.ServiceQuery || string(request.Body) != query {
		return grpcv2.ErrorResponse, nil
	}
	return "QueryServiceResponse", l.list
}

func (l *lists) Answer(_ context.Context, request *grpcv2.Payload, m *grpcconn.Message) {
	m.Type, m.Tail = l.answer(request)
}

func (l *lists) Accept(grpcconn.Conn) grpcconn.Session { return l }
func (l *lists) Open(grpcconn.Stream) grpcconn.Frames  { return l }
func (*lists) LargeCall() (string, int)                { return "", 0 }
func (*lists) Blocks(*grpcv2.Payload) bool             { return false }
func (*lists) Subject(*grpcv2.Payload) uint64          { return 0 }
func (*lists) Canceled()                               {}
func (*lists) User() (string, bool)                    { return "", false }
func (*lists) Closed(bool)                             {}
func (*lists) Received(*grpcv2.Payload)                {}
func (*lists) Next(*grpcconn.Message) bool             { return false }
func (*lists) Ended()                                  {}

func serveH2(ln net.Listener) error {
	cfg := h2.DefaultConfig()
	limits := budget.Limits{Messages: cfg.MaxMessageMemory, Answers: cfg.MaxMessageMemory, Work: budget.DefaultWork}
	server := h2.New(cfg, budget.New(limits), newLists(), slog.New(slog.DiscardHandler))
	ctx := context.Background()
	go func() { _ = server.Run(ctx) }() // until the process ends
	for {
		nc, err := ln.Accept()
		if err != nil {
			return err
		}
		go server.ServeConn(ctx, nc, nil)
	}
}

func serveGRPCGo(ln net.Listener) error { return newGRPCGo().Serve(ln) }

// serveTunedGRPCGo has a small read buffer, and sends no pings to estimate the bandwidth. Stream workers would not help, because each idle stream keeps one.
func serveTunedGRPCGo(ln net.Listener) error {
	return newGRPCGo(grpc.ReadBufferSize(1<<10), grpc.StaticStreamWindowSize(64<<10)).Serve(ln)
}

func newGRPCGo(options ...grpc.ServerOption) *grpc.Server {
	l := newLists()
	call := func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		var request grpcv2.Payload
		if err := decode(&request); err != nil {
			return nil, err
		}
		answerType, body := l.answer(&request)
		return mem.BufferSlice{mem.SliceBuffer(grpcv2.AppendHead(nil, &grpcv2.Head{Type: answerType}, len(body))), mem.SliceBuffer(body)}, nil
	}
	listen := func(_ any, stream grpc.ServerStream) (err error) {
		for err == nil {
			err = stream.RecvMsg(new(grpcv2.Payload))
		}
		return err
	}
	server := grpc.NewServer(append(options, grpc.ForceServerCodecV2(payloadCodec{}))...)
	server.RegisterService(&grpc.ServiceDesc{
		ServiceName: grpcv2.UnaryService, Methods: []grpc.MethodDesc{{MethodName: grpcv2.UnaryMethod, Handler: call}},
	}, nil)
	server.RegisterService(&grpc.ServiceDesc{
		ServiceName: grpcv2.StreamService, Streams: []grpc.StreamDesc{{StreamName: grpcv2.StreamMethod, Handler: listen, ServerStreams: true, ClientStreams: true}},
	}, nil)
	return server
}

// payloadCodec gives grpc-go the decoder of h2, and lets it share the list between answers as h2 does.
type payloadCodec struct{}

func (payloadCodec) Name() string                           { return "proto" }
func (payloadCodec) Marshal(v any) (mem.BufferSlice, error) { return v.(mem.BufferSlice), nil }

func (payloadCodec) Unmarshal(data mem.BufferSlice, v any) error {
	return v.(*grpcv2.Payload).Unmarshal(data.Materialize())
}

// grpcClient writes frames itself, because a client on grpc-go is too slow to keep a server busy.
type grpcClient struct {
	out     *bufio.Writer
	frames  *http2.Framer
	block   bytes.Buffer
	encoder *hpack.Encoder
	stream  uint32 // the last one opened
}

func newGRPCClient(nc net.Conn) (client, error) {
	c := &grpcClient{out: bufio.NewWriter(nc), stream: 1}
	c.frames = http2.NewFramer(c.out, bufio.NewReader(nc))
	c.encoder = hpack.NewEncoder(&c.block)
	_, _ = c.out.WriteString(http2.ClientPreface) // out keeps its first error for Flush
	_ = c.frames.WriteSettings()
	_ = c.frames.WriteWindowUpdate(0, math.MaxInt32-math.MaxUint16)
	c.open(grpcconntest.StreamPath)
	_ = c.frames.WriteData(c.stream, false, grpcconntest.Message("ConnectionSetupRequest", "{}"))
	return c, c.out.Flush()
}

func (c *grpcClient) open(path string) {
	c.block.Reset()
	for _, f := range grpcconntest.Request(path) {
		_ = c.encoder.WriteField(f)
	}
	_ = c.frames.WriteHeaders(http2.HeadersFrameParam{StreamID: c.stream, BlockFragment: c.block.Bytes(), EndHeaders: true})
}

func (c *grpcClient) send() error {
	c.stream += 2
	c.open(grpcconntest.UnaryPath)
	_ = c.frames.WriteData(c.stream, true, grpcconntest.Message(grpcv2.ServiceQuery, query))
	return c.out.Flush()
}

// receive leaves acknowledgements in the buffer. They go out with the next request, which spares the server a read.
func (c *grpcClient) receive() error {
	size := 0
	for {
		frame, err := c.frames.ReadFrame()
		if err != nil {
			return err
		}
		switch f := frame.(type) {
		case *http2.SettingsFrame:
			if !f.IsAck() {
				_ = c.frames.WriteSettingsAck()
			}
		case *http2.PingFrame:
			_ = c.frames.WritePing(true, f.Data)
		case *http2.DataFrame:
			size += len(f.Data())
		case *http2.HeadersFrame:
			if f.StreamEnded() && (f.StreamID != c.stream || size < listBytes) {
				return fmt.Errorf("stream %d has ended after %d bytes", f.StreamID, size)
			}
			if f.StreamEnded() {
				return nil
			}
		case *http2.RSTStreamFrame, *http2.GoAwayFrame:
			return fmt.Errorf("got %v", f)
		}
	}
}
