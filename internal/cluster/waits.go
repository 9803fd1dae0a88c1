package cluster

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/sleep"
)

const (
	// callQuorum is the path of the call that asks the leader for how many milliseconds it has had a working majority.
	callQuorum = "quorum"
	// loadMemory is how long the last known load of a member counts while it does not answer in time.
	loadMemory = 30 * time.Second
)

// informWaits tells the clock of the waits for clients what goes on in the cluster, until ctx ends.
func (n *Node) informWaits(ctx context.Context) {
	wasCutOff := false
	serving := n.Tasks.store.MemberRuns()
	for sleep.For(ctx, reconnect.Tick) {
		members := n.link.Members()
		contacts := n.monitor.all()
		hasQuorum := n.log.HasLeader() && (!n.log.IsLeader() || !n.Tasks.lacksMajority.Load())
		n.waits.NoteCluster(loadOf(contacts), hasQuorum)
		before := serving
		serving = servingRuns(members, contacts)
		if slices.ContainsFunc(before, func(run registry.MemberRun) bool { return !slices.Contains(serving, run) }) {
			n.waits.NoteLoss()
		}
		if n.isOverloaded() {
			n.overloadedAt.Store(new(time.Now()))
		}
		wasCutOff = !hasQuorum || wasCutOff && !n.confirmQuorum(ctx)
	}
}

// loadOf returns the load of the members. A late answer says nothing, so the one before it counts.
func loadOf(contacts map[string]contact) (load reconnect.Load) {
	for _, c := range contacts {
		if time.Since(c.answered) < loadMemory && !isStopped(c.err) && c.status.Overloaded {
			load.IsBusy = true
			load.IsStalled = load.IsStalled || c.status.Waiting
		}
	}
	return load
}

// keepsClientsWaiting reports whether this member is late with the calls or the changes of its clients.
func (n *Node) keepsClientsWaiting() bool {
	hasNoClients := n.replica.SendsBeatsElsewhere() && n.clients.Count() == 0
	return !hasNoClients && (n.waits.IsStalled(0) || n.isBehind() || n.replica.HasProvisional())
}

// servingRuns returns the runs of the members that keep their clients.
func servingRuns(members []Member, contacts map[string]contact) (runs []registry.MemberRun) {
	for _, m := range members {
		isSilent := time.Since(m.Seen) >= detachAfter || isStopped(contacts[m.Run.Member].err)
		if m.Self || !m.Drained && !m.Impaired && !isSilent {
			runs = append(runs, m.Run)
		}
	}
	return runs
}

// confirmQuorum asks the leader since when the cluster has had a quorum, after this member had no leader. It reports whether
// it has got an answer.
func (n *Node) confirmQuorum(ctx context.Context) bool {
	if n.log.IsLeader() {
		return true // it has been elected since
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	answer, err := n.log.Call(ctx, n.log.Leader(), callQuorum, nil)
	var millis int64
	if err != nil || json.Unmarshal(answer, &millis) != nil {
		return false
	}
	n.waits.ConfirmQuorum(time.Now().Add(-time.Duration(millis) * time.Millisecond))
	return true
}

// answerQuorum handles [callQuorum].
func (t *LeaderTasks) answerQuorum(context.Context, []byte) ([]byte, error) {
	since := t.majoritySince.Load()
	if since == nil || t.peers.LeaderTerm() == 0 {
		return json.Marshal(0)
	}
	return json.Marshal(time.Since(*since).Milliseconds())
}
