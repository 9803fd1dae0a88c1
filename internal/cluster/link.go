package cluster

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// clusterTimeWait is how long a persistent change waits on a member that has had no leader since its
// start. If there is a leader by then, the change waits up to about [state.ProposeTimeout] for the
// member to get the cluster's time.
const clusterTimeWait = 3 * time.Second

// Link connects the registry of a member to the log and to the time of the cluster. It implements
// [replica.Log], [Peers] and [TimePeers], and is safe for concurrent use.
type Link struct {
	// Time keeps the wall clock of this member at the time of the cluster.
	Time *TimeSync

	id     string // of this member
	log    *state.Log
	logger *slog.Logger
}

// NewLink returns the link of a member. founders is the number of members that start a new cluster
// together.
func NewLink(id string, log *state.Log, store *registry.Store, clock WallClock, founders int, logger *slog.Logger) *Link {
	l := &Link{id: id, log: log, logger: logger.With("component", "cluster")}
	l.Time = &TimeSync{Clock: clock, Peers: l, HighestRevision: store.HighestRevision, LatestList: store.LatestListTime, Founders: founders, Log: l.logger}
	return l
}

// Self implements [replica.Log].
func (l *Link) Self() registry.MemberRun {
	select {
	case <-l.log.Ready():
		return registry.MemberRun{Member: l.id, Epoch: l.log.Epoch()}
	default:
		return registry.MemberRun{}
	}
}

// Leader returns the ID of the leader, or "" if there is none.
func (l *Link) Leader() string { return l.log.Leader() }

// HasLeader reports whether this member has contact with a leader.
func (l *Link) HasLeader() bool { return l.log.HasLeader() }

// LogTime implements [replica.Log].
func (l *Link) LogTime() int64 { return l.log.Time() }

// LagCorrection implements [replica.Log].
func (l *Link) LagCorrection(ctx context.Context) (func(int64) int64, error) {
	lags, err := l.log.Lags(ctx)
	if len(lags) == 0 {
		return nil, err
	}
	return lags.Correct, err
}

// IsLeader reports whether this member is the leader.
func (l *Link) IsLeader() bool { return l.log.IsLeader() }

// LeaderTerm implements [Peers].
func (l *Link) LeaderTerm() uint64 { return l.log.LeaderTerm() }

// Call implements [Peers].
func (l *Link) Call(ctx context.Context, id, path string, body []byte) ([]byte, error) {
	return l.log.Call(ctx, id, path, body)
}

// Members implements [Peers].
func (l *Link) Members() []Member {
	var list []Member
	for _, m := range l.log.Members() {
		list = append(list, Member{
			Run: registry.MemberRun{Member: m.ID, Epoch: m.Epoch}, Self: m.Self, Seen: m.Seen,
			Observer: m.Role == consensus.RoleObserver, Drained: isDrained(&m), Impaired: blocksLog(m.Symptom),
			Follows: m.Symptom.Kind != consensus.SymptomDisk && l.log.IsFollowedBy(m.ID, memberSilent),
		})
	}
	return list
}

// Propose implements [Peers].
func (l *Link) Propose(ctx context.Context, term uint64, commands []registry.Command) error {
	for _, c := range commands {
		if lost, ok := c.(*registry.MemberLost); ok {
			lost.Date.Proposed = l.LogTime()
		}
	}
	asLeader := func(ctx context.Context, encoded ...[]byte) []command.Result {
		return l.log.ProposeAsLeader(ctx, term, encoded...)
	}
	for _, result := range l.propose(ctx, commands, asLeader) {
		if result.Pending {
			return consensus.ErrNoLeader
		}
	}
	return nil
}

// ProposeAll implements [replica.Log].
func (l *Link) ProposeAll(ctx context.Context, commands []registry.Command) []command.Result {
	return l.propose(ctx, commands, l.log.ProposeAll)
}

// propose encodes commands with the time of the cluster, and passes them to send.
func (l *Link) propose(ctx context.Context, commands []registry.Command, send func(context.Context, ...[]byte) []command.Result) []command.Result {
	allPending := func() []command.Result { return slices.Repeat([]command.Result{{Pending: true}}, len(commands)) }
	// A member that starts without a leader stamps changes with its machine's clock. If that is
	// fast, they would raise the revisions of services beyond the time of the cluster.
	now, err := l.Time.Await(ctx)
	if err != nil {
		return allPending()
	}
	encoded := make([][]byte, len(commands))
	for i, c := range commands {
		registry.LimitTime(c, now)
		if encoded[i], err = registry.EncodeReplicated(c); err != nil {
			l.logger.Error("cannot encode a change for the log", "err", err)
			results := allPending()
			results[i] = command.Result{Err: err} // final: it will never be applied
			return results
		}
	}
	return send(ctx, encoded...)
}

// ClusterTime implements [naming.MemberDeps].Time.
func (l *Link) ClusterTime(ctx context.Context) (command.Instant, error) {
	for limit := time.Now().Add(state.ProposeTimeout); ; {
		attempt, cancel := context.WithTimeout(ctx, clusterTimeWait)
		now, err := l.Time.Await(attempt)
		cancel()
		switch {
		case err == nil:
			return now, nil
		case errors.Is(ctx.Err(), context.Canceled):
			return now, ctx.Err()
		case ctx.Err() != nil || !l.HasLeader() || time.Now().After(limit):
			return now, l.log.Unavailable(consensus.ErrNoLeader)
		}
	}
}
