package auth

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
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
	a.audit(cause, refusal.Text)
	if refusal.unknownKey && a.unknownKeys.note(cause.From, "", now) {
		a.log.Warn(unknownKeyProblem+"; "+unknownKeyAdvice, "client", cause.From.String())
	}
}

const (
	unknownKeyProblem = "clients are refused because another server, such as Nacos, has signed their tokens"
	unknownKeyAdvice  = "restart them, or set login.nacos-key-file and login.nacos-key-until; otherwise they stay away until their tokens expire"
)

// Warnings returns the problems with logins that need an operator's attention, each as a sentence
// with advice.
func (a *Authorizer) Warnings() (list []string) {
	if a == nil {
		return nil
	}
	now := a.guard.now()
	if from, _ := a.unknownKeys.recent(now); from != "" {
		list = append(list, unknownKeyProblem+" ("+from+"); "+unknownKeyAdvice)
	}
	if from, example := a.unreported.recent(now); from != "" {
		list = append(list, "clients get no changes of what they may not read, and no error ("+from+"): "+example+
			"; add the permission, or restart clients whose sessions were ended")
	}
	if a.guard.nacos.accepted(now) {
		list = append(list, "whoever knows the signing key of Nacos can use the permissions of any user until "+
			a.guard.nacos.until.UTC().Format(time.RFC3339)+"; remove login.nacos-key-file when all clients have logged in here")
	}
	return list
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
func (n *notice) recent(now time.Time) (from, example string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.forget(now)
	switch addrs := slices.SortedFunc(maps.Keys(n.last), netip.Addr.Compare); len(addrs) {
	case 0:
		return "", ""
	case 1:
		return "from " + addrs[0].String(), n.example
	default:
		return fmt.Sprintf("from %d addresses, such as %s", len(addrs), addrs[0]), n.example
	}
}

func (n *notice) forget(now time.Time) {
	maps.DeleteFunc(n.last, func(_ netip.Addr, at time.Time) bool { return now.Sub(at) >= noticeTime })
}
