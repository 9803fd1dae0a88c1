package naming

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// ClusterLog is the replicated log of a cluster. Its methods are safe for concurrent use.
type ClusterLog interface {
	LogPosition
	// ProposeAll proposes the commands, which are applied in order, and returns one result for each. It
	// blocks until they are committed and applied on this member, or until ctx ends. A result is
	// Pending if its command may still be committed.
	ProposeAll(ctx context.Context, commands []registry.Command) []command.Result
	// HasLeader reports whether this member has contact with a leader. It must not block.
	HasLeader() bool
	// HasClient asks another member whether a client uses one of its connections, and blocks until the
	// answer or the end of ctx. It returns false if that member has restarted or does not answer.
	HasClient(ctx context.Context, connection registry.Owner) bool
}

// LogPosition is the part of the log that a [ReplicaState] needs. Its methods must not block.
type LogPosition interface {
	// Self returns this run of this member; zero until the log has been replayed.
	Self() registry.MemberRun
	// LogTime returns the current time on the log's clock in milliseconds; 0 if it is not known.
	LogTime() int64
}

// ReplicaClock is a [Clock] that notices when the process does not run. Its methods must not block.
type ReplicaClock interface {
	Clock
	// Paused reports whether this member did not run until a moment ago.
	Paused() bool
	// Age returns the time since a time of the lease clock, including the pauses of this member.
	Age(lease time.Duration) time.Duration
}

const (
	// commitTimeout is how long a change of an ephemeral instance waits for its commit before it
	// becomes provisional. A commit takes milliseconds.
	commitTimeout = time.Second
	// maxProvisional is the maximum number of provisional changes. It limits their memory while there
	// is no leader.
	maxProvisional = 500_000
	// retryInterval is how often provisional changes are proposed again.
	retryInterval = time.Second
	// maxProposal is the maximum number of commands in one proposal.
	maxProposal = 1024
)

// Replica applies changes of ephemeral instances on a member of a cluster: through the log while there
// is a leader, and provisionally otherwise. Use it when the log has been replayed. It is safe for
// concurrent use.
//
// # Terms
//
//   - The committed state of a registration is what the log says, as far as this member has applied it.
//     The local state is what the store has, and so what clients see.
//   - A provisional change makes the local state differ from the committed state. It lasts until its
//     own proposal is committed. See provisionalChange.
//   - A proposal is in flight if it was sent, and this member does not know the result.
//   - A connection is detached if its client was asked to move to another member.
//   - An orphan is a registration whose connection has no client: it is detached or closed.
//   - A tombstone records when the registration of an HTTP client ended.
//
// # Example
//
// Member C is cut off from the leader, and an HTTP client registers an instance there.
//
//	step                                 local       committed   provisional change
//	the client registers at C            registered  none        register
//	C finds a leader, and proposes       registered  none        register, in flight
//	C applies the committed command      registered  registered  register, in flight
//	the proposal returns its result      registered  registered  none
//
// If the client has deregistered at another member in between, the log has a newer tombstone and
// ignores the command. The committed state stays "none", and the last step removes the instance from C
// as well.
type Replica struct {
	*ReplicaState
	log   ClusterLog
	probe Prober // the argument of Run, whose goroutine alone uses it

	beatsElsewhere atomic.Bool // see SendBeatsElsewhere
}

// ReplicaState is the state machine of the log of a [Replica]. The store has the local state. For each
// registration with a provisional change, that change has the committed state.
type ReplicaState struct {
	store    *registry.Store
	clock    ReplicaClock
	position LogPosition   // nil if the state has no replica, and only reads a log
	wake     chan struct{} // capacity 1

	mu          sync.Mutex // guards the fields below; locked before the store's locks
	provisional map[registry.RegistrationKey]*provisionalChange
	tombstones  map[tombstoneKey]registry.Tick        // when the ended registration last changed
	connections map[registry.ClientID]connectionState // to this member, until they are closed
	// queued are commands that no caller waits for. They are proposed until they are committed.
	queued []registry.Command
	// proposing is the number of commands that have left the queue and are being proposed.
	proposing int
	// restoredAt is when this member last replayed an entry or installed a snapshot, on the lease
	// clock. Heartbeat times up to then come from reading the log, not from clients.
	restoredAt time.Duration
	// closeAfter is when closeOrphaned may close connections again; see registerAgainTime and
	// rejoinTime.
	closeAfter time.Time
	// stopping is set by [Replica.Stop].
	stopping bool
	// memberLostAt is the wall time of the latest [registry.MemberLost] about another member.
	memberLostAt int64
}

