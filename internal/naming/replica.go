package naming

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// ClusterLog is the replicated log of a cluster.
type ClusterLog interface {
	LogPosition
	// ProposeAll proposes the commands, which are applied in order. It returns when
	// they are committed and applied on this member, or when ctx ends.
	ProposeAll(ctx context.Context, commands []registry.Command) []command.Result
	// HasLeader reports whether this member has contact with a leader.
	HasLeader() bool
	// HasClient asks another member whether a client uses one of its connections. It returns false
	// if that member has restarted or does not answer.
	HasClient(ctx context.Context, connection registry.Owner) bool
}

// LogPosition is what the state of a replica asks its log. Its methods must not block.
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
	// commitLatency is how long a change of an ephemeral instance waits for its commit
	// before it becomes provisional. A commit takes milliseconds.
	commitTimeout = time.Second
	// maxProvisional is the maximum number of provisional changes. It limits their memory
	// while there is no leader.
	maxProvisional = 500_000
	// retryInterval is how often provisional changes are proposed again.
	retryInterval = time.Second
	// maxProposal is the maximum number of provisional changes in one proposal.
	maxProposal = 1024
	// tombstoneTTL is how long the last change of an HTTP registration that has ended is
	// remembered. An older registration that arrives late within this time is ignored.
	tombstoneTTL = 60 * time.Second
	// staleAfter is the age at which a provisional registration of an HTTP client may be older than
	// a deregistration that the log has forgotten.
	staleAfter = tombstoneTTL - 10*time.Second
)

// Replica applies changes of ephemeral instances on a member of a cluster: through the
// log while there is a leader, and provisionally otherwise. Use it when the log has been replayed.
type Replica struct {
	*ReplicaState
	log   ClusterLog
	probe Prober // the argument of Run, whose goroutine alone uses it

	beatsElsewhere atomic.Bool // see SendBeatsElsewhere
}

// ReplicaState is the state machine of the log of a [Replica].
//
// The store holds the instances that this member returns to clients. They are those of
// the log, except for the registrations in pending. These are provisional changes,
// which the replica proposes until they are committed.
type ReplicaState struct {
	store    *registry.Store
	clock    ReplicaClock
	position LogPosition   // nil if the state has no replica, and only reads a log
	wake     chan struct{} // capacity 1

	mu          sync.Mutex // guards the fields below; locked before the store's locks
	provisional map[registry.RegistrationKey]*provisionalChange
	tombstones  map[tombstoneKey]registry.Tick        // when they last changed; see tombstoneTTL
	connections map[registry.ClientID]connectionState // of clients to this member
	// queued holds commands that no caller waits for. They are proposed until they are
	// committed.
	queued []registry.Command
	// proposing is the number of commands that have left the queue and are being proposed.
	proposing int
	// restoredAt is when this member last replayed an entry or installed a snapshot, on the lease clock.
	// Heartbeat times before that are those at which the log was read.
	restoredAt time.Duration
	// closeAfter is when closeOrphaned may close connections again; see registerAgainTime
	// and rejoinTime.
	closeAfter time.Time
	stopping   bool
	// memberLostAt is the wall time of the latest [registry.MemberLost] about another member.
	memberLostAt int64
}

// provisionalChange is a provisional change of a registration. It ends when its own proposal is
// committed: the log decides whether it is newer than the other changes. Until then this
// member shows the wanted state.
type provisionalChange struct {
	committed *registry.Registration // the state in the log; nil if not registered
	wanted    *registry.Register     // the state on this member; nil if not registered
	// kept is true if wanted is not a new registration, but an earlier one of the log that
	// this member keeps. Any later registration in the log replaces it.
	kept bool
	// inFlight is true if the log may have proposals of this registration that this member has not
	// applied yet.
	inFlight bool
	// supersededBy is what another connection has done with the instance later, according to the log.
	supersededBy laterRequest
	// caughtUp is true if this member has caught up with the log since the change became stale.
	caughtUp    bool
	meta        registry.Meta
	requestedAt time.Time // when the client requested the change
	proposedAt  time.Time // when the change was last proposed; zero if never
}

