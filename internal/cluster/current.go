package cluster

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

// contactLifetime is how long the result of a poll counts. It is older only if this member was paused.
const contactLifetime = pollEvery + answerTime + time.Second

// isCurrent reports whether a member has all acknowledged changes, as far as it knows.
func (s *status) isCurrent() bool {
	return s.HasLeader && !s.Behind && s.Symptom.Kind != consensus.SymptomCopying
}

// IsLate reports whether this member has a reason to think that it lacks committed changes.
func (m *Membership) IsLate() bool { return m.log.IsLate() }

// WhyBehind tells clients why this member cannot confirm that it has all changes.
func (m *Membership) WhyBehind() string { return m.log.WhyBehind() }

// OthersMayBeCurrent reports whether another member may have all acknowledged changes. It is meant
// for a member that is behind, and does not block. Members that neither answer nor refuse connections
// count if they are a majority of the voters, until all have been silent for patience.
func (m *Membership) OthersMayBeCurrent(patience time.Duration) bool {
	return m.diagnose().othersMayBeCurrent(m.started, m.log.LeadsMajority(), patience)
}

// othersMayBeCurrent implements [Membership.OthersMayBeCurrent] for a member that runs since started. leads is
// [consensus.Log.LeadsMajority].
func (d *diagnosis) othersMayBeCurrent(started time.Time, leads bool, patience time.Duration) bool {
	var otherIsCurrent, recentlySilent bool
	var voters, silentVoters, electing int
	leaderExists := d.leader != ""
	for i := range d.members {
		m := &d.members[i]
		votes := m.Role != consensus.RoleObserver
		if votes {
			voters++
		}
		switch c := d.contacts[m.ID]; {
		case m.Self:
		case c.answers() && time.Since(c.asked) <= contactLifetime:
			leaderExists = leaderExists || c.status.HasLeader
			otherIsCurrent = otherIsCurrent || c.status.isCurrent()
			if votes && c.isElecting() {
				electing++
			}
		case votes:
			if silence, mayRun := c.silence(started); mayRun {
				silentVoters++
				recentlySilent = recentlySilent || silence < patience
			}
		}
	}
	if electing > voters/2 {
		return true // they may have elected a leader since they answered
	}
	// If a leader is behind, it is merely slow, and nobody has newer data. But a leader may not
	// know that it was replaced, so the answers of the other members decide.
	return otherIsCurrent || leaderExists && !leads || recentlySilent && silentVoters > voters/2
}

// isElecting reports whether a member had just lost its leader when it answered, and can store changes.
func (c *contact) isElecting() bool {
	return !c.status.HasLeader && !hasLasted(c.leaderless) && !blocksLog(c.status.Symptom)
}

// silence returns for how long a member without a recent answer has been silent. mayRun is false if
// it refuses connections.
func (c *contact) silence(started time.Time) (_ time.Duration, mayRun bool) {
	switch {
	case c.asked.IsZero():
		return time.Since(started), true
	case time.Since(c.asked) > contactLifetime:
		return 0, true
	case c.silent.IsZero():
		return 0, false
	case c.answered.IsZero():
		return time.Since(started), true
	}
	return time.Since(c.silent), true
}
