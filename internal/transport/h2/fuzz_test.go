package h2

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn/grpcconntest"
)

// replay is a connection whose client sends the given bytes in small pieces and then closes
// it. The output of the server is kept.
type replay struct {
	end
	mu    sync.Mutex
	said  []byte
	piece int
	heard []byte
}

func (r *replay) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.said) == 0 {
		return 0, io.EOF
	}
	n := copy(p, r.said[:min(len(r.said), r.piece)])
	r.said = r.said[n:]
	return n, nil
}

func (r *replay) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.heard = append(r.heard, p...)
	return len(p), nil
}

func (r *replay) Close() error      { return nil }
func (r *replay) CloseWrite() error { return nil }

// callCounter is a handler that counts the calls of Written, Ended and Closed that the transport must
// make.
type callCounter struct {
	grpcconn.Handler
	conn                         grpcconn.Conn
	accepted, closed             atomic.Int64
	opened, ended, given, taken  atomic.Int64
	receivedAfterEnd, nextAtOnce atomic.Bool
}

type countedStream struct {
	grpcconn.Stream
	of      *callCounter
	waiting atomic.Int64
	inNext  atomic.Bool
	over    atomic.Bool
}

func (*callCounter) LargeCall() (string, int) { return "T", 1 << 20 }

func (l *callCounter) Accept(c grpcconn.Conn) grpcconn.Session {
	l.accepted.Add(1)
	l.conn = c
	return l
}

func (*callCounter) User() (string, bool)            { return "", false }
func (l *callCounter) Closed(bool)                   { l.closed.Add(1) }
func (l *callCounter) Blocks(p *grpcv2.Payload) bool { return p.Type == "Blocking" }

func (*callCounter) Subject(*grpcv2.Payload) uint64 { return 0 }

func (*callCounter) Canceled() {}

func (l *callCounter) Answer(_ context.Context, p *grpcv2.Payload, m *grpcconn.Message) {
	m.Type = "Echo"
	m.Buf = append(m.Buf, p.Body...)
	l.owe(m)
	if p.Type == "Close" {
		l.conn.Close(grpcconn.Status{Code: grpcconn.Unavailable, Message: "100 % \x00 ü"})
	}
}

// owe makes the transport call Written for the message.
func (l *callCounter) owe(m *grpcconn.Message) {
	l.given.Add(1)
	m.Written = func() { l.taken.Add(1) }
}

func (l *callCounter) Open(st grpcconn.Stream) grpcconn.Frames {
	l.opened.Add(1)
	s := &countedStream{Stream: st, of: l}
	s.waiting.Store(1)
	st.Wake()
	return s
}

func (s *countedStream) Received(p *grpcv2.Payload) {
	if s.over.Load() {
		s.of.receivedAfterEnd.Store(true)
	}
	s.waiting.Add(int64(len(p.Body)))
	s.Wake()
}

func (s *countedStream) Next(m *grpcconn.Message) bool {
	if !s.inNext.CompareAndSwap(false, true) || s.over.Load() {
		s.of.nextAtOnce.Store(true)
	}
	defer s.inNext.Store(false)
	if s.waiting.Load() == 0 {
		return false
	}
	s.waiting.Add(-1)
	m.Type = "Push"
	m.Tail = []byte("tail")
	s.of.owe(m)
	return true
}

func (s *countedStream) Ended() {
	s.over.Store(true)
	s.of.ended.Add(1)
}

// FuzzConnection sends any bytes. The server must then end the connection, have made all
// calls to the handler, hold no memory or streams, and have sent only valid frames.
func FuzzConnection(f *testing.F) {
	for _, seed := range seeds() {
		f.Add(seed, byte(255))
		f.Add(seed, byte(3))
	}
	f.Fuzz(func(t *testing.T, said []byte, piece byte) {
		l := &callCounter{}
		s := newServer(DefaultConfig(), l, slog.New(slog.DiscardHandler))
		s.times.linger = 0
		s.writers[promptWriter].start(1)
		r := &replay{said: append([]byte(http2.ClientPreface), said...), piece: int(piece) + 1}
		r.in = newHalf()
		r.out = newHalf()
		s.ServeConn(context.Background(), r, nil)
		s.running.Wait()
		s.workers.stop()
		s.helpers.Wait()
		s.writers[promptWriter].stop()
		if l.accepted.Load() != 1 || l.closed.Load() != 1 {
			t.Errorf("accepted %d times, closed %d times", l.accepted.Load(), l.closed.Load())
		}
		if l.opened.Load() != l.ended.Load() || l.given.Load() != l.taken.Load() {
			t.Errorf("%d streams, %d ended; %d messages, %d written", l.opened.Load(), l.ended.Load(), l.given.Load(), l.taken.Load())
		}
		if l.receivedAfterEnd.Load() || l.nextAtOnce.Load() {
			t.Error("Next was called after Ended, or concurrently")
		}
		if s.messageBytes() != 0 || len(s.blocked) != 0 || len(s.conns) != 0 {
			t.Errorf("%d bytes, %d calls and %d connections are counted at the end", s.messageBytes(), len(s.blocked), len(s.conns))
		}
		checkSaid(t, r.heard)
	})
}

// checkSaid checks that a client can parse the output of the server.
func checkSaid(t *testing.T, said []byte) {
	t.Helper()
	fr := http2.NewFramer(io.Discard, bytes.NewReader(said))
	fr.SetMaxReadFrameSize(maxFrame)
	fr.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	for {
		if _, err := fr.ReadFrame(); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			t.Fatalf("the output of the server is invalid: %v", err)
		}
	}
}

