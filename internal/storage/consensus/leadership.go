package consensus

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// Leader returns the ID of the leader, or an empty string if this member has no
// contact with one or cannot store or apply its entries, see [Log.Symptom].
func (l *Log) Leader() string {
	if c := l.runningCluster(); c != nil && c.stalled() == nil {
		return c.directLeader()
	}
	return ""
}

// IsLeader reports whether this member is the leader of a cluster.
func (l *Log) IsLeader() bool {
	c := l.runningCluster()
	return c != nil && c.leads() && c.stalled() == nil
}

// LeadsMajority is like [Log.IsLeader], but also requires that a majority has answered heartbeats within the leader
// lease. The library checks that too, but not while it waits for the disk. The result depends on a clock, so it
// cannot make a read linearizable; use [Log.SyncRead] for that.
func (l *Log) LeadsMajority() bool {
	if !l.IsLeader() {
		return false
	}
	c := l.runningCluster()
	servers, _ := c.configuration() // none after an error
	electorate := voters(servers)
	following := 0
	for _, voter := range electorate {
		if string(voter.ID) == c.cfg.ID || l.IsFollowedBy(string(voter.ID), leaderLease) {
			following++
		}
	}
	return following > len(electorate)/2
}

// IsFollowedBy reports whether another member has answered a heartbeat of this one within the given time.
func (l *Log) IsFollowedBy(id string, within time.Duration) bool {
	c := l.runningCluster()
	if c == nil {
		return false
	}
	at, found := c.followed.Load(raft.ServerID(id))
	return found && time.Since(at.(time.Time)) <= within
}

// watchLeader logs each new leader, reports to it at once, and notifies the proposer and the readers.
func (c *cluster) watchLeader(ctx context.Context) {
	changes := make(chan raft.Observation, 16) // further changes are dropped; the proposer also checks periodically
	observer := raft.NewObserver(changes, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	})
	r := c.raft.Load()
	r.RegisterObserver(observer)
	defer r.DeregisterObserver(observer)
	latest := ""
	note := func(leader raft.ServerID) {
		if leader != "" && string(leader) != latest {
			latest = string(leader)
			c.log.Info("the cluster has a new leader", "member", latest)
			c.reportSoon()
		}
	}
	_, first := r.LeaderWithID() // elected while this member replayed its log
	note(first)
	for {
		select {
		case <-ctx.Done():
			return
		case o := <-changes:
			if leader, ok := o.Data.(raft.LeaderObservation); ok {
				note(leader.LeaderID)
			}
			c.proposer.leaderChanged()
			c.rounds.leaderChanged()
		}
	}
}

// HandOver transfers the leadership to another member, if this one is the leader.
func (l *Log) HandOver() {
	if c := l.runningCluster(); c != nil {
		c.handOver()
	}
}

// handOver transfers the leadership to another voter, so that the others need not wait
// for an election timeout. If there is no other voter, it does nothing.
func (c *cluster) handOver() {
	if c.leads() {
		if err := c.raft.Load().LeadershipTransfer().Error(); err != nil {
			c.log.Debug("cannot transfer the leadership", "err", err)
		}
	}
}

// HandOverTo transfers the leadership from this member to a voter.
func (l *Log) HandOverTo(id string) error {
	c := l.runningCluster()
	if c == nil || !c.leads() {
		return errors.New("this server is not the leader of a cluster")
	}
	return c.raft.Load().LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id)).Error()
}
