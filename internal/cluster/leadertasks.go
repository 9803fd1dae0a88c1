package cluster

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// ExpireTimeout is the time that a call of [LeaderTasks.Expire] needs at most: for questions
	// to other members, and for proposing the changes.
	ExpireTimeout = 2*answerTime + 2*time.Second
	// shortTimeout replaces [answerTime] for a member that does not report, and for questions that may go unanswered.
	shortTimeout = 600 * time.Millisecond
)

// Peers gives access to the other members and the log. Only Call and Propose may block.
type Peers interface {
	// LeaderTerm returns the term in which this member leads; 0 if it is not the leader.
	LeaderTerm() uint64
	// Members returns all members of the cluster, this one included.
	Members() []Member
	// Call sends a request to another member, and waits for its answer or the end of ctx. After an
	// error, the member may or may not have got the request.
	Call(ctx context.Context, id, path string, body []byte) ([]byte, error)
	// Propose blocks until the commands are applied on this member or ctx ends. They are dropped if
	// this member no longer leads in the given term.
	Propose(ctx context.Context, term uint64, commands []registry.Command) error
}

// Member is one server of the cluster, as the leader sees it.
type Member struct {
	Run  registry.MemberRun
	Self bool
	Seen time.Time // time of its last report; zero if there is none
	// Observer is true if the member does not vote.
	Observer bool
	// Drained is true if the member has sent its clients away, as it does before it stops.
	Drained bool
	// Impaired is true if it gets no changes of the log and can make none, even if it reports.
	Impaired bool
	// Follows is true if this member leads, and the other answers Raft's heartbeats and has a working disk.
	Follows bool
}

// Clock has the time of the leases, which leaves out the pauses of this member. Its methods must not
// block.
type Clock interface {
	Now() command.Instant
	// Age returns the time since a lease time, pauses included. Ago is its inverse.
	Age(lease time.Duration) time.Duration
	Ago(age time.Duration) (lease time.Duration)
}

// LeaderTasks performs the leader's tasks while this member is the leader. [LeaderTasks.Expire]
// must not be called concurrently; the other methods may.
type LeaderTasks struct {
	store   *registry.Store
	clock   Clock
	peers   Peers
	log     *slog.Logger
	waits   *reconnect.Waits
	isSlow  func(Member) bool                             // see [Node.isSlow]
	away    func([]registry.ClientID) []registry.ClientID // see NewLeaderTasks
	started time.Time                                     // when this run of the member began

	asked, renewed atomic.Int64 // see Questions
	// loaded is the lease time of the first call of Expire; nil before. Earlier heartbeat times come
	// from reading the log, not from clients.
	loaded  atomic.Pointer[time.Duration]
	overdue overdueLeases
	// lacksMajority and majoritySince are for other goroutines. The latter is a copy of since.
	lacksMajority atomic.Bool
	majoritySince atomic.Pointer[time.Time]

	opened       time.Time     // when Expire was first called; no client could return before
	called       time.Time     // when Expire was last called
	calledAt     time.Duration // the same on the lease clock
	term         uint64        // in which this member leads; 0 if it does not
	since        time.Time     // when this member became the leader, or continued after a pause or without a majority
	gaps         gaps
	knownMembers []Member  // at the last call of Expire
	runsChecked  time.Time // when the runs of members were last checked
	silent       map[registry.MemberRun]*silence
	ends         []reconnect.End // the buffer of [LeaderTasks.updateSilent]
	drains       registry.DrainTimer
}

// NewLeaderTasks returns the leader's tasks. away selects the clients that have not reconnected to this member.
func NewLeaderTasks(store *registry.Store, clock Clock, peers Peers, waits *reconnect.Waits, away func([]registry.ClientID) []registry.ClientID,
	logger *slog.Logger,
) *LeaderTasks {
	return &LeaderTasks{
		store: store, clock: clock, peers: peers, waits: waits, away: away, log: logger.With("component", "member"),
		started: time.Now(), silent: map[registry.MemberRun]*silence{}, isSlow: func(Member) bool { return false },
	}
}

// Expire removes or changes what has expired. On the leader it proposes the changes,
// so that all members apply them. Other members only prepare for taking over.
func (t *LeaderTasks) Expire(ctx context.Context) error {
	now := t.clock.Now()
	t.noteCall(now.Lease)
	t.overdue.prune()
	term := t.peers.LeaderTerm() // before the state on which the decisions rest
	endDrains := t.drains.Overdue(t.store, now)
	members := t.peers.Members()
	t.noteRemovals(members, now.Lease)
	if term == 0 {
		t.term = 0
		t.majoritySince.Store(nil)
		t.store.Prune(now)
		t.watchRuns(members)
		return nil
	}
	if term != t.term {
		t.term = term
		t.lacksMajority.Store(false)
		t.beginOffice()
		t.gaps = gaps{takeover: now.Lease, lost: t.gaps.lost, unanswered: map[string]time.Time{}}
		t.proposeAgain()
		t.waits.SetLost(nil) // under another leader, a member may have returned and repaired its instances
	}
	due := t.store.Overdue(now)
	commands, verdicts := t.lostMembers(ctx, members, now)
	commands = slices.Concat(due.Others, commands)
	if !t.waits.AreHeartbeatsLate(time.Now()) {
		commands = append(commands, t.expireLeases(ctx, members, due.Leases)...)
	}
	commands = append(commands, endDrains...)
	if len(commands) > 0 {
		if err := t.peers.Propose(ctx, term, commands); err != nil {
			t.proposeAgain()
			return err
		}
	}
	t.waits.Done(time.Now(), verdicts)
	return nil
}

// beginOffice records that this member leads a working majority from now on at the earliest.
func (t *LeaderTasks) beginOffice() {
	t.since = time.Now()
	t.majoritySince.Store(new(t.since))
}

// noteCall records a call of Expire. After a pause of this process, the silence of others says
// nothing about them, so a leader begins again as if it had just been elected.
func (t *LeaderTasks) noteCall(lease time.Duration) {
	if t.called.IsZero() {
		t.opened = time.Now()
		t.loaded.Store(new(lease))
	} else if time.Since(t.called)-(lease-t.calledAt) > health.MaxGap {
		t.term = 0
	}
	t.called = time.Now()
	t.calledAt = lease
}

// Questions returns for how many silent instances the leader has asked the other members for
// heartbeats, and for how many of them a member had a recent heartbeat.
func (t *LeaderTasks) Questions() (asked, renewed int64) { return t.asked.Load(), t.renewed.Load() }

// lastSeen returns when a member last reported, but at least the time at which this
// member became the leader: the others may have reported to the previous leader until
// then.
func (t *LeaderTasks) lastSeen(m Member) time.Time {
	if m.Seen.After(t.since) {
		return m.Seen
	}
	return t.since
}
