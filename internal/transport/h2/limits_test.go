package h2

import (
	"bytes"
	"context"
	"encoding/binary"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn/grpcconntest"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// echo is a handler that answers calls with their bodies, and sends a given number of
// messages on streams.
type echo struct {
	accepted, closed, opened, ended, calls, canceled atomic.Int64
	// hold, if set, blocks the calls that may block.
	hold chan struct{}

	mu      sync.Mutex
	streams []*echoStream
}

type echoStream struct {
	grpcconn.Stream
	of   *echo
	mu   sync.Mutex
	left int    // messages to send
	tail []byte // of each
	got  []string
}

// Accept and the methods below implement the interfaces of package grpcconn.
func (e *echo) Accept(grpcconn.Conn) grpcconn.Session { e.accepted.Add(1); return e }

func (*echo) LargeCall() (string, int) { return "Large", 256 << 10 }

func (e *echo) Blocks(p *grpcv2.Payload) bool { return p.Type == "Blocking" }

// Subject is the body, if that is a number.
func (*echo) Subject(p *grpcv2.Payload) uint64 {
	n, _ := strconv.ParseUint(string(p.Body), 10, 64)
	return n
}

func (e *echo) Canceled() { e.canceled.Add(1) }

func (e *echo) Answer(ctx context.Context, p *grpcv2.Payload, m *grpcconn.Message) {
	e.calls.Add(1)
	if e.Blocks(p) && e.hold != nil {
		select {
		case <-e.hold:
		case <-ctx.Done():
		}
	}
	m.Type = "Echo"
	m.Buf = append(m.Buf, p.Body...)
}

func (e *echo) Open(st grpcconn.Stream) grpcconn.Frames {
	e.opened.Add(1)
	s := &echoStream{Stream: st, of: e}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.streams = append(e.streams, s)
	return s
}

func (*echo) User() (string, bool) { return "", false }

func (e *echo) Closed(bool) { e.closed.Add(1) }

func (s *echoStream) Received(p *grpcv2.Payload) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.got = append(s.got, string(p.Body))
}

func (s *echoStream) Next(m *grpcconn.Message) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.left == 0 {
		return false
	}
	s.left--
	m.Type = "Push"
	m.Tail = s.tail
	return true
}

func (s *echoStream) Ended() { s.of.ended.Add(1) }

// push makes a stream send n messages.
func (e *echo) push(stream, n int, tail []byte) {
	e.mu.Lock()
	s := e.streams[stream]
	e.mu.Unlock()
	s.mu.Lock()
	s.left = s.left + n
	s.tail = tail
	s.mu.Unlock()
	s.Wake()
}

// serve serves an echo and returns it with its address.
func serve(t *testing.T, change func(*Config)) (*echo, *Server, string) {
	t.Helper()
	cfg := DefaultConfig()
	if change != nil {
		change(&cfg)
	}
	e := &echo{}
	s := newServer(cfg, e, slog.New(slog.DiscardHandler))
	return e, s, grpcconntest.Serve(t, s).Address
}

