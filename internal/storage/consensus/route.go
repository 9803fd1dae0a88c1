package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

const (
	// detourTime is how long the reports of a member arrive only through another one before
	// the leader hands over to that one.
	detourTime = 5 * time.Second
	// detourEvery is the shortest time between two such handovers, in case that no member
	// reaches all others.
	detourEvery = time.Minute
)

// detour is the way of a member's reports to this leader while it cannot reach it directly.
type detour struct {
	via           string // ID of the member that forwards them
	since, latest time.Time
}

// noteRoute records on the leader whether a report came from its member itself. from is the
// member that sent it.
func (c *cluster) noteRoute(r *report, from string) {
	c.reportsMu.Lock()
	defer c.reportsMu.Unlock()
	if !r.Relayed {
		delete(c.detours, r.ID)
		return
	}
	now := time.Now()
	d, ok := c.detours[r.ID]
	if !ok || now.Sub(d.latest) > silentAfter {
		d.since = now
	}
	d.via = from
	d.latest = now
	if c.detours == nil {
		c.detours = map[string]detour{}
	}
	c.detours[r.ID] = d
}

// longestDetour returns the member whose reports have come through another one for the longest
// time, at least detourTime. ok is false if there is none.
func (c *cluster) longestDetour() (member string, way detour, ok bool) {
	c.reportsMu.Lock()
	defer c.reportsMu.Unlock()
	for id, d := range c.detours {
		if time.Since(d.latest) > silentAfter {
			delete(c.detours, id)
		} else if time.Since(d.since) >= detourTime && (!ok || d.since.Before(way.since)) {
			member = id
			way = d
			ok = true
		}
	}
	return member, way, ok
}

// checkRoutes hands the leadership over if a member cannot reach this leader, but can reach
// another voter. Members get the entries of the log only from the leader itself.
func (w *watcher) checkRoutes() {
	if !w.leads() || time.Since(w.detoured) < detourEvery {
		return
	}
	member, way, ok := w.longestDetour()
	if !ok {
		return
	}
	servers, err := w.configuration()
	if err != nil {
		return
	}
	next, ok := serverOf(servers, way.via)
	if !ok || next.Suffrage != raft.Voter {
		return
	}
	w.detoured = time.Now()
	w.log.Warn("a member cannot reach this leader directly; transferring the leadership to a reachable member. Check the network between the members",
		"member", member, "address", w.addressOf(member), "own_address", w.identity().Address,
		"new_leader", way.via, "new_leader_address", w.addressOf(way.via))
	if err := w.raft.Load().LeadershipTransferToServer(next.ID, next.Address).Error(); err != nil {
		w.log.Warn("the leadership transfer failed", "err", err)
	}
}

// maxUnreported is for how many checks of the [watcher] a leader may lack the reports of a majority.
const maxUnreported = 5

// checkReports hands the leadership over if this leader reaches a majority of the voters, but they do
// not reach it. It would keep leading, get none of their changes and declare their clients lost.
func (w *watcher) checkReports() {
	servers, err := w.configuration()
	all := voters(servers)
	heard := 0
	for _, s := range all {
		if _, recent := w.reachable(string(s.ID)); recent || string(s.ID) == w.cfg.ID {
			heard++
		}
	}
	if err != nil || !w.leads() || heard > len(all)/2 {
		w.unreported = 0
		return
	}
	w.unreported++
	if w.unreported < maxUnreported {
		return
	}
	w.unreported = 0
	w.log.Warn("most voters cannot connect to this leader, so another member takes over; check this server's cluster port", "own_address", w.address)
	w.handOver()
}
