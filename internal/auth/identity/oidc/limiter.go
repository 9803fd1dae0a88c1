package oidc

import (
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
)

// Limits of the logins of one flow that wait for the provider. Anybody can start a login, so one
// client gets only a share.
const (
	maxLogins        = 32
	maxLoginsPerHost = 4
)

// limiter counts the logins that wait for the provider. The zero value is ready to use.
type limiter struct {
	mu     sync.Mutex
	total  int
	byHost map[netip.Prefix]int
}

// enter admits a login, or returns why not. After nil, the caller must call [limiter.leave].
func (l *limiter) enter(from netip.Addr) error {
	host := auth.HostPrefix(from)
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.byHost[host] == maxLoginsPerHost:
		refusal := auth.Refuse(auth.Throttled, "too many logins from this address are waiting for the OpenID provider: try again")
		refusal.RetryAfter = time.Second
		return refusal
	case l.total == maxLogins:
		return unavailable(errors.New("too many logins are waiting for the provider"))
	case l.byHost == nil:
		l.byHost = map[netip.Prefix]int{}
	}
	l.total++
	l.byHost[host]++
	return nil
}

func (l *limiter) leave(from netip.Addr) {
	host := auth.HostPrefix(from)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.total--
	l.byHost[host]--
	if l.byHost[host] == 0 {
		delete(l.byHost, host)
	}
}
