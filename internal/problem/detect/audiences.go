package detect

import (
	"context"
	"maps"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/sleep"
)

// A member may die a moment after a publication. So it tells the others at once how many of its clients
// get the new content. If it then falls silent, the others expect that many clients to join them.

const (
	// maxAudiences limits the audiences that a member reports.
	maxAudiences = 500
	// announcePause separates two announcements of a member.
	announcePause = 200 * time.Millisecond
)

// announcement has the audiences of one run of a member at a time.
type announcement struct {
	Run       string             `json:"run"`
	At        int64              `json:"at"`
	Audiences []configs.Audience `json:"audiences,omitempty"`
}

// announcement returns the audiences of this member. It needs no lock.
func (m *Monitor) announcement() *announcement {
	return &announcement{Run: m.versions.run, At: m.cfg.Now(), Audiences: m.cfg.Configs.Audiences(maxAudiences)}
}

// announceAudiences tells the other members of each new audience until ctx ends. A member that misses
// this learns it from the next report.
func (m *Monitor) announceAudiences(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.cfg.Configs.AudienceChanged():
		}
		m.ask(ctx, question{Announcement: m.announcement()})
		sleep.For(ctx, announcePause)
	}
}

// hear records the announcement of another member. a may be nil.
func (v *versions) hear(a *announcement) {
	if a == nil {
		return
	}
	if known := v.announced[a.Run]; known == nil || known.At <= a.At {
		v.announced[a.Run] = a
	}
}

// followLostAudiences follows the trials of the members that have fallen silent.
func (v *versions) followLostAudiences(now int64) {
	maps.DeleteFunc(v.announced, func(run string, a *announcement) bool {
		if now-a.At <= tallyLife {
			return false
		}
		for _, audience := range a.Audiences {
			if t := v.follow(audience.Trial); t != nil {
				t.addLost(run, configs.Move{Clients: audience.Clients, At: a.At, Until: audience.Until})
			}
		}
		return true
	})
}

func (t *trial) addLost(run string, audience configs.Move) {
	known, ok := t.Lost[run]
	if audience.At > known.At && (ok || len(t.Lost) < maxTallies) {
		t.Lost[run] = audience
	}
}

// isLost reports whether a run has fallen silent while its clients were on trial, and has not come back.
func (t *trial) isLost(run string, now int64) bool {
	audience, ok := t.Lost[run]
	tally := t.Tallies[run]
	return ok && !tally.isCurrent(now) && tally.At <= audience.Until
}

// addMoved adds the clients that were on trial at a member that is lost or has sent them away. They are
// counted, not identified: a joiner that is still there stands for one of them, and so does one that has
// left, which then counts as failed. The rest are missing.
func (s *total) addMoved(t *trial, now int64) {
	expected := 0
	expect := func(move configs.Move) {
		s.movesUntil = max(s.movesUntil, move.Until)
		if now-move.At > tallyLife { // until then they may be on their way
			expected += move.Clients
			s.memberLost = max(s.memberLost, move.At)
		}
	}
	for run, move := range t.Lost {
		if t.isLost(run, now) {
			tally := t.Tallies[run]
			s.Fetched += max(move.Clients-tally.Fetched, 0)
			move.Clients = max(move.Clients-tally.Failed, 0)
			expect(move)
		}
	}
	for run, tally := range t.Tallies {
		if !t.isLost(run, now) {
			expect(tally.Moved)
		}
	}
	// Clients that came with the old content may have lost their member before the publication.
	unannounced := max(s.Joiners.Changed-expected, 0)
	s.Fetched += unannounced
	expected += unannounced

	absent := max(expected-s.Joiners.Kept, 0)
	failed := min(absent, s.Joiners.Left)
	s.missing = absent - failed
	if failed == 0 {
		return
	}
	s.Failed += failed
	s.witnessed += failed
	s.ShortLived = max(s.ShortLived-failed, 0)
	s.LastLoss = max(s.LastLoss, s.Joiners.LastLeft)
	leavers := s.Joiners.Leavers
	sortFailures(leavers)
	s.Failures = append(s.Failures, leavers[max(len(leavers)-failed, 0):]...)
}

// blameMissing counts the missing clients as failed, if the content then looks harmful. A client may
// know only the member that is lost, so this needs a failure that a running member has seen.
func (s *total) blameMissing(isHarmful bool) {
	if s.missing == 0 || s.witnessed == 0 && !isHarmful {
		return
	}
	blamed := *s
	blamed.Failed += s.missing
	blamed.LastLoss = max(s.LastLoss, s.memberLost)
	blamed.needsMissing = !s.looksHarmful(isHarmful)
	if blamed.looksHarmful(isHarmful) {
		*s = blamed
	}
}
