package reconnect

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// MaxExtension limits the total time that returning clients and slow servers add to a wait.
const MaxExtension = 5 * time.Minute

// Waits tracks the detached connections that a server awaits: its own, and those of lost members. Every member tracks
// the latter, so that a new leader continues their waits instead of starting over.
//
// It is safe for concurrent use, and may be called while the locks of the registry are held.
type Waits struct {
	reconnectTime time.Duration
	restoredAt    atomic.Pointer[time.Time] // see [Waits.NoteRestore]

	mu       sync.Mutex
	awaited  map[registry.ClientID]*awaited
	groups   map[netip.Addr]*group // by [End.groupKey]
	round    uint64                // counts the calls of [Waits.SetLost]
	timeline timeline
	servers
}

// awaited is the state of one wait.
type awaited struct {
	End
	unhealthyAt time.Time // when the instances were marked unhealthy; zero before that
	round       uint64    // the last call of [Waits.SetLost] that named the connection
}

func (a *awaited) isUnhealthy() bool { return !a.unhealthyAt.IsZero() }

// NewWaits returns an empty Waits. reconnectTime is the setting recovery.reconnect-time, which limits all deadlines.
func NewWaits(reconnectTime time.Duration) *Waits {
	return &Waits{reconnectTime: reconnectTime, awaited: map[registry.ClientID]*awaited{}, groups: map[netip.Addr]*group{}}
}

// Begin starts the wait for a connection to this server.
func (w *Waits) Begin(e End) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.awaited[e.Client] = &awaited{End: e}
}

// SetLost replaces the set of awaited connections of lost members. This member may itself have been declared lost, so
// ends can include its own connections. The waits that [Waits.Begin] has started stay unchanged.
func (w *Waits) SetLost(ends []End) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.round++
	for _, e := range ends {
		switch a := w.awaited[e.Client]; {
		case a == nil:
			w.awaited[e.Client] = &awaited{End: e, round: w.round}
		case !a.isLocal():
			e.SDK = max(e.SDK, a.SDK) // keep the kind that SpareReconnected has inferred
			a.End = e
			a.round = w.round
		}
	}
	maps.DeleteFunc(w.awaited, func(_ registry.ClientID, a *awaited) bool { return a.round != w.round && !a.isLocal() })
}

// Verdict says what to do about a connection whose client is not back in time.
type Verdict struct {
	Client registry.ClientID
	Cause  command.Cause
	// Unhealthy is true if the instances must be marked unhealthy now. Remove is true if the wait is over, so that they
	// must be removed. Both can be true.
	Unhealthy, Remove bool
	// isRevocable is true if [Waits.SpareReconnected] may drop the verdict because the client has reconnected. Such a
	// client gets its [RedoTime] once more. The Python SDK needs that, because it skips a round of registrations if it
	// is changing servers again at that moment.
	isRevocable bool
}

// Due returns the verdicts that are due for the connections of a lost member, sorted by client. The zero run selects
// the connections to this server. Each verdict is returned again until [Waits.Done] confirms it.
func (w *Waits) Due(now time.Time, run registry.MemberRun) (verdicts []Verdict) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, a := range w.awaited {
		if a.Run != run {
			continue
		}
		if v := w.verdictFor(now, a); v.Unhealthy || v.Remove {
			verdicts = append(verdicts, v)
		}
	}
	slices.SortFunc(verdicts, func(a, b Verdict) int { return cmp.Compare(a.Client, b.Client) })
	return verdicts
}

// verdictFor returns the verdict that is due for a connection, or the zero value if none is. The caller holds mu.
func (w *Waits) verdictFor(now time.Time, a *awaited) Verdict {
	deadline, removal := a.Deadlines(w.reconnectTime)
	if now.Sub(a.At) < deadline {
		return Verdict{}
	}
	hold := w.postponement(now, w.groups[a.groupKey()], a)
	isOver := func(deadline time.Duration) bool { return w.timeLeft(now, a.At, deadline, hold) == 0 }
	if !isOver(deadline) || a.isUnhealthy() && !isOver(removal) {
		return Verdict{}
	}
	v := Verdict{Client: a.Client, Unhealthy: !a.isUnhealthy(), Remove: isOver(removal)}
	redo := min(RedoTime(a.SDK), w.reconnectTime)
	v.isRevocable = a.Cause == registry.WaitServerLost && v.Unhealthy && (a.SDK == registry.SDKUnrecorded || !isOver(deadline+redo))
	if v.Remove {
		deadline = removal
	}
	cause := command.Cause{Kind: command.CauseDisconnect, API: "grpc"}
	if a.predatesRestart() {
		cause = command.Cause{Kind: command.CauseRestart}
	}
	v.Cause = cause.Because(a.reason(deadline))
	return v
}

// timeLeft returns the time until a deadline expires, provided that no further client returns. The wait began at since,
// and hold is the result of [Waits.postponement]. The caller holds mu.
//
// Invariant: returns, stalls and backlogs together delay a deadline by at most MaxExtension. Only pauses and the lack
// of a quorum delay it without limit. For example, a deadline of 15 s expires:
//
//   - after 35 s, if the server stalls for 20 s;
//   - after 30 s, if the last other client returns after 20 s, because each return postpones it by [QuietTime];
//   - after 315 s, if the stall or the returns never end;
//   - after 615 s, if there is no quorum for 600 s.
func (w *Waits) timeLeft(now, since time.Time, deadline, hold time.Duration) time.Duration {
	left := max(deadline-w.timeline.elapsed(since, now, allGaps), hold)
	limit := deadline + MaxExtension - w.timeline.elapsed(since, now, outages)
	return max(min(left, limit), 0)
}

// TimeLeft estimates the time until the instances of an awaited connection are removed. The connection may be to any
// member, and its wait began at since.
func (w *Waits) TimeLeft(now, since time.Time, wait *registry.Wait) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	var hold time.Duration
	for key, g := range w.groups {
		if key.IsValid() != isServerCause(wait.Cause) {
			hold = max(hold, w.postponement(now, g, &awaited{End: End{SDK: registry.SDKSlow, At: since}}))
		}
	}
	return w.timeLeft(now, since, cmp.Or(wait.Limit, w.reconnectTime), hold)
}

// Done confirms that verdicts were carried out. The removal of a lost member's connection stays due until
// [Waits.SetLost] omits the connection.
func (w *Waits) Done(now time.Time, verdicts []Verdict) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, v := range verdicts {
		switch a := w.awaited[v.Client]; {
		case a == nil:
		case v.Remove && a.isLocal():
			delete(w.awaited, v.Client)
		case v.Unhealthy:
			a.unhealthyAt = now
		}
	}
}

// SpareReconnected returns verdicts without those for clients that have reconnected after the loss of their server, and
// are about to register. away returns those of the given clients that have not reconnected. It is called without the
// lock, and may block.
func (w *Waits) SpareReconnected(verdicts []Verdict, away func([]registry.ClientID) []registry.ClientID) []Verdict {
	isBack := map[registry.ClientID]bool{}
	for _, v := range verdicts {
		if v.isRevocable {
			isBack[v.Client] = true
		}
	}
	if len(isBack) == 0 {
		return verdicts
	}
	for _, id := range away(slices.Collect(maps.Keys(isBack))) {
		delete(isBack, id)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for id := range isBack {
		if a := w.awaited[id]; a != nil && a.SDK == registry.SDKUnrecorded {
			a.SDK = registry.SDKSlow // a quick SDK would have registered by now
		}
	}
	return slices.DeleteFunc(verdicts, func(v Verdict) bool { return isBack[v.Client] })
}
