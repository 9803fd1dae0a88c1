package auth

import (
	"cmp"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// maxRefusals limits the refused clients that are remembered.
	maxRefusals = 1000
	// noticeTime is how long a refusal that its client does not report causes a warning.
	noticeTime = 5 * time.Minute
)

// OpLogin is the [command.Cause.Op] of a login.
const OpLogin = "login"

// RecordLogin writes a new session of a user to the audit trail.
func (a *Authorizer) RecordLogin(cause command.Cause, user string) {
	cause.Actor = user
	a.audit.LoggedIn(cause)
}

// Record writes a refusal to the audit trail.
func (a *Authorizer) Record(cause command.Cause, refusal *Error) {
	switch {
	case refusal.isLogin || cause.Op == OpLogin:
		cause.Actor = refusal.user
		a.audit.LoginFailed(cause, refusal.recorded())
	case refusal.Reason != Unavailable:
		cause.Actor = cmp.Or(cause.Actor, refusal.user)
		cause.AccessKey = refusal.accessKey
		a.audit.AccessRefused(cause, refusal.namespace, refusal.recorded())
	}
	if refusal.unknownKey && a.unknownKeys.note(cause.From, "", a.guard.now()) {
		a.log.Warn("a client is refused because its token was signed with an unknown or retired key; see `rollcall problems`", "client", cause.From.String())
	}
}

// recorded returns the text for the audit trail. It leaves out the time to wait, so that repeats are equal.
func (e *Error) recorded() phrase.Phrase {
	if e.Reason == Throttled {
		return phrase.New("logins-limited", "too many login attempts", "登录尝试过多")
	}
	return e.Phrase()
}

// asFailedLogin marks the refusal of a password for [Authorizer.Record]. It adds the name only if the user exists or has existed,
// because people type passwords into the field for the name.
func (g *Guard) asFailedLogin(name string, err error) error {
	refusal, ok := errors.AsType[*Error](err)
	if !ok {
		return err
	}
	marked := *refusal // concurrent logins share the original
	marked.isLogin = true
	name, _ = UserName(name)
	if user, exists := g.dir.user(name); exists {
		marked.user = user.Name
	} else {
		marked.user, _ = g.dir.formerOwner(nameFingerprint(name))
	}
	return &marked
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
