package cluster

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/naming/replica"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

// Clients are the gRPC clients of this member. Only HandOver may block; it returns when its context
// ends.
type Clients interface {
	// Connections returns the open connections.
	Connections() []naming.Connection
	// Count returns the number of open connections.
	Count() int
	// IsStalled reports whether their calls wait for [reconnect.StallDelay].
	IsStalled() bool
	// Away returns the given clients that have not reconnected to this member.
	Away([]registry.ClientID) []registry.ClientID
	// HandOver asks the clients to connect to other members, and returns how many it asked.
	HandOver(context.Context, Handover) (asked int)
}

// Handover says where clients should go, and how fast.
type Handover struct {
	Servers   []string // host:port
	PerSecond int      // clients that are asked in a second
	Evict     bool     // close the connections of clients that stay
	// EvictSilent closes the connections of clients that do not answer the request to move.
	EvictSilent bool
	// Select returns whether a client is asked; nil asks all.
	Select func(*naming.Connection) bool
	// IsSilent reports whether one of the Servers does not answer this member, and so may be lost for good.
	// If it is nil, all answer.
	IsSilent func(server string) bool
}

// Deps are the dependencies of a [Node]. All are required.
type Deps struct {
	ID         string // of this member
	Membership *Membership
	Link       *Link
	Store      *registry.Store
	Core       *naming.Core
	Replica    *replica.Replica
	Clock      Clock
	Clients    Clients
	// Probes is updated by the node, which then calls ReassignProbes.
	Probes         *ProbeAssignment
	ReassignProbes func()
	// Waits owns the waits for clients. The node tells it about the cluster.
	Waits *reconnect.Waits
	// Version is the version of the program. Auth is true if clients must log in.
	Version string
	Auth    bool
	// HostStats returns the current state of this machine.
	HostStats func() HostStats
	// IsBehind reports whether this member has failed to confirm that it has all acknowledged changes.
	IsBehind func() bool
	// IsOverloaded reports whether this member is short of processor time.
	IsOverloaded func() bool
	// Settings describes the settings of this member.
	Settings func() Settings
}

// Node does the work of one member of a cluster: it answers the other members, divides the
// probes, sends its clients elsewhere, and does the leader's tasks while it is the leader.
type Node struct {
	*Membership
	// Tasks are the tasks of the leader.
	Tasks *LeaderTasks

	id             string
	link           *Link
	core           *naming.Core
	replica        *replica.Replica
	clients        Clients
	waits          *reconnect.Waits
	reassignProbes func()
	probing        *ProbeAssignment
	version        string
	auth           bool
	hostStats      func() HostStats
	hasFailedSync  func() bool
	isOverloaded   func() bool
	settings       func() Settings
	balancing      chan struct{} // requests for [Node.Balance]; capacity 1
	logger         *slog.Logger

	isLoaded, isOpen atomic.Bool               // see AwaitOthers
	called           atomic.Pointer[time.Time] // see lastContact
	overloadedAt     atomic.Pointer[time.Time] // see wasOverloaded
}

// NewNode returns the node of this member, and registers its answers to the others. Call it before
// the log runs.
func NewNode(d Deps, logger *slog.Logger) *Node {
	n := &Node{
		Membership: d.Membership, Tasks: NewLeaderTasks(d.Store, d.Clock, d.Link, d.Waits, d.Clients.Away, logger),
		id: d.ID, link: d.Link, core: d.Core, replica: d.Replica, clients: d.Clients, reassignProbes: d.ReassignProbes,
		version: d.Version, auth: d.Auth, hostStats: d.HostStats, balancing: make(chan struct{}, 1),
		hasFailedSync: d.IsBehind, isOverloaded: d.IsOverloaded, waits: d.Waits,
		settings: d.Settings, probing: d.Probes, logger: logger.With("component", "cluster"),
	}
	n.Tasks.isSlow = n.isSlow
	n.Handle(callLoading, n.answerLoading)
	n.Handle(callRestored, n.answerRestored)
	n.Handle(callQuorum, n.Tasks.answerQuorum)
	n.Handle(callHeard, n.Tasks.answerHeard)
	n.Handle(callAway, n.Tasks.answerAway)
	n.Handle(callTime, d.Link.Time.answerClusterTime)
	n.Handle(callSyncClock, d.Link.Time.answerSyncClock)
	n.Handle(callCatchUp, n.answerCatchUp)
	n.Handle(callDrain, n.answerDrain)
	n.Handle(callHasLeader, n.answerHasLeader)
	n.log.Handle(callStatus, n.answerStatus)
	n.Handle(callShed, n.answerShed)
	n.Handle(callHasClient, n.answerHasClient)
	n.Handle(callSubscribe, n.takeOverSubscribers)
	return n
}

// adoptTime is the maximum time to store the ephemeral instances of a former
// standalone server in the log.
const adoptTime = time.Minute

// Open lets other servers join. The first member of a cluster first calls restore, which
// loads the ephemeral instances that the server saved while it was standalone, and stores them in
// the log. At later starts it does nothing.
func (n *Node) Open(ctx context.Context, restore func() error) error {
	if n.log.IsOpen() {
		return nil
	}
	if len(n.log.Members()) > 1 {
		// This server has joined with an empty directory. What it has not saved must not replace the
		// health of the cluster's persistent instances.
		return n.log.OpenCluster()
	}
	if err := n.replica.Adopt(restore); err != nil {
		return err
	}
	limit := time.Now().Add(adoptTime)
	for n.replica.Pending() > 0 {
		if !sleep.For(ctx, 10*time.Millisecond) {
			return nil
		}
		if time.Now().After(limit) {
			return errors.New("the saved ephemeral instances could not be stored in the cluster's log within a minute; restart the server")
		}
	}
	return n.log.OpenCluster()
}

// Run does the work of a member that serves clients, until ctx ends.
func (n *Node) Run(ctx context.Context) error {
	var tasks sync.WaitGroup
	for _, task := range []func(context.Context){n.redirectClients, n.refuseBeats, n.assignProbes, n.watchMembers, n.balanceClients, n.informWaits} {
		tasks.Go(func() { task(ctx) })
	}
	tasks.Wait()
	return nil
}

// Expire is [LeaderTasks.Expire] for a [health.Expirer].
func (n *Node) Expire(ctx context.Context) error {
	err := n.Tasks.Expire(ctx)
	if errors.Is(err, consensus.ErrNoLeader) {
		return health.ErrNoLeader
	}
	return err
}
