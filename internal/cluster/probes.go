package cluster

import (
	"context"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// drainedFor is how long a drained member probes nothing and gets no clients of others, unless
// it restarts before.
const drainedFor = 10 * time.Minute

// ProbeAssignment divides the probes of persistent instances among the members of a cluster.
type ProbeAssignment struct {
	self string
	// members has the IDs of the members that probe, sorted. It is nil until they are known;
	// this member then probes everything.
	members atomic.Pointer[[]string]
}

// NewProbeAssignment returns the assignment of the member with the ID self. Its [Node] updates it.
func NewProbeAssignment(self string) *ProbeAssignment { return &ProbeAssignment{self: self} }

// IsOwn reports whether this member probes an instance. Each instance is probed by the member
// with the highest hash of its ID and the instance (rendezvous hashing), so that a change of
// the members moves only the probes of those that come or go.
func (s *ProbeAssignment) IsOwn(service registry.ServiceKey, i registry.InstanceKey) bool {
	members := s.members.Load()
	if members == nil {
		return true
	}
	key := "\x00" + service.Namespace + "\x00" + service.Group + "\x00" + service.Name +
		"\x00" + i.IP + "\x00" + i.Cluster + "\x00" + strconv.Itoa(int(i.Port))
	var owner string
	var highest uint64
	for _, id := range *members {
		if hash := xxhash.Sum64String(id + key); owner == "" || hash > highest {
			owner = id
			highest = hash
		}
	}
	return owner == s.self
}

// update sets the members that probe, and reports whether they have changed.
func (s *ProbeAssignment) update(members []string) (changed bool) {
	if before := s.members.Load(); before != nil && slices.Equal(*before, members) {
		return false
	}
	s.members.Store(&members)
	return true
}

// assignProbes divides the probes again when a member starts, stops or is drained. Without a
// leader this member does not know which others run, so it keeps its probes. assignProbes also
// ends the draining of this member after [drainedFor].
func (n *Node) assignProbes(ctx context.Context) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		if n.log.HasLeader() && n.probing.update(n.probingMembers()) {
			n.reassignProbes()
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if at := n.drainedAt.Load(); at != nil && time.Since(*at) > drainedFor {
			n.markDrained(false)
		}
	}
}

// probingMembers returns the IDs of the members that work and are not drained, sorted; all that
// work if all are drained.
func (n *Node) probingMembers() []string {
	var running, drained []string
	for _, m := range n.log.Members() {
		switch {
		case !m.Self && time.Since(m.Seen) > memberSilent, blocksLog(m.Symptom):
		case isDrained(&m):
			drained = append(drained, m.ID)
		default:
			running = append(running, m.ID)
		}
	}
	if running == nil {
		return drained
	}
	return running
}
