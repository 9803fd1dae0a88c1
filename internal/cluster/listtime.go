package cluster

import (
	"strconv"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// No member may date its lists later than the others, because a subscriber that leaves it would ignore theirs. So
// each member tells the leader how far its lists have come, and the revision time of the cluster follows. That matters
// when all members restart with clocks that were set back.

// listSlack is the lead of a member's lists that the cluster does not follow, because it soon ends by itself. It
// exceeds the reserve of recovery.ListBound, which is a member's lead after a crash.
const listSlack = 4 * time.Second

// KnowsTime implements [naming.ListDates].
func (s *TimeSync) KnowsTime() bool { return s.synced.Load() }

// Resume sets a time that the cluster had reached before this member started, and the lead that the cluster then had over
// the machine's clock. Call it before the member gives a list.
func (s *TimeSync) Resume(reached, lead int64) {
	s.formerLead = lead
	s.reached = reached
	s.resumedAt = time.Now()
}

// EarliestTime implements [naming.ListDates].
func (s *TimeSync) EarliestTime() int64 {
	if s.reached == 0 {
		return 0
	}
	elapsed := time.Since(s.resumedAt)
	setBack := elapsed / (syncEvery / maxSetBack)
	return s.reached + (elapsed - setBack).Milliseconds()
}

// LatestEstimate implements [naming.ListDates].
func (s *TimeSync) LatestEstimate() int64 {
	machine := s.estimate().Wall
	return max(machine, machine+s.formerLead, s.EarliestTime())
}

// maxDowntime limits the downtime that counts in [TimeSync.estimate], so that a long one uses up a lead of the revision time.
const maxDowntime = time.Hour

// estimate returns the clock of the machine as the wall time, and the revision time that this member expects of the cluster.
// Before the member has learned that time, it rests on the machine's clock, and counts only if a majority agrees.
func (s *TimeSync) estimate() command.Instant {
	now := s.Clock.Now()
	machine := now.Wall - s.Clock.Offset().Milliseconds()
	expected := now.RevisionTime()
	if !s.synced.Load() {
		earliest := s.EarliestTime()
		expected = min(max(machine+s.formerLead, earliest), earliest+maxDowntime.Milliseconds())
	}
	return command.Instant{Wall: machine, Ahead: expected - machine}
}

// listTime returns how far the lists of this member have come.
func (s *TimeSync) listTime() int64 {
	if !s.synced.Load() {
		return s.LatestList()
	}
	return max(s.LatestList(), s.Clock.Now().RevisionTime())
}

// advancePastLists moves the revision time of the leader to the time of a member's lists, if that is clearly later.
func (s *TimeSync) advancePastLists(latest int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.Clock.Now()
	if latest > now.RevisionTime()+listSlack.Milliseconds() && s.Peers.IsLeader() {
		s.Clock.SetWall(now.Wall, latest+1-now.Wall)
		s.advanced.Store(true)
	}
}

// hearListTime handles the body of [callTime].
func (s *TimeSync) hearListTime(body []byte) {
	if latest, err := strconv.ParseInt(string(body), 10, 64); err == nil {
		s.advancePastLists(latest)
	}
}
