package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

const (
	// detourTime is how long a member's reports must arrive only through a relay before the leader transfers the
	// leadership to that relay.
	detourTime = 5 * time.Second
	// detourEvery is the minimum interval between two such transfers, in case no member reaches all others.
	detourEvery = time.Minute
)

// detour records that a member's reports reach this leader only through a relay.
type detour struct {
	via           string // ID of the member that forwards them
	since, latest time.Time
}

// noteRoute records on the leader whether a report arrived directly or through a relay. from is the member that
// delivered it.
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

// checkRoutes transfers the leadership to the relay of a member that cannot reach this leader, if the relay is a
// voter. A relay forwards that member's messages, but log entries come only directly from the leader.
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

// maxUnreported is the number of checks of the [watcher] for which a leader may lack the reports of a majority.
const maxUnreported = 5

// checkReports transfers the leadership if this leader can connect to a majority of the voters, but they cannot
// connect to it. Raft would keep it as the leader, although it would receive none of their changes and would
// declare their clients lost.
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
	w.log.Warn("most voters cannot connect to this leader, so it hands the leadership over; "+
		"check this server's cluster port, and whether the other members run and may open connections", "own_address", w.address)
	w.handOver()
}