// A flood of frames is answered with ENHANCE_YOUR_CALM, even if its sender reads slowly.
func TestFloods(t *testing.T) {
	_, _, address := serve(t, nil)
	for name, one := range map[string]func(r *grpcconntest.Raw, n int){
		"PING":              func(r *grpcconntest.Raw, _ int) { _ = r.WritePing(false, [8]byte{}) },
		"acknowledged PING": func(r *grpcconntest.Raw, _ int) { _ = r.WritePing(true, [8]byte{}) },
		"SETTINGS":          func(r *grpcconntest.Raw, _ int) { _ = r.WriteSettings() },
		"SETTINGS of windows": func(r *grpcconntest.Raw, n int) {
			_ = r.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(n)})
		},
		"PRIORITY": func(r *grpcconntest.Raw, n int) {
			_ = r.WritePriority(uint32(n)*2+1, http2.PriorityParam{StreamDep: 2})
		},
		"unknown frames": func(r *grpcconntest.Raw, _ int) { _ = r.WriteRawFrame(0xbb, 0, 0, nil) },
		"GOAWAY":         func(r *grpcconntest.Raw, _ int) { _ = r.WriteGoAway(0, http2.ErrCodeNo, nil) },
		"WINDOW_UPDATE":  func(r *grpcconntest.Raw, _ int) { _ = r.WriteWindowUpdate(0, 1) },
		"WINDOW_UPDATE of a stream": func(r *grpcconntest.Raw, n int) {
			if n == 0 {
				r.Open(1, grpcconntest.Request(grpcconntest.StreamPath))
			}
			_ = r.WriteWindowUpdate(1, 1)
		},
		"empty DATA": func(r *grpcconntest.Raw, n int) {
			if n == 0 {
				r.Open(1, grpcconntest.Request(grpcconntest.StreamPath))
			}
			_ = r.WriteData(1, false, nil)
		},
		"padding": func(r *grpcconntest.Raw, n int) {
			if n == 0 {
				r.Open(1, grpcconntest.Request(grpcconntest.StreamPath))
			}
			_ = r.WriteDataPadded(1, false, nil, make([]byte, 100))
		},
		"bytes of a message": func(r *grpcconntest.Raw, n int) { // CVE-2026-84304
			if n == 0 {
				r.Open(1, grpcconntest.Request(grpcconntest.StreamPath))
				_ = r.WriteData(1, false, []byte{0, 0, 1, 0, 0})
			}
			_ = r.WriteData(1, false, []byte{'x'})
		},
		"DATA of a closed stream": func(r *grpcconntest.Raw, n int) {
			if n == 0 {
				r.Open(1, grpcconntest.Request(grpcconntest.StreamPath))
				_ = r.WriteRSTStream(1, http2.ErrCodeCancel)
			}
			_ = r.WriteData(1, false, []byte("x"))
		},
		"streams that are reset": func(r *grpcconntest.Raw, n int) { // GO-2026-6061
			r.Open(uint32(n)*2+1, grpcconntest.Request(grpcconntest.StreamPath))
			_ = r.WriteRSTStream(uint32(n)*2+1, http2.ErrCodeCancel)
		},
		"CONTINUATION": func(r *grpcconntest.Raw, n int) { // GO-2024-2687
			if n == 0 {
				_ = r.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: r.Block(grpcconntest.Request(grpcconntest.StreamPath))})
			}
			_ = r.WriteContinuation(1, false, nil)
		},
		"CONTINUATION with fields": func(r *grpcconntest.Raw, n int) { // GO-2024-2687
			if n == 0 {
				_ = r.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: r.Block(grpcconntest.Request(grpcconntest.StreamPath))})
			}
			_ = r.WriteContinuation(1, false, bytes.Repeat([]byte("\x00\x01a\x01b"), 100))
		},
		"streams that are refused": func(r *grpcconntest.Raw, n int) {
			r.OpenAndEnd(uint32(n)*2+1, grpcconntest.Request("/nothing"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := grpcconntest.DialRaw(t, address)
			r.Fence()
			go func() {
				// More than the allowance and what time restores of it.
				for n := range allowanceMax + 20*allowancePerSecond {
					one(r, n)
				}
				r.HalfClose()
			}()
			r.WaitEnd(t)
			if len(r.GoAway) == 0 || r.GoAway[len(r.GoAway)-1] != http2.ErrCodeEnhanceYourCalm {
				t.Errorf("got GOAWAY %v, %v", r.GoAway, r.Ended)
			}
		})
	}
}

// The frames that SDKs and their gRPC libraries send besides their calls do not exceed the
// allowance.
func TestBusyClientsAreNotLimited(t *testing.T) {
	_, _, address := serve(t, nil)
	r := grpcconntest.DialRaw(t, address)
	for n := range uint32(1500) {
		id := 2*n + 1
		r.Call(id, "{}")
		if got := r.Wait(id).String(); got != "HTTP 200, status 0, 1 messages" {
			t.Fatalf("call %d: %s, %v", n, got, r.Ended)
		}
		_ = r.WriteWindowUpdate(0, 100)
		_ = r.WritePing(false, [8]byte{})
		_ = r.WriteSettings()
	}
}

