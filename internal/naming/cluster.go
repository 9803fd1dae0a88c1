package naming

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// MemberDeps connects the [Core] of a member to the other members.
type MemberDeps struct {
	// Replica makes ephemeral changes through the log.
	Replica Replica
	// Time returns the time of the cluster, or an error for the client if
	// this member does not know it yet.
	Time func(context.Context) (command.Instant, error)
	// Sync blocks until this member has applied all changes that were acknowledged before the call.
	Sync func(context.Context) error
	// Unavailable converts an error of Sync to an error for the client.
	Unavailable func(error) error
	// Others are asked for their subscribers.
	Others members.Cluster
	// Dates says whether lists may take their time from the clock. With nil, they always may.
	Dates ListDates
}

// ListDates is what a member must know to date its lists and connections. Its methods are called for each list, and must not block.
type ListDates interface {
	// KnowsTime reports whether the clock has the time of the cluster.
	KnowsTime() bool
	// EarliestTime returns a time that the cluster has certainly reached; 0 if none is known.
	EarliestTime() int64
	// LatestEstimate returns the latest of the times that a member which has not learned the time may expect of the cluster.
	LatestEstimate() int64
}

// CommitTimeout is how long a change of an ephemeral instance waits for its commit before it
// becomes provisional. A commit takes milliseconds.
const CommitTimeout = time.Second

// Replica changes ephemeral instances on a member of a cluster; package replica implements it. Its methods are safe
// for concurrent use, and only those with a context block. The caller must hold no lock of the store.
type Replica interface {
	// These return when the store lists the change: after its commit, or provisionally after [CommitTimeout].
	Register(ctx context.Context, cmd *registry.Register) error
	Publish(ctx context.Context, cmd *registry.Publish, endsDrains bool) (released []*registry.Instance, err error)
	Leave(ctx context.Context, client registry.ClientID, service registry.ServiceKey, commands []*registry.Deregister) error
	Deregister(ctx context.Context, commands []*registry.Deregister) (last registry.Result, err error)

	// These make changes for which nobody waits.
	MarkHealthy(cmd *registry.Beat)
	Propose(cmd registry.Command)

	// These follow the life of a gRPC connection. Publish and Leave return [ConnectionClosed] after its end.
	Connect(id registry.ClientID)
	Detach(cmd *registry.DetachClient)
	Disconnect(cmd *registry.CloseClient)
	// StateOf returns the state of a connection. isNamed is true if a client deregisters one of its entries.
	StateOf(ctx context.Context, connection registry.Owner, isNamed bool) ConnectionState
	// Pending returns the number of changes that are not committed yet.
	Pending() int

	// These describe the member.
	HasLeader() bool
	SendsBeatsElsewhere() bool
	RestoredAt() time.Duration
}

// ConnectionClosed returns the refusal of a request on a connection that has ended.
func ConnectionClosed(id registry.ClientID) error {
	return command.Refuse(command.ClientClosed, "", string(id), "connection %s is closed", id)
}