// tombstoneKey identifies an instance whose HTTP registration has ended.
type tombstoneKey struct {
	service  registry.ServiceKey
	instance registry.InstanceKey
}

// NewReplicaState returns a state with the given store, which must be empty.
func NewReplicaState(store *registry.Store, clock ReplicaClock) *ReplicaState {
	return &ReplicaState{
		store: store, clock: clock, wake: make(chan struct{}, 1),
		provisional: map[registry.RegistrationKey]*provisionalChange{}, tombstones: map[tombstoneKey]registry.Tick{}, connections: map[registry.ClientID]connectionState{},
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

// Pending returns the number of provisional changes.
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

// change applies registrations and deregistrations, and returns the first refusal.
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

// markConnectionsProposed records that the log may learn of the connections whose registrations the
// commands change.
func (r *Replica) markConnectionsProposed(commands []registry.Command) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range commands {
		if p, ok := c.(registrationChange); ok {
			r.markConnectionProposed(p.RegistrationKey().Client)
		}
	}
}

// markConnectionProposed records that the log may learn of a connection. The caller holds mu.
func (r *Replica) markConnectionProposed(id registry.ClientID) {
	if c, ok := r.connections[id]; ok && !c.maybeInLog {
		c.maybeInLog = true
		r.connections[id] = c
	}
}

// hasProvisionalChange reports whether one of the commands changes a registration that has a
// provisional change. A second proposal could then overtake the first.
func (r *Replica) hasProvisionalChange(commands []registry.Command) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.provisional) > 0 && slices.ContainsFunc(commands, func(c registry.Command) bool {
		p, ok := c.(registrationChange)
		return ok && r.provisional[p.RegistrationKey()] != nil
	})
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

