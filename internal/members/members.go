// Package members has the interface through which components ask the other members of a cluster.
// Package cluster implements it, and package memberstest has a cluster for tests. [RunAsLeader] runs
// the work that only the leader does.
//
// A component owns the path of its call. It registers its answer with [Cluster.Handle] when it is
// created, so the server needs no adapter for it.
//
// # Tasks of the leader
//
// [RunAsLeader] and [RunByRole] run a task for one term: the time for which a member keeps its role. A standalone server has
// only one term. A backup or a notification that has begun is completed after the term.
//
//   - activesettings: the leader activates settings. Another member notes since when its own settings differ.
//   - backups: the leader writes backups, and rehearses a restore. Another member follows the leader's status.
//   - notify: the leader sends to each target. Another member sends all-clears for problems that it reported without the log.
//   - rendered files: the leader collects which commands have reported, and marks the others as lost.
//   - sites: the leader copies from the primary, and watches the other sites. On a former primary, another member looks for its
//     successor.
//   - unused Dubbo revisions: the leader ages and removes them.
//
// Some leader work does not use RunAsLeader. Expiry and the time of the cluster run on all members, because a new leader
// continues from what it has seen as a follower. Expiry proposes with consensus.Log.ProposeAsLeader, which is tied to the term
// of Raft. The removal of old versions and expired tokens asks IsLeader in each round, because its steady.Clock must keep
// watching the wall clock.
package members

import (
	"context"
	"errors"
)

// ErrUnknownCall means that a member runs a version without the call.
var ErrUnknownCall = errors.New("its version does not support this call; upgrade it")

// Cluster reaches the other members. Components get nil on a standalone server.
type Cluster interface {
	// Address returns the address of this member for clients.
	Address() string
	// Handle sets the function that answers the calls of other members to path. Call it once for
	// each path, before the server runs.
	Handle(path string, answer Handler)
	// Ask calls all other members at the same time, except those with the IDs in except. It returns
	// within seconds, even if members do not answer. The replies are sorted by server.
	Ask(ctx context.Context, path string, question []byte, except ...string) []Reply
	// AskLeader calls the leader, and blocks until it has answered or ctx ends.
	AskLeader(ctx context.Context, path string, question []byte) ([]byte, error)
}

// Handler answers a question of another member, for this member alone.
type Handler func(ctx context.Context, question []byte) ([]byte, error)

// Reply is the answer of one member, or why there is none.
type Reply struct {
	ID     string
	Server string // host:port for clients
	Answer []byte
	Err    error
	// Stopped is set with Err if the member is down and has no clients: it no longer runs at its
	// address, or it has been unreachable for a minute.
	Stopped bool
}
