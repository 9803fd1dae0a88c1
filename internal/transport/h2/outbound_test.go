package h2

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn/grpcconntest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// pushBytes is the size of the messages of a [pusher].
const pushBytes = 1 << 20

// pusher is a handler that builds one large message for each stream.
type pusher struct {
	echo
	built atomic.Int64
}

func (p *pusher) Accept(grpcconn.Conn) grpcconn.Session { return p }

func (p *pusher) Open(st grpcconn.Stream) grpcconn.Frames {
	st.WakeBulk()
	return &pushStream{of: p}
}

type pushStream struct {
	of   *pusher
	sent bool
}

func (*pushStream) Received(*grpcv2.Payload) {}
func (*pushStream) Ended()                   {}

func (s *pushStream) Next(m *grpcconn.Message) bool {
	if m.NoBulk || s.sent || !m.Reserve(pushBytes, false) {
		return false
	}
	s.sent = true
	s.of.built.Add(1)
	m.Type = "Push"
	m.Tail = make([]byte, pushBytes)
	return true
}

// Pushes to clients that do not read use up their share. The others are built only when memory is free.
func TestPushesWaitForMemory(t *testing.T) {
	cfg := DefaultConfig()
	cfg.MaxMessageMemory = 4 * pushBytes
	p := &pusher{}
	s := newServer(cfg, p, slog.New(slog.DiscardHandler))
	address := grpcconntest.Serve(t, s).Address
	usage := func() budget.Usage { return s.budget.Usage()[budget.Answers] }
	const clients = 10
	var all []*grpcconntest.Raw
	for range clients {
		r := grpcconntest.DialRaw(t, address)
		r.Open(1, grpcconntest.Request(grpcconntest.StreamPath))
		all = append(all, r)
	}
	waittest.Until(t, "a push that is built or waits for each client", func() bool { return int(p.built.Load())+usage().Waiting == clients })
	if u := usage(); u.Used < pushBytes || u.Used > u.Limit {
		t.Errorf("got %+v", u)
	}
	for _, r := range all {
		_ = r.WriteWindowUpdate(0, 2*pushBytes)
		_ = r.WriteWindowUpdate(1, 2*pushBytes)
		go r.Until(func() bool { return len(r.Answer(1).Data) > pushBytes })
	}
	waittest.Until(t, "all pushes, and the release of their memory", func() bool { return p.built.Load() == clients && usage().Used == 0 })
}

// Small messages count while they wait for their client.
func TestSmallMessagesThatWait(t *testing.T) {
	const calls, size = 20, 10_000
	whole := grpcconntest.Message("T", strings.Repeat("x", size))
	for name, tt := range map[string]struct {
		sent []byte
		end  bool
	}{"half sent": {whole[:size], false}, "not ended": {whole, false}, "not read": {whole, true}} {
		_, s, address := serve(t, nil)
		r := grpcconntest.DialRaw(t, address)
		for n := range uint32(calls) {
			r.Open(2*n+1, grpcconntest.Request(grpcconntest.UnaryPath))
			_ = r.WriteData(2*n+1, tt.end, tt.sent)
		}
		used := func() int64 { return s.budget.Usage()[budget.Buffers].Used }
		waittest.Until(t, name, func() bool { return used() >= calls*size-defaultWindow })
		r.Close()
		waittest.Until(t, name+", and closed", func() bool { return used() == 0 })
	}
}