// connectionOwner returns the owner of the registrations of a connection to this member.
func (r *Replica) connectionOwner(id registry.ClientID) registry.Owner {
	return registry.Owner{Kind: registry.OwnerConnection, Client: id, Run: r.self()}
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

// applyProvisionally applies changes provisionally. asked is when the client requested them,
// and sent is true if they were proposed with an unknown result.
func (r *Replica) applyProvisionally(commands []registry.Command, requestedAt time.Time, inFlight bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range commands {
		if err := r.applyOneProvisionally(c, provisionalChange{requestedAt: requestedAt, inFlight: inFlight}); err != nil {
			return err
		}
	}
	r.notify()
	return nil
}

func (r *ReplicaState) applyOneProvisionally(c registry.Command, next provisionalChange) error {
	switch c := c.(type) {
	case *registry.Register:
		next.meta = c.Meta
		key := c.RegistrationKey().Clone()
		err := r.addProvisional(key, c, next, func() error {
			local := *c
			local.Provisional = true
			return r.store.Register(&local)
		})
		if err == nil && r.hasClient(key.Client) {
			r.supersedeLocally(key)
		}
		return err
	case *registry.Deregister:
		next.meta = c.Meta
		key := c.RegistrationKey().Clone()
		err := r.addProvisional(key, nil, next, func() error {
			local := *c
			local.Provisional = true
			_, err := r.store.Apply(&local)
			return err
		})
		if p := r.provisional[key]; err == nil && isUnknownToLog(key, p) {
			delete(r.provisional, key)
		}
		return err
	}
	return command.Refusal(command.Unavailable, "", "", phrase.New("no-leader", "the cluster has no leader, so this cannot be changed now"))
}

// isUnknownToLog reports whether the log has no trace of a registration with a provisional
// change, so that its removal need not be proposed. That can only be known of registrations of
// connections: an HTTP client may have registered the same instance at another member.
func isUnknownToLog(key registry.RegistrationKey, p *provisionalChange) bool {
	return key.Kind == registry.OwnerConnection && p != nil && p.committed == nil && !p.inFlight
}

// addProvisional records a provisional change of a registration and calls show, which makes the
// change in the store. The caller holds mu.
func (r *ReplicaState) addProvisional(key registry.RegistrationKey, wanted *registry.Register, change provisionalChange, applyLocally func() error) error {
	next := &change
	if p := r.provisional[key]; p != nil {
		next.committed = p.committed
		next.inFlight = p.inFlight || next.inFlight
	} else {
		if len(r.provisional) >= maxProvisional {
			return command.Refusal(command.Unavailable, "", "",
				phrase.New("no-leader", "the cluster has no leader, and this member has reached the limit of provisional changes"))
		}
		next.committed = r.localRegistration(key)
	}
	if err := applyLocally(); err != nil {
		return err
	}
	if wanted != nil {
		// Use the store's copy of the instance, to save memory.
		next.wanted = registerCommand(key, r.localRegistration(key), next.meta)
		next.wanted.Kind = wanted.Kind
		next.wanted.TakeHealth = wanted.TakeHealth
		next.wanted.Changed = wanted.Changed
	}
	r.provisional[key] = next
	return nil
}

// localRegistration returns a registration from the store, or nil if there is none.
func (r *ReplicaState) localRegistration(key registry.RegistrationKey) *registry.Registration {
	if local, ok := r.store.Registration(key); ok {
		return &local
	}
	return nil
}

func (r *ReplicaState) ownerOf(key registry.RegistrationKey) registry.Owner {
	o := registry.Owner{Kind: key.Kind, Client: key.Client}
	if o.Kind == registry.OwnerConnection {
		o.Run = r.self()
	}
	return o
}

// markHealthy marks an unhealthy instance as healthy when its client sends heartbeats
// again. It does not make the registration newer: the client may have registered another
// one at a member that this one has no contact with.
func (r *Replica) markHealthy(b *registry.Beat) {
	key := registry.RegistrationKey{Service: b.Service, Instance: b.Instance.Identity(), Kind: registry.OwnerHTTP}
	r.mu.Lock()
	defer r.mu.Unlock()
	local := r.localRegistration(key)
	p := r.provisional[key]
	if local == nil || local.Instance.Healthy || p == nil && len(r.provisional) >= maxProvisional {
		return // with too many provisional changes, a later heartbeat tries again
	}
	key = key.Clone() // a heartbeat consists of request memory
	next := newKeptChange(key, local, b.Meta)
	next.committed = local
	if p != nil && p.wanted != nil {
		wanted := *p.wanted
		next = &provisionalChange{committed: p.committed, wanted: &wanted, meta: p.meta, requestedAt: p.requestedAt, kept: p.kept}
	}
	next.wanted.Instance.Healthy = true
	next.wanted.TakeHealth = true
	r.provisional[key] = next
	r.registerLocally(next.wanted)
	r.notify()
}

// registerLocally makes the registration of a provisional change in the store.
func (r *ReplicaState) registerLocally(wanted *registry.Register) {
	local := *wanted
	local.Provisional = true
	_ = r.store.Register(&local) // cannot fail: the service has accepted it before
}

// newKeptChange returns a provisional change that keeps a registration as it is on this
// member, although the log may end or change it.
func newKeptChange(key registry.RegistrationKey, local *registry.Registration, m registry.Meta) *provisionalChange {
	return &provisionalChange{wanted: registerCommand(key, local, m), meta: m, requestedAt: time.Now(), kept: true}
}

// registerCommand returns the command that recreates an existing registration.
func registerCommand(key registry.RegistrationKey, from *registry.Registration, m registry.Meta) *registry.Register {
	return &registry.Register{
		Meta: m, Service: key.Service, Owner: from.Owner, Instance: from.Instance, TakeHealth: true, Changed: from.Changed,
	}
}