// One type of calls has a higher limit. Other messages are refused as soon as their type is known.
func TestLargeCall(t *testing.T) {
	_, _, address := serve(t, func(c *Config) { c.MaxMessageBytes = 4 << 10 })
	c := grpctest.Dial(t, address)
	for _, tt := range []struct {
		kind string
		size int
		want string
	}{{"Large", 200 << 10, "OK"}, {"Large", 257 << 10, "ResourceExhausted"}, {"T", 5 << 10, "ResourceExhausted"}, {"T", 3 << 10, "OK"}} {
		_, err := c.Try(grpctest.Message{Head: grpcv2.Head{Type: tt.kind}, Body: strings.Repeat("x", tt.size)})
		if got := grpctest.StatusOf(err); got != tt.want {
			t.Errorf("%s of %d bytes: got %v, want %s", tt.kind, tt.size, err, tt.want)
		}
	}
	retyped := append(grpcconntest.Message("Large", strings.Repeat("x", 8<<10)), grpcconntest.Message("T", "{}")[prefixLen:]...)
	binary.BigEndian.PutUint32(retyped[1:], uint32(len(retyped)-prefixLen))
	for name, tt := range map[string]struct {
		path   string
		pieces [][]byte
		end    bool
	}{
		"the beginning of another type": {grpcconntest.UnaryPath, slices.Collect(slices.Chunk(grpcconntest.Message("T", strings.Repeat("x", 8<<10))[:200], 20)), false},
		"a second type":                 {grpcconntest.UnaryPath, [][]byte{retyped}, true},
		"on a stream":                   {grpcconntest.StreamPath, [][]byte{grpcconntest.Message("Large", strings.Repeat("x", 8<<10))}, false},
	} {
		r := grpcconntest.DialRaw(t, address)
		r.Open(1, grpcconntest.Request(tt.path))
		for _, piece := range tt.pieces {
			_ = r.WriteData(1, tt.end, piece)
		}
		if got := r.Wait(1).Status; got != "8" {
			t.Errorf("%s: status %s, want 8", name, got)
		}
	}
}

// The memory of all large messages is limited, and is released afterwards.
func TestMessageMemory(t *testing.T) {
	_, s, address := serve(t, func(c *Config) { c.MaxMessageBytes, c.MaxMessageMemory = 1<<20, 1<<20 })
	whole := grpcconntest.Message("T", strings.Repeat("x", 600<<10))
	send := func(r *grpcconntest.Raw, id uint32, m []byte, end bool) {
		for len(m) > 16<<10 {
			_ = r.WriteData(id, false, m[:16<<10])
			m = m[16<<10:]
			if len(m)%(32<<10) < 16<<10 && !r.Fence() {
				return
			}
		}
		_ = r.WriteData(id, end, m)
	}
	first, second := grpcconntest.DialRaw(t, address), grpcconntest.DialRaw(t, address)
	for _, r := range []*grpcconntest.Raw{first, second} {
		_ = r.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 20})
		_ = r.WriteWindowUpdate(0, 1<<20)
	}
	first.Open(1, grpcconntest.Request(grpcconntest.UnaryPath))
	send(first, 1, whole[:len(whole)-1], false)
	first.Fence()
	if got := s.messageBytes(); got < 512<<10 || got > 1<<20 {
		t.Errorf("%d bytes are counted", got)
	}
	second.Open(1, grpcconntest.Request(grpcconntest.UnaryPath))
	send(second, 1, whole, true)
	if got := second.Wait(1).Status; got != "8" {
		t.Errorf("a second large message: status %s", got)
	}
	_ = first.WriteData(1, true, whole[len(whole)-1:])
	if got := first.Wait(1); got.Status != "0" || len(got.Data) < 600<<10 {
		t.Errorf("the first: %s, %d bytes", got, len(got.Data))
	}
	second.Open(3, grpcconntest.Request(grpcconntest.UnaryPath))
	send(second, 3, whole, true)
	if got := second.Wait(3).Status; got != "0" {
		t.Errorf("when there is room again: status %s", got)
	}
	if got := s.messageBytes(); got != 0 {
		t.Errorf("%d bytes are counted at the end", got)
	}
	for what, over := range map[string]func(*grpcconntest.Raw){
		"reset":  func(r *grpcconntest.Raw) { _ = r.WriteRSTStream(1, http2.ErrCodeCancel); r.Fence() },
		"closed": func(r *grpcconntest.Raw) { r.Close() },
	} {
		r := grpcconntest.DialRaw(t, address)
		r.Open(1, grpcconntest.Request(grpcconntest.UnaryPath))
		send(r, 1, whole[:300<<10], false)
		over(r)
		waittest.Until(t, what, func() bool { return s.messageBytes() == 0 })
	}
}

