package cluster

import (
	"strconv"
	"time"
)

// No member may date its lists later than the others, because a subscriber that leaves it would ignore theirs. So
// each member tells the leader how far its lists have come, and the revision time of the cluster follows. That matters
// when all members restart with clocks that were set back.

// listSlack is the lead of a member's lists that the cluster does not follow, because it soon ends by itself. It
// exceeds the reserve of recovery.ListBound, which is a member's lead after a crash.
const listSlack = 4 * time.Second

// KnowsTime implements [naming.ListDates].
func (s *TimeSync) KnowsTime() bool { return s.synced.Load() }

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