// seeds returns the bytes of some clients.
func seeds() (list [][]byte) {
	for _, say := range []func(*http2.Framer, func(...string) []byte){
		func(*http2.Framer, func(...string) []byte) {},
		func(fr *http2.Framer, block func(...string) []byte) {
			for n, kind := range []string{"T", "Blocking", "Close"} {
				id := uint32(2*n + 1)
				_ = fr.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: block(grpcconntest.UnaryPath), EndHeaders: true})
				_ = fr.WriteData(id, true, grpcconntest.Message(kind, "{}"))
			}
		},
		func(fr *http2.Framer, block func(...string) []byte) {
			_ = fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block(grpcconntest.StreamPath), EndHeaders: true})
			_ = fr.WriteData(1, false, grpcconntest.Message("T", "{\"a\":1}"))
			_ = fr.WriteWindowUpdate(1, 1000)
			_ = fr.WriteData(1, true, nil)
			_ = fr.WriteRSTStream(1, http2.ErrCodeCancel)
			_ = fr.WritePing(false, [8]byte{1})
		},
		func(fr *http2.Framer, block func(...string) []byte) {
			b := block(grpcconntest.StreamPath, "grpc-timeout", "1S", "content-length", "9")
			_ = fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: b[:4], PadLength: 7})
			_ = fr.WriteContinuation(1, true, b[4:])
			_ = fr.WriteDataPadded(1, false, grpcconntest.Message("T", "{}"), make([]byte, 9))
			_ = fr.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 3}, http2.Setting{ID: http2.SettingHeaderTableSize})
			_ = fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 3, BlockFragment: block("/grpc.health.v1.Health/Watch"), EndHeaders: true})
			_ = fr.WriteData(3, true, make([]byte, 5))
			_ = fr.WritePriority(5, http2.PriorityParam{StreamDep: 3})
			_ = fr.WriteGoAway(0, http2.ErrCodeNo, []byte("bye"))
		},
	} {
		var out, head bytes.Buffer
		fr := http2.NewFramer(&out, nil)
		enc := hpack.NewEncoder(&head)
		_ = fr.WriteSettings()
		say(fr, func(args ...string) []byte {
			head.Reset()
			for _, f := range grpcconntest.Request(args[0], args[1:]...) {
				_ = enc.WriteField(f)
			}
			return bytes.Clone(head.Bytes())
		})
		list = append(list, out.Bytes())
	}
	return list
}

// FuzzMessages cuts the data of a stream at any places. The decoded messages must be the
// same.
func FuzzMessages(f *testing.F) {
	f.Add([]byte{0, 0, 0, 0, 2, 'a', 'b', 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 'c'}, byte(1))
	f.Add([]byte{1, 0, 0, 0, 0}, byte(3))
	f.Add(append([]byte{0, 0, 3, 0, 0}, make([]byte, typeWithin)...), byte(3)) // only a large call may have this size
	f.Add(append([]byte{0, 0, 0, 255, 255}, make([]byte, 1<<16)...), byte(200))
	f.Fuzz(func(t *testing.T, said []byte, piece byte) {
		cfg := DefaultConfig()
		cfg.MaxMessageBytes = 1 << 17
		collect := func(piece int) (got [][]byte, failed bool) {
			c := newConn(newServer(cfg, &callCounter{}, slog.New(slog.DiscardHandler)), &end{}, nil)
			st := &stream{conn: c}
			defer func() {
				st.release()
				if c.reserved != 0 || c.server.messageBytes() != 0 {
					t.Errorf("%d bytes are counted at the end", c.reserved)
				}
			}()
			for rest := said; len(rest) > 0; {
				p := rest[:min(len(rest), piece)]
				rest = rest[len(p):]
				for len(p) > 0 {
					m, left, fault := st.next(p)
					if fault != nil {
						return got, true
					}
					p = left
					if m != nil {
						got = append(got, bytes.Clone(m))
						st.release()
					}
				}
			}
			return got, false
		}
		whole, failed := collect(max(len(said), 1))
		pieces, failedToo := collect(int(piece) + 1)
		if failed != failedToo || !equal(whole, pieces) {
			t.Errorf("%d messages, failed %v; in pieces %d, %v", len(whole), failed, len(pieces), failedToo)
		}
	})
}

func equal(a, b [][]byte) bool {
	if len(a) != len(b) {
		return false
	}
	for n := range a {
		if !bytes.Equal(a[n], b[n]) {
			return false
		}
	}
	return true
}

// FuzzStatus checks that a client can read any status that the server sends.
func FuzzStatus(f *testing.F) {
	f.Add(uint32(14), "the server is stopping", 200)
	f.Add(uint32(0), "100 % \x00 ü \xff", 415)
	f.Fuzz(func(t *testing.T, code uint32, text string, status int) {
		block := appendStatus(appendAnswerHead([]byte{tableSizeZero}, status%1000), grpcconn.Status{Code: code, Message: text})
		fields, err := hpack.NewDecoder(4096, nil).DecodeFull(block)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range fields {
			for _, c := range []byte(f.Value) {
				if c < ' ' || c > '~' {
					t.Fatalf("%s: %q", f.Name, f.Value)
				}
			}
		}
		if _, ok := parseTimeout(text); ok && len(text) > 9 {
			t.Errorf("%q is a timeout", text)
		}
	})
}
