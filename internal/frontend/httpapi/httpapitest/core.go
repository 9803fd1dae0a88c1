package httpapitest

import (
	"log/slog"
	"net/netip"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/command/commandtest"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Core returns a core with its store. Its durable log applies commands at once and
// stores nothing.
func Core(clock naming.Clock, sinks ...registry.Sink) (*naming.Core, *registry.Store) {
	store := registry.NewStore(registry.DefaultConfig(), naming.Sinks(sinks))
	log := commandtest.Log(naming.NewStateMachine(store, clock).Apply)
	return naming.New(naming.DefaultConfig(), store, log, clock, naming.NoHooks{}, slog.New(slog.DiscardHandler)), store
}

// Running is the real clock. The value is the time at which its lease clock began.
type Running time.Time

// Now implements [naming.Clock].
func (c Running) Now() command.Instant {
	now := time.Now()
	return command.Instant{Wall: now.UnixMilli(), Lease: now.Sub(time.Time(c))}
}

// Stopped is a clock that does not advance, so that revisions are 1700000000000,
// 1700000000001 and so on.
type Stopped struct{}

// Now implements [naming.Clock].
func (Stopped) Now() command.Instant {
	return command.Instant{Wall: 1700000000000, Lease: time.Second}
}

// OwnAddress is a [values.PacketPolicy] that allows packets only to the address from which the
// request comes.
func OwnAddress(r values.PacketRequest) values.PacketVerdict {
	if r.Port > 65535 || !r.Eligible || !r.Switches.PushEnabled {
		return values.PacketVerdict{}
	}
	addr := r.Peer
	if r.ClientIP != "" {
		var err error
		if addr, err = netip.ParseAddr(r.ClientIP); err != nil {
			return values.PacketVerdict{}
		}
	}
	v := values.PacketVerdict{Subscribe: true, Target: netip.AddrPortFrom(addr, uint16(r.Port))}
	if addr != r.Peer {
		v.Refused = "the address is not its own"
	}
	return v
}