// Calls that block do not delay other calls of their connection or pings. Their number is
// limited, including those that the client has cancelled.
func TestBlockingCalls(t *testing.T) {
	e := &echo{hold: make(chan struct{})}
	cfg := DefaultConfig()
	cfg.MaxStreams = 8
	s := newServer(cfg, e, slog.New(slog.DiscardHandler))
	r := grpcconntest.DialRaw(t, grpcconntest.Serve(t, s).Address)
	block := func(id uint32) {
		r.Open(id, grpcconntest.Request(grpcconntest.UnaryPath))
		_ = r.WriteData(id, true, grpcconntest.Message("Blocking", "{}"))
	}
	for id := uint32(1); id <= 13; id += 2 {
		block(id)
	}
	r.Call(15, "{}")
	if got := r.Wait(15).Status; got != "0" || !r.Fence() {
		t.Fatalf("status %s, %v", got, r.Ended)
	}
	block(17)
	block(19)
	if got := r.Wait(19).Reset; got != "REFUSED_STREAM" {
		t.Errorf("one call too many: reset %q", got)
	}
	waittest.Until(t, "eight calls", func() bool { return e.calls.Load() == 9 })
	for id := uint32(1); id <= 13; id += 2 {
		_ = r.WriteRSTStream(id, http2.ErrCodeCancel)
	}
	waittest.Until(t, "the end of those that were given up", func() bool { return len(s.blocked) == 1 })
	close(e.hold)
	if got := r.Wait(17); got.Status != "0" {
		t.Errorf("got %s", got)
	}
}

// A call that blocks and a stream end with DEADLINE_EXCEEDED at their deadline.
func TestDeadlines(t *testing.T) {
	e := &echo{hold: make(chan struct{})}
	r := grpcconntest.DialRaw(t, grpcconntest.Serve(t, newServer(DefaultConfig(), e, slog.New(slog.DiscardHandler))).Address)
	r.Open(1, grpcconntest.Request(grpcconntest.UnaryPath, "grpc-timeout", "30m"))
	_ = r.WriteData(1, true, grpcconntest.Message("Blocking", "{}"))
	r.Open(3, grpcconntest.Request(grpcconntest.StreamPath, "grpc-timeout", "30m"))
	for _, id := range []uint32{1, 3} {
		if got := r.Wait(id).Status; got != "4" {
			t.Errorf("stream %d: status %q, %v", id, got, r.Ended)
		}
	}
	waittest.Until(t, "the end of the stream", func() bool { return e.ended.Load() == 1 })
}

// An idle connection holds no buffer, and only its own goroutine.
func TestIdleConnectionsHoldNothing(t *testing.T) {
	e, s, address := serve(t, nil)
	r := grpcconntest.DialRaw(t, address)
	r.Open(1, grpcconntest.Request(grpcconntest.StreamPath))
	r.Call(3, "{}")
	r.Wait(3)
	e.push(0, 5, []byte("x"))
	r.Until(func() bool { return r.Answer(1).Frames == 5 })
	c := s.all()[0]
	waittest.Until(t, "an idle connection", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return !c.writing && c.out == nil && c.firstToSend == nil
	})
	waittest.Until(t, "no reader", func() bool {
		c.mu.Lock() // the reader was released before the lock was taken
		defer c.mu.Unlock()
		return len(c.streams) == 1 && c.streams[0].part == nil && c.streams[0].msg == nil
	})
}

// bubble is a server within a synctest bubble.
type bubble struct {
	*echo
	*Server
	stop func()
}

func inBubble(t *testing.T, f func(*testing.T, *bubble)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		e := &echo{}
		s := newServer(DefaultConfig(), e, slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug})))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			if err := s.Run(ctx); err != nil {
				t.Error(err)
			}
		}()
		b := &bubble{e, s, func() { cancel(); <-done }}
		f(t, b)
		b.stop()
	})
}

// dial returns both ends of a new connection.
func (b *bubble) dial() net.Conn {
	ours, theirs := pipe()
	b.ServeConn(context.Background(), theirs, nil)
	return ours
}

