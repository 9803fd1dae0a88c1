package cluster

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// awayAfter is how long after the last report of a member its clients may take
	// over their instances with new connections to other members.
	awayAfter = 5 * time.Second
	// silentAfter is how long after the last report of a member the instances of its
	// connections become unhealthy. It is also how long the leader waits for the
	// member's answer about heartbeats before it expires HTTP clients.
	silentAfter = 15 * time.Second
	// askTimeout is the timeout for a question to another member. [LeaderTasks.Expire] has
	// one second; the rest is for proposing the changes.
	askTimeout = 600 * time.Millisecond
	// homesEvery is how often the leader checks the connections of silent members.
	homesEvery = time.Second
)

// Peers gives access to the other members and the log.
type Peers interface {
	// IsLeader reports whether this member is the leader.
	IsLeader() bool
	// Members returns all members of the cluster, this one included.
	Members() []Member
	// Call sends a request to another member and returns its answer.
	Call(ctx context.Context, id, path string, body []byte) ([]byte, error)
	// Propose blocks until the commands are applied on all members or ctx ends.
	Propose(ctx context.Context, commands []registry.Command) error
}

// Member is one server of the cluster, as the leader sees it.
type Member struct {
	Run  registry.MemberRun
	Self bool
	Seen time.Time // time of its last report; zero if there is none
}

// Clock returns the current time of the leases.
type Clock interface{ Now() command.Instant }

// LeaderTasks performs the leader's tasks while this member is the leader. Only
// [LeaderTasks.Answer] and [LeaderTasks.AnswerAway] are safe for concurrent use.
type LeaderTasks struct {
	store *registry.Store
	clock Clock
	peers Peers
	log   *slog.Logger
	// reconnect is how long the instances of a lost member's connections are kept for
	// clients that reconnect.
	reconnect time.Duration
	away      func([]registry.ClientID) []registry.ClientID // see SetAway

	asked, renewed atomic.Int64 // see Questions

	leading bool
	since   time.Time     // when this member became the leader
	floor   time.Duration // heartbeats before this time on the lease clock may be unknown
	looked  time.Time     // when homes were last checked
	silent  map[registry.MemberRun]*silence
}

// silence records that a run of a member has stopped reporting while it still has
// registered connections.
type silence struct {
	since time.Time
	state registry.RunState // the last proposed state
}

// New returns a keeper. reconnect is how long the instances of a lost member's
// connections are kept for clients that reconnect.
func New(store *registry.Store, clock Clock, peers Peers, reconnect time.Duration, logger *slog.Logger) *LeaderTasks {
	return &LeaderTasks{store: store, clock: clock, peers: peers, reconnect: reconnect, log: logger.With("component", "member")}
}

// SetAway sets a function that selects the clients that have not reconnected to
// this member. Without it, all clients count as away. Call it before [LeaderTasks.Expire] and
// [LeaderTasks.Answer].
func (k *LeaderTasks) SetAway(away func([]registry.ClientID) []registry.ClientID) { k.away = away }

// Expire removes or changes what has expired. On the leader it proposes the changes,
// so that all members apply them. On other members it only prunes local data.
func (k *LeaderTasks) Expire(ctx context.Context) error {
	now := k.clock.Now()
	if !k.peers.IsLeader() {
		k.leading = false
		k.store.Prune(now)
		return nil
	}
	if !k.leading {
		// The heartbeats that the previous leader knew of are not known here, so all
		// leases restart.
		k.leading, k.since, k.floor, k.silent = true, time.Now(), now.Lease, map[registry.MemberRun]*silence{}
	}
	members := k.peers.Members()
	due := k.store.Overdue(now, k.floor)
	commands := due.Others
	for _, c := range k.confirm(ctx, members, due.Leases) {
		commands = append(commands, c)
	}
	commands = append(commands, k.lostMembers(ctx, members, now)...)
	if len(commands) == 0 {
		return nil
	}
	err := k.peers.Propose(ctx, commands)
	if err != nil {
		for _, s := range k.silent {
			s.state = 0 // propose it again
		}
	}
	return err
}

// Questions returns for how many silent instances the leader has asked the other members for
// heartbeats, and for how many of these one had received a recent one.
func (k *LeaderTasks) Questions() (asked, renewed int64) { return k.asked.Load(), k.renewed.Load() }

