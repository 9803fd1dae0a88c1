package replica

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Log is the replicated log of a cluster. Its methods are safe for concurrent use.
type Log interface {
	LogPosition
	// ProposeAll proposes the commands, and returns one result for each. It blocks until they are committed and
	// applied on this member, or until ctx ends. A result is Pending if its command may still be committed. The
	// log applies the commands of a member in the order in which they were proposed.
	ProposeAll(ctx context.Context, commands []registry.Command) []command.Result
	// HasLeader reports whether this member has contact with a leader. It must not block.
	HasLeader() bool
	// LagCorrection returns a function that corrects the times of periods in which the log clock was behind; nil if there
	// are none. After a change of the leader, it blocks until this member knows those periods and has applied their entries.
	LagCorrection(ctx context.Context) (func(millis int64) int64, error)
	// HasClient asks another member whether a client uses one of its connections, and blocks until the
	// answer or the end of ctx. A member that has stopped or restarted is known to have no client.
	HasClient(ctx context.Context, connection registry.Owner) (hasClient, isKnown bool)
}

// LogPosition is the part of the log that a [State] needs. Its methods must not block.
type LogPosition interface {
	// Self returns this run of this member; zero until the log has been replayed.
	Self() registry.MemberRun
	// LogTime returns the current time on the log clock in milliseconds; 0 if it is not known.
	LogTime() int64
}

// Clock is a [naming.Clock] that knows when the process did not run. Its methods must not block.
type Clock interface {
	naming.Clock
	// Age returns the time since a time of the lease clock, including the pauses of this member.
	Age(lease time.Duration) time.Duration
}

const (
	// maxProvisional is the maximum number of provisional changes, and of queued commands. It limits their
	// memory while there is no leader.
	maxProvisional = 500_000
	// retryInterval is how often provisional changes are proposed again.
	retryInterval = time.Second
	// maxProposal is the maximum number of commands in one proposal.
	maxProposal = 1024
)

// Replica applies changes of ephemeral instances on a member of a cluster. It follows three rules:
//
//  1. A member's committed state depends on the log alone.
//  2. The member lists that state, except where it knows better from its own clients, and proposes each
//     difference until the log has decided.
//  3. Each proposal has the time at which the member heard its client, and the log lets the later one win.
//
// Use a Replica when the log has been replayed. It is safe for concurrent use.
//
// # Terms
//
//   - The committed state is a [registry.Committed]. Only [State.Apply] and snapshots change it.
//   - A provisional change is one that the member has acknowledged without a commit.
//   - The listed state is the store that clients read: the committed state, overlaid with the provisional changes.
//   - A connection is detached if it has ended, but its client is expected to register again.
//   - The desired state of a connection ([desiredState]) is what its client has registered.
//   - A repair proposes the desired state again, because the log differs. It waits for a sign of life, which is a
//     request or the answer to a probe. The member lists the desired state meanwhile.
//   - A reassertion proposes the registration of an HTTP client again, because the log has expired it by mistake.
//   - The scope of a deregistration ([registry.Farewell]) says which entries of its client's former connections it ends.
//
// # Example
//
// Member C is cut off from the leader, and an HTTP client registers an instance there.
//
//	step                                 listed      committed   provisional change
//	the client registers at C            registered  none        register
//	C finds a leader, and proposes       registered  none        register
//	C applies the committed command      registered  registered  register
//	the proposal returns its result      registered  registered  none
//
// If the client has deregistered at another member in between, the log has a newer tombstone and
// ignores the command. The committed state stays "none", and the last step removes the instance from C
// as well.
type Replica struct {
	*State
	log   Log
	probe Prober // the argument of Run, whose goroutine alone uses it
	// correctLag is the last result of [Log.LagCorrection]. Only Run uses it.
	correctLag func(millis int64) int64

	requestEnded   *sync.Cond // on mu
	repairs        atomic.Int64
	beatsElsewhere atomic.Bool // see SendBeatsElsewhere
}

// State is the state machine of the log of a [Replica].
type State struct {
	store    *registry.Store // the listed state
	clock    Clock
	position LogPosition   // nil if the state has no replica, and only reads a log
	wake     chan struct{} // capacity 1
	// wakeDuplicateChecks wakes [Replica.checkDuplicates]. Its capacity is 1.
	wakeDuplicateChecks chan struct{}

	mu              stateLock // guards the fields below; locked before the store's locks
	committed       *registry.Committed
	provisional     provisionalChanges
	connections     map[registry.ClientID]*connection // to this member, until they are closed
	pendingRepairs  map[registry.ClientID]*pendingRepair
	duplicateChecks map[duplicateCheck]time.Time // when an earlier owner was found open; zero before
	// isVerified is true if nothing has changed since the connections were compared with the log, at verifiedAt.
	isVerified bool
	verifiedAt time.Time
	// queued commands are proposed until they are committed.
	queued []queuedCommand
	// proposing is the number of commands that have left the queue and are being proposed.
	proposing int
	// restoredAt is when this member last replayed an entry or installed a snapshot.
	// Heartbeat times up to then come from reading the log, not from clients.
	restoredAt command.Instant
	// stopping is set by [Replica.Stop].
	stopping bool
	// spareCommitted and spareListed are memory that [State.overlay] reuses.
	spareCommitted, spareListed []registry.Registration
}

// NewState returns a state that lists the given store, which must be empty.
func NewState(store *registry.Store, clock Clock) *State {
	return &State{
		store:               store,
		clock:               clock,
		wake:                make(chan struct{}, 1),
		committed:           registry.NewCommitted(),
		connections:         map[registry.ClientID]*connection{},
		pendingRepairs:      map[registry.ClientID]*pendingRepair{},
		duplicateChecks:     map[duplicateCheck]time.Time{},
		wakeDuplicateChecks: make(chan struct{}, 1),
	}
}

// New returns the replica of a state, which is the state machine of log. The log must not run yet.
func New(state *State, log Log) *Replica {
	state.position = log
	return &Replica{State: state, log: log, requestEnded: sync.NewCond(&state.mu)}
}

// self returns this run of this member; zero while the log is replayed.
func (r *State) self() registry.MemberRun {
	if r.position == nil {
		return registry.MemberRun{}
	}
	return r.position.Self()
}

// isReplaying reports whether the log is still being replayed.
func (r *State) isReplaying() bool { return r.self() == registry.MemberRun{} }

// Pending returns the number of provisional changes and queued commands that are not committed yet.
func (r *Replica) Pending() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.provisional.count + len(r.queued) + r.proposing
}

// HasProvisional reports whether this member has acknowledged a change that is not committed yet.
func (r *Replica) HasProvisional() bool {
	r.mu.lockFirst()
	defer r.mu.Unlock()
	return r.provisional.count > 0
}

// Stop prepares the shutdown of this member: instances of connections that close from
// now on stay registered, because their clients reconnect to another member.
func (r *Replica) Stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopping = true
}

// SendBeatsElsewhere sets whether heartbeats are answered with an error, so that HTTP clients
// use another member. They renew the leases on this member all the same.
func (r *Replica) SendBeatsElsewhere(elsewhere bool) { r.beatsElsewhere.Store(elsewhere) }

// SendsBeatsElsewhere returns the value of [Replica.SendBeatsElsewhere].
func (r *Replica) SendsBeatsElsewhere() bool { return r.beatsElsewhere.Load() }

// HasLeader reports whether this member has contact with a leader.
func (r *Replica) HasLeader() bool { return r.log.HasLeader() }

// RestoredAt returns when this member last replayed an entry or installed a snapshot, on the lease clock.
func (r *Replica) RestoredAt() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.restoredAt.Lease
}
