package udppush

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Outcomes of a push to one subscriber, for an [Observer].
const (
	Acked      = "acked"
	Failed     = "failed"     // sent twice and not acknowledged
	Unsent     = "unsent"     // the system refused to send it
	TooLarge   = "too_large"  // for the client or for a datagram; the client polls
	Superseded = "superseded" // a newer packet has replaced it
	Overflow   = "overflow"   // given up because too many packets were not acknowledged
	Gone       = "gone"       // the subscription ended before it was sent again
	Forgotten  = "forgotten"  // by [Sender.Reset]
)

// Reasons why a datagram was ignored, for an [Observer].
const (
	NoAck      = "no_ack"      // not an acknowledgement
	UnknownAck = "unknown_ack" // late, repeated, or with an unknown number or sender
)

// Clock reads the time by which commands are stamped. Now must not block.
type Clock interface {
	Now() command.Instant
}

// Observer receives metrics of packets. Its methods are called concurrently and must not
// block. Durations are the time since the change in the packet, 0 if it has none.
type Observer interface {
	// Sent is called when a packet was sent for the first time.
	Sent(sinceChange time.Duration)
	// PushEnded is called once at the end of each push to a subscriber. A packet that was
	// replaced before it was sent is Superseded without a call of Sent.
	PushEnded(outcome string, sinceChange time.Duration)
	// Ignored is called for a received datagram that acknowledges no packet.
	Ignored(reason string)
}

// Payload returns the state of a service as JSON, in the form that the subscriber's own
// look-up would get; nil if there is nothing to send. It is
// called once per push for all subscribers with the same agent, clusters and
// form, and with the same address if a label selector depends on it. The bytes must not
// change afterwards.
type Payload func(list registry.List, key registry.ServiceKey, sub *registry.Subscriber) []byte

// Deps are the dependencies of a [Sender]. All but History and NeedPermit are required.
type Deps struct {
	Store *registry.Store
	Clock Clock
	// List returns the current list of a service. It is naming.Core.List.
	List    func(registry.ServiceKey) registry.List
	Payload Payload
	// Later pushes the current state of a service to one subscriber after a delay. It
	// is push.Pusher.Schedule.
	Later    func(sub *registry.Subscriber, delay time.Duration, changed command.Instant)
	Observer Observer
	// History, if set, receives the end of each push: [registry.PushAcknowledged] or
	// [registry.PushFailed], at most once per revision and subscriber.
	History registry.Sink
	// NeedPermit is true if clients must log in. Acknowledgements then renew only
	// subscriptions with a [registry.Permit]; those taken over from another member have none.
	NeedPermit bool
}

// datagrams is the part of a [net.UDPConn] that a [Sender] uses. Close must end a blocked read. After
// that, the methods return net.ErrClosed.
type datagrams interface {
	ReadFromUDPAddrPort(b []byte) (n int, from netip.AddrPort, err error)
	WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error)
	Close() error
}

// Sender pushes to UDP subscribers; it is the push.Sender of that protocol.
// Create it with [New], bind it with [Sender.Listen], run it with [Sender.Run].
type Sender struct {
	cfg       Config
	deps      Deps
	log       *slog.Logger
	admission Admission
	hosts     hosts

	conn datagrams      // set by Listen
	addr netip.AddrPort // address of conn

	numbers    sequence
	compressor compressor
	outbox     *outbox
	acks       *acks

	total, succeeded atomic.Int64
	invalidAcks      atomic.Int64 // received datagrams that were not acknowledgements
	warnings         warnings
}

// New returns a sender that is not bound yet.
func New(cfg Config, deps Deps, logger *slog.Logger) *Sender {
	s := &Sender{
		cfg: cfg, deps: deps, log: logger.With("component", "udppush"),
		outbox: newOutbox(), acks: newAcks(),
	}
	s.admission.hosts = &s.hosts
	s.admission.SetAllowed(cfg.Allow)
	return s
}

// Admission returns the rules for where packets may go.
func (s *Sender) Admission() *Admission { return &s.admission }

const (
	// sendBuffer holds the packets of several bursts, receiveBuffer some ten thousand
	// acknowledgements besides unwanted datagrams. The system may allow less.
	sendBuffer    = 1 << 20
	receiveBuffer = 4 << 20
)