// confirm asks all members for their heartbeats and returns the leases that have
// expired nevertheless.
func (k *LeaderTasks) confirm(ctx context.Context, members []Member, leases []*registry.ExpireLease) []*registry.ExpireLease {
	if len(leases) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	answers := make([][]time.Duration, len(members))
	var asking errgroup.Group
	for n, m := range members {
		if m.Self {
			continue
		}
		asking.Go(func() error {
			// Ask silent members as well: they may have just returned.
			ages, err := k.ask(ctx, members, m, leases)
			if err != nil && time.Since(k.lastSeen(m)) < silentAfter {
				k.log.Debug("a member did not answer which heartbeats it has received", "member", m.Run.Member, "err", err)
				return err
			}
			answers[n] = ages
			return nil
		})
	}
	if asking.Wait() != nil {
		return nil // the member may have received heartbeats of all of them; the next call tries again
	}
	now := k.clock.Now().Lease
	for n, ages := range answers {
		if m := members[n]; ages == nil && !m.Self {
			// A lost member may have received heartbeats of any instance until its last report.
			k.floor = max(k.floor, now-time.Since(k.lastSeen(m)))
		}
		for i, age := range ages {
			if age >= 0 {
				k.store.Heard(leases[i].Service, leases[i].Instance, now-age)
			}
		}
	}
	asked := len(leases)
	silent := leases[:0]
	for _, c := range leases {
		if k.isSilent(c, now) {
			silent = append(silent, c)
		}
	}
	k.asked.Add(int64(asked))
	k.renewed.Add(int64(asked - len(silent)))
	return silent
}

// isSilent reports whether a lease has expired, using the answers of the other
// members.
func (k *LeaderTasks) isSilent(c *registry.ExpireLease, now time.Duration) bool {
	at, ok := k.store.LastHeard(c.Service, c.Instance)
	return ok && now-max(at, k.floor) > c.After
}

// lastSeen returns when a member last reported, but at least the time at which this
// member became the leader: the others may have reported to the previous leader until
// then.
func (k *LeaderTasks) lastSeen(m Member) time.Time {
	if m.Seen.After(k.since) {
		return m.Seen
	}
	return k.since
}

// lostMembers returns the commands that change the instances of connections of members
// that are silent or have restarted.
func (k *LeaderTasks) lostMembers(ctx context.Context, members []Member, now command.Instant) []registry.Command {
	if time.Since(k.looked) < homesEvery {
		return nil
	}
	k.looked = time.Now()
	seen := map[registry.MemberRun]time.Time{}
	for _, m := range members {
		seen[m.Run] = k.lastSeen(m)
		if m.Self {
			seen[m.Run] = k.looked
		}
	}
	var commands []registry.Command
	present := map[registry.MemberRun]bool{}
	for _, home := range k.store.MemberRuns() {
		present[home] = true
		if state, ok := k.stateOf(home, seen); ok {
			lost := &registry.MemberLost{Run: home, State: state, Meta: registry.Meta{At: now, Cause: command.Cause{
				Kind: command.CauseDisconnect, Detail: "the member of the cluster that had the connection does not answer",
			}}}
			if state == registry.RunSilent {
				lost.Present = k.present(ctx, members, home)
			}
			commands = append(commands, lost)
		}
	}
	for home := range k.silent {
		if !present[home] {
			delete(k.silent, home)
		}
	}
	return commands
}

// stateOf returns the new state of a member's connections; ok is false if the state has
// not changed.
func (k *LeaderTasks) stateOf(home registry.MemberRun, seen map[registry.MemberRun]time.Time) (state registry.RunState, ok bool) {
	last, runs := seen[home]
	if runs && time.Since(last) < awayAfter {
		delete(k.silent, home)
		return 0, false
	}
	s := k.silent[home]
	if s == nil {
		s = &silence{since: k.looked}
		if runs {
			s.since = last
		}
		k.silent[home] = s
	}
	switch silent := time.Since(s.since); {
	case silent >= k.reconnect:
		state = registry.RunLost
	case silent >= silentAfter:
		state = registry.RunSilent
	default:
		state = registry.RunAway
	}
	// RunLost is proposed repeatedly until the connections are removed.
	if state == s.state && state != registry.RunLost {
		return state, false
	}
	s.state = state
	return state, true
}

var errNoWay = errors.New("the member cannot be reached, neither directly nor through other members")
