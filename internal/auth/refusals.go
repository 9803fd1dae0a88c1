package auth

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// Equal refusals are recorded once in refusalWindow, and at most maxRefusals in all.
	refusalWindow = time.Minute
	maxRefusals   = 1000
	// noticeTime is how long a refusal that its client does not report causes a warning.
	noticeTime = 5 * time.Minute
)

// Record writes a refusal to the history. Equal ones, with the same address, operation, user and
// reason, are recorded once a minute.
func (a *Authorizer) Record(cause command.Cause, refusal *Error) {
	now := a.guard.now()
	if refusal.Reason == Unavailable || !a.recorded.first(cause, refusal.Text, now) {
		return
	}
	a.audit(cause, refusal.namespace, refusal.Phrase())
	if refusal.unknownKey && a.unknownKeys.note(cause.From, "", now) {
		a.log.Warn("a client is refused because its token was signed with an unknown or retired key; see `rollcall problems`", "client", cause.From.String())
	}
}

// recorded remembers the refusals of one window.
type recorded struct {
	mu    sync.Mutex
	began time.Time
	seen  map[string]bool
}

// first reports whether a refusal is to be recorded.
func (r *recorded) first(cause command.Cause, why string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if age := now.Sub(r.began); r.seen == nil || age < 0 || age >= refusalWindow {
		r.began = now
		r.seen = make(map[string]bool)
	}
	key := cause.From.String() + " " + cause.Op + " " + cause.Actor + " " + why
	if r.seen[key] || len(r.seen) >= maxRefusals {
		return false
	}
	r.seen[key] = true
	return true
}

// notice collects the clients that have had one kind of problem within noticeTime.
type notice struct {
	mu      sync.Mutex
	last    map[netip.Addr]time.Time
	example string
	logged  time.Time
}

// note adds a client. It returns true once in noticeTime, when the problem is to be logged.
func (n *notice) note(from netip.Addr, example string, now time.Time) (log bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.last == nil {
		n.last = make(map[netip.Addr]time.Time)
	}
	log = now.Sub(n.logged) >= noticeTime
	if log {
		n.logged = now
		n.forget(now)
	}
	if _, known := n.last[from]; known || len(n.last) < maxRefusals {
		n.last[from] = now
	}
	n.example = example
	return log
}

// recent describes the addresses of the clients, and returns the latest example. from is empty if
// there are none.
func (n *notice) recent(now time.Time) (from problem.Text, example string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.forget(now)
	switch addrs := slices.SortedFunc(maps.Keys(n.last), netip.Addr.Compare); len(addrs) {
	case 0:
		return problem.Text{}, ""
	case 1:
		return problem.Textf("from %s", "来自 %s", addrs[0]), n.example
	default:
		return problem.Textf("from %d addresses, such as %s", "来自 %d 个地址，例如 %s", len(addrs), addrs[0]), n.example
	}
}

func (n *notice) forget(now time.Time) {
	maps.DeleteFunc(n.last, func(_ netip.Addr, at time.Time) bool { return now.Sub(at) >= noticeTime })
}