// closedAfter reports whether all connections are closed after the given time.
func (b *bubble) closedAfter(d time.Duration) bool {
	time.Sleep(d)
	synctest.Wait()
	return b.closed.Load() == b.accepted.Load()
}

func TestHandshakeTakesTooLong(t *testing.T) {
	for _, said := range []string{"", "PRI", http2.ClientPreface, http2.ClientPreface + "\x00\x00\x06\x04\x00\x00\x00\x00\x00\x00\x03"} {
		inBubble(t, func(t *testing.T, b *bubble) {
			nc := b.dial()
			go drop(nc)
			_, _ = nc.Write([]byte(said))
			if b.closedAfter(8 * time.Second) {
				t.Errorf("%q: closed too early", said)
			}
			if !b.closedAfter(5 * time.Second) {
				t.Errorf("%q: not closed", said)
			}
		})
	}
}

// drop reads and discards all data.
func drop(nc net.Conn) {
	buf := make([]byte, 4096)
	for {
		if _, err := nc.Read(buf); err != nil {
			return
		}
	}
}

func TestFrameTakesTooLong(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		nc := b.dial()
		go drop(nc)
		_, _ = nc.Write([]byte(http2.ClientPreface + "\x00\x00\x00\x04\x00\x00\x00\x00\x00"))
		if b.closedAfter(time.Minute) {
			t.Fatal("an idle client was closed")
		}
		for _, c := range []byte("\x00\x00\x08\x06\x00\x00\x00\x00\x00") { // single bytes do not extend the time
			_, _ = nc.Write([]byte{c})
			time.Sleep(time.Second)
		}
		if !b.closedAfter(4 * time.Second) {
			t.Error("the connection stays open although a frame is incomplete")
		}
	})
}

// A silent client that answers pings stays connected. One that does not is disconnected.
func TestKeepalive(t *testing.T) {
	for _, answers := range []bool{true, false} {
		inBubble(t, func(t *testing.T, b *bubble) {
			nc := b.dial()
			r := grpcconntest.NewRaw(t, nc)
			r.Preface() // before the answers to the server's frames
			read := make(chan struct{})
			go func() {
				defer close(read)
				if answers {
					r.Until(func() bool { return false })
				} else {
					drop(nc)
				}
			}()
			if closed := b.closedAfter(15 * time.Minute); closed == answers {
				t.Errorf("answers %v: closed %v", answers, closed)
			}
			_ = nc.Close()
			<-read
		})
	}
}

// A client that does not read is disconnected: one whose socket buffer is full, and one that
// opens no flow-control window for an answer.
func TestUnreadAnswers(t *testing.T) {
	for name, begin := range map[string]func(*grpcconntest.Raw, net.Conn){
		"full": func(r *grpcconntest.Raw, _ net.Conn) {
			r.Preface()
			r.Fence()
			for range 2 * halfBytes / 17 {
				_ = r.WritePing(false, [8]byte{})
			}
		},
		"no window": func(r *grpcconntest.Raw, nc net.Conn) {
			go drop(nc)
			r.Preface(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
			r.Call(1, "{}")
		},
	} {
		inBubble(t, func(t *testing.T, b *bubble) {
			nc := b.dial()
			begin(grpcconntest.NewRaw(t, nc), nc)
			if b.closedAfter(25 * time.Second) {
				t.Errorf("%s: closed too early", name)
			}
			if !b.closedAfter(10 * time.Second) {
				t.Errorf("%s: not closed", name)
			}
		})
	}
}

// A client may hold memory for large messages for one minute.
func TestMessageTakesTooLong(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		nc := b.dial()
		r := grpcconntest.NewRaw(t, nc)
		go drop(nc)
		r.Preface()
		r.Open(1, grpcconntest.Request(grpcconntest.UnaryPath))
		m := grpcconntest.Message("T", strings.Repeat("x", 1<<20))
		for n := range 6 {
			_ = r.WriteData(1, false, m[n<<14:(n+1)<<14])
		}
		if b.closedAfter(50 * time.Second) {
			t.Error("closed too early")
		}
		if !b.closedAfter(15*time.Second) || b.messageBytes() != 0 {
			t.Errorf("not closed, or %d bytes are counted", b.messageBytes())
		}
	})
}

// messageBytes returns the memory of the large messages that are being received.
func (s *Server) messageBytes() int64 { return s.budget.Usage()[budget.Messages].Used }