// NewReplicaState returns a state with the given store, which must be empty.
func NewReplicaState(store *registry.Store, clock ReplicaClock) *ReplicaState {
	return &ReplicaState{
		store:       store,
		clock:       clock,
		wake:        make(chan struct{}, 1),
		provisional: map[registry.RegistrationKey]*provisionalChange{},
		tombstones:  map[tombstoneKey]registry.Tick{},
		connections: map[registry.ClientID]connectionState{},
	}
}

// NewReplica returns the replica of a state, which is the state machine of log. The log must not run yet.
func NewReplica(state *ReplicaState, log ClusterLog) *Replica {
	state.position = log
	return &Replica{ReplicaState: state, log: log}
}

// self returns this run of this member; zero while the log is replayed.
func (r *ReplicaState) self() registry.MemberRun {
	if r.position == nil {
		return registry.MemberRun{}
	}
	return r.position.Self()
}

// isReplaying reports whether the log is still being replayed.
func (r *ReplicaState) isReplaying() bool { return r.self() == registry.MemberRun{} }

// Pending returns the number of provisional changes and queued commands that are not committed yet.
func (r *Replica) Pending() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.provisional) + len(r.queued) + r.proposing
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

// change applies registrations and deregistrations, and returns the first refusal. Commands that are
// not committed within commitTimeout become provisional changes.
func (r *Replica) change(ctx context.Context, commands ...registry.Command) error {
	requestedAt := time.Now()
	if !r.log.HasLeader() || r.hasProvisionalChange(commands) {
		return r.applyProvisionally(commands, requestedAt, false)
	}
	r.markConnectionsProposed(commands)
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	var refusal error
	var uncommitted []registry.Command
	for i, result := range r.log.ProposeAll(ctx, commands) {
		switch {
		case result.Pending:
			uncommitted = append(uncommitted, commands[i])
		case result.Err != nil && refusal == nil:
			refusal = result.Err
		}
	}
	if refusal != nil || len(uncommitted) == 0 {
		return refusal
	}
	return r.applyProvisionally(uncommitted, requestedAt, true)
}

// registrationChange is a command that changes one registration.
type registrationChange interface {
	RegistrationKey() registry.RegistrationKey
}

var _, _ registrationChange = (*registry.Register)(nil), (*registry.Deregister)(nil)

// markConnectionsProposed calls markConnectionProposed for the connection of each command.
func (r *Replica) markConnectionsProposed(commands []registry.Command) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range commands {
		if p, ok := c.(registrationChange); ok {
			r.markConnectionProposed(p.RegistrationKey().Client)
		}
	}
}

// registerOne registers an instance for an HTTP client or a connection.
func (r *Replica) registerOne(ctx context.Context, c *registry.Register) error {
	if c.FromBeat && !r.store.CompleteBeat(c) {
		return nil
	}
	if c.Owner.Kind == registry.OwnerConnection {
		if err := r.noteRegistration(c.Owner.Client); err != nil {
			return err
		}
		c.Owner = r.connectionOwner(c.Owner.Client)
	}
	return r.change(ctx, c)
}

// publish applies a [registry.Publish]. It returns the instances that it deregistered.
func (r *Replica) publish(ctx context.Context, c *registry.Publish) (released []*registry.Instance, err error) {
	if err := r.noteRegistration(c.Client); err != nil {
		return nil, err
	}
	owner := r.connectionOwner(c.Client)
	commands := make([]registry.Command, 0, len(c.Instances))
	listed := make(map[registry.InstanceKey]bool, len(c.Instances))
	for _, i := range c.Instances {
		listed[i.Key().Identity()] = true
		commands = append(commands, &registry.Register{
			Meta: c.Meta, Service: c.Service, Owner: owner, Instance: i, Kind: c.Kind, TakeHealth: true,
		})
	}
	for _, i := range r.store.InstancesOf(c.Client, c.Service) {
		if listed[i] {
			continue
		}
		cmd := &registry.Deregister{Meta: c.Meta, Service: c.Service, Owner: owner, Instance: i}
		if local := r.localRegistration(cmd.RegistrationKey()); local != nil {
			released = append(released, &local.Instance)
		}
		commands = append(commands, cmd)
	}
	if len(commands) == 0 {
		return nil, nil
	}
	return released, r.change(ctx, commands...)
}