// Listen binds the socket. clients are the addresses on which the server receives
// look-ups; without [Config.Host] the socket is bound to them.
func (s *Sender) Listen(clients []netip.Addr) error {
	if err := s.hosts.refresh(); err != nil {
		s.log.Warn("cannot list this machine's addresses; only loopback addresses are treated as local", "err", err)
	}
	conn, err := s.cfg.bind(clients)
	if err != nil {
		return err
	}
	for _, err := range []error{conn.SetWriteBuffer(sendBuffer), conn.SetReadBuffer(receiveBuffer)} {
		if err != nil {
			s.log.Debug("socket buffer not enlarged", "err", err)
		}
	}
	s.conn = conn
	s.addr = conn.LocalAddr().(*net.UDPAddr).AddrPort()
	return nil
}

// CheckPort returns the error that [Sender.Listen] would return now.
func (c Config) CheckPort(clients []netip.Addr) error {
	conn, err := c.bind(clients)
	if err != nil {
		return err
	}
	return conn.Close()
}

func (c Config) bind(clients []netip.Addr) (*net.UDPConn, error) {
	host := bindAddress(clients)
	if c.Host != "" {
		var err error
		if host, err = netip.ParseAddr(c.Host); err != nil {
			return nil, fmt.Errorf("udp push: %w", err)
		}
	}
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: host.AsSlice(), Zone: host.Zone(), Port: c.Port})
	if err != nil {
		return nil, fmt.Errorf("udp push: %w", err)
	}
	return conn, nil
}

// bindAddress returns the address for the socket of a server that listens for look-ups
// on clients; the zero value means all addresses. One socket cannot be bound to several
// addresses. If all are loopback addresses, the first one is used, so that the socket
// is not reachable from the network; otherwise all.
func bindAddress(clients []netip.Addr) netip.Addr {
	if len(clients) == 0 {
		return netip.Addr{}
	}
	first := clients[0]
	loopback := true
	same := true
	for _, a := range clients {
		same = same && a == first
		loopback = loopback && a.IsLoopback()
	}
	if first.IsUnspecified() || !same && !loopback {
		return netip.Addr{}
	}
	return first
}

// Addr returns the address from which packets are sent; the zero value before Listen.
func (s *Sender) Addr() netip.AddrPort { return s.addr }

// Unacked returns how many packets wait for an acknowledgement.
func (s *Sender) Unacked() int { return s.acks.len() }

// answerGrace delays a push after the subscriber's own look-up. The answer may still be on
// its way, and a client that reads it after a newer packet would keep the older state until
// its next poll.
const answerGrace = 5 * time.Millisecond

// Push implements push.Sender. It encodes and queues packets and never waits for the
// network.
func (s *Sender) Push(_ *registry.View, key registry.ServiceKey, subs []*registry.Subscriber, changed command.Instant, _ bool) (backlog time.Duration) {
	now := s.deps.Clock.Now()
	e := edition{list: s.deps.List(key), key: key, sender: s, wall: now.Wall, forms: map[form]*packet{}, made: map[[sha256.Size]byte]*packet{}}
	revision := s.deps.Store.Floor()
	if e.list.View != nil {
		revision = e.list.View.Revision
	}
	list := make([]delivery, 0, len(subs))
	for _, sub := range subs {
		if sub.Revoked() { // without packets and look-ups, it soon expires
			continue
		}
		if since := now.Lease - sub.LastSeen(); since < answerGrace {
			s.deps.Later(sub, answerGrace-since, changed)
			continue
		}
		p := e.packet(sub)
		if p == nil {
			continue
		}
		d := delivery{sub: sub, packet: p, revision: revision, changed: changed}
		if limit := sizeLimit(sub.Agent); p.size > limit {
			s.tooLarge(d, limit)
			continue
		}
		list = append(list, d)
	}
	replaced, queued := s.outbox.add(key, list)
	for range replaced {
		s.deps.Observer.PushEnded(Superseded, s.since(changed))
	}
	return time.Duration(queued) * burstPause / burstPackets
}

// since returns the time since a change, or 0 if there is none.
func (s *Sender) since(changed command.Instant) time.Duration {
	if changed == (command.Instant{}) {
		return 0
	}
	return s.deps.Clock.Now().Lease - changed.Lease
}

// finished counts and records the end of a push to a subscriber.
func (s *Sender) finished(outcome string, d delivery) {
	since := s.since(d.changed)
	s.deps.Observer.PushEnded(outcome, since)
	s.record(outcome, d, since)
}

func (s *Sender) tooLarge(d delivery, limit int) {
	s.total.Add(1)
	s.finished(TooLarge, d)
	if key := d.sub.Service; s.warnings.first(key, time.Now()) {
		s.log.Warn("a service is too large to be pushed over UDP; its clients see changes when they poll",
			"namespace", key.Namespace, "group", key.Group, "service", key.Name,
			"agent", d.sub.Agent, "bytes", d.packet.size, "limit", limit)
	}
}
