package consensus

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLeaderNoticesEntriesThatItLacks(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader := c.start(c.config("a"))
		until(t, "the member is ready", leader.isReady)
		leader.propose(t, "x")
		term := leader.LeaderTerm()
		last := leader.Stats().Last
		for _, tt := range []struct {
			name   string
			report report
			want   bool
		}{
			{"the last entry", report{Applied: last, AppliedTerm: term, Term: term}, false},
			{"an entry after it", report{Applied: last + 1, AppliedTerm: term, Term: term}, true},
			{"another entry in its place", report{Applied: last, AppliedTerm: term - 1, Term: term}, true},
			{"an entry after it in a recovery without the leader", report{Applied: last + 1, AppliedTerm: term, Term: term, Recovered: true}, true},
			{"an entry of a later leader", report{Applied: last + 1, AppliedTerm: term + 1, Term: term + 1}, false},
			{"an earlier version, which sends no terms", report{Applied: last}, false},
		} {
			tt.report.ID = "b"
			if got := leader.cluster.contradicts(&tt.report); got != tt.want {
				t.Errorf("a member that has applied %s contradicts the leader: %v", tt.name, got)
			}
		}
	})
}

func TestReportIsForwardedOnceAndNamesItsSender(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		sender := followers[0].cluster
		own := sender.report()
		if answer, err := sender.reportTo(t.Context(), followers[1].cluster.address, own); err != nil || answer.Leader != leader.cfg.ID {
			t.Errorf("a report to a follower = %+v, %v, want the answer of the leader", answer, err)
		}
		own.Relayed = true
		if _, err := sender.reportTo(t.Context(), followers[1].cluster.address, own); err == nil {
			t.Error("a report is forwarded twice")
		}
		if _, err := sender.reportTo(t.Context(), leader.cluster.address, followers[1].cluster.report()); err == nil {
			t.Error("a member reports for another one")
		}
		outdated := sender.report()
		outdated.Run = "of a copy"
		if answer, err := leader.cluster.processReport(outdated); err != nil || answer.Refused == "" {
			t.Errorf("the report of a copy = %+v, %v, want a refusal", answer, err)
		}
	})
}

func TestFollowerLearnsFromTheAnswersToItsReports(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		m, stopped := followers[0], followers[1]
		leader.fsm.clock.advance(leader.Time() + time.Hour.Milliseconds())
		c.halt(stopped)
		const absence = 5 * time.Second
		time.Sleep(absence)
		if behind := leader.Time() - m.Time(); behind > 100 {
			t.Errorf("the clock of the follower is %d ms behind that of the leader", behind)
		}
		if silence := time.Since(m.statusOf(stopped.cfg.ID).Seen); silence < absence || silence > absence+reportEvery {
			t.Errorf("the stopped member is said to be silent for %v, want about %v", silence, absence)
		}
		if silence := time.Since(m.statusOf(leader.cfg.ID).Seen); silence > 2*reportEvery {
			t.Errorf("the leader is said to be silent for %v", silence)
		}

		// The reports of other runs say nothing about the run that the log has.
		next := stopped.cluster.report()
		next.Epoch--
		next.Symptom.Kind = SymptomDisk
		leader.cluster.storeReport(next)
		if symptom := leader.statusOf(stopped.cfg.ID).Symptom; symptom.Kind == SymptomDisk {
			t.Errorf("the member has the symptom of an earlier run, %+v", symptom)
		}
		next = stopped.cluster.report()
		next.Epoch++
		leader.cluster.storeReport(next)
		if status := leader.statusOf(stopped.cfg.ID); !status.Seen.IsZero() {
			t.Errorf("the former run was seen at %v", status.Seen)
		}
	})
}

func TestMemberKeepsUpAnewAfterASilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := cluster{fsm: &raftFSM{}, reports: map[string]memberReport{}}
		for i, step := range []struct {
			after  time.Duration
			onTime int
		}{{0, 0}, {reportEvery, 1}, {reportEvery, 2}, {silentAfter + reportEvery, 0}} {
			time.Sleep(step.after)
			c.storeReport(report{Member: Member{ID: "b"}, Applied: 1})
			if heard, _ := c.reachable("b"); heard.onTime != step.onTime {
				t.Errorf("report %d: the member has kept up %d times, want %d", i, heard.onTime, step.onTime)
			}
		}
	})
}
