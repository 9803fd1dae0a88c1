package cluster

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

func TestOutdatedMemberIsReadyOnlyIfNoOtherServes(t *testing.T) {
	with := func(kind consensus.SymptomKind) consensus.Symptom { return consensus.Symptom{Kind: kind} }
	spoilers := map[string]func(*poll){
		"current":    func(*poll) {},
		"behind":     func(p *poll) { p.Behind = true },
		"leaderless": func(p *poll) { p.HasLeader = false },
		"copying":    func(p *poll) { p.Symptom = with(consensus.SymptomCopying) },
		"drained":    func(p *poll) { p.drained = true },
		"down":       func(p *poll) { p.err = syscall.ECONNREFUSED },
	}
	for _, kind := range []consensus.SymptomKind{"", consensus.SymptomDisk, consensus.SymptomApply, consensus.SymptomCopying} {
		for others, spoil := range spoilers {
			synctest.Test(t, func(t *testing.T) {
				d := diagnoseAfter(func(a, b, c *poll) {
					a.HasLeader = false
					spoil(b)
					spoil(c)
				})
				if ready, warning := d.readiness("a", with(kind), false, false); ready == (others == "current") || warning == "" {
					t.Errorf("with the problem %q and others that are %s: readiness = %v, %q", kind, others, ready, warning)
				}
			})
		}
	}
}

func TestMemberStaysReadyDuringAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := diagnoseAfter(func(a, _, _ *poll) { a.HasLeader = a.Applied < 900 }) // in the last two rounds
		if ready, _ := d.readiness("a", consensus.Symptom{}, false, false); !ready {
			t.Error("the member is not ready")
		}
	})
}

func TestLastDrainedMemberStaysReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := diagnoseAfter(func(_, b, c *poll) { b.drained, c.drained = true, true })
		if ready, _ := d.readiness("a", consensus.Symptom{}, false, true); !ready {
			t.Error("load balancers have no member left")
		}
	})
}

func TestToleratedFailures(t *testing.T) {
	for _, tt := range []struct {
		name      string
		fault     func(*poll)
		role      consensus.Role
		tolerates int
	}{
		{"a third voter", func(*poll) {}, consensus.RoleVoter, 1},
		{"an observer", func(*poll) {}, consensus.RoleObserver, 0},
		{"a voter without a leader", func(p *poll) { p.HasLeader = false }, consensus.RoleVoter, 0},
		{"a voter that has just stopped", func(p *poll) { p.err = syscall.ECONNREFUSED }, consensus.RoleVoter, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := diagnoseAfter(func(_, _, c *poll) { tt.fault(c) })
			d.members[2].Role = tt.role
			if got := d.list().Tolerates; got != tt.tolerates {
				t.Errorf("two voters and %s tolerate %d failures, want %d", tt.name, got, tt.tolerates)
			}
		})
	}
}

// The others may have gone on while this member was down.
func TestMemberThatStartsAloneWaitsForTheOthers(t *testing.T) {
	for _, polled := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const patience = 3 * time.Second
			started := time.Now()
			var d diagnosis
			var contacts monitor
			time.Sleep(patience - time.Second)
			for _, id := range []string{"a", "b", "c"} {
				d.members = append(d.members, consensus.MemberStatus{Member: consensus.Member{ID: id}, Role: consensus.RoleVoter, Self: id == "a"})
				if polled {
					contacts.record(id, status{}, 0, context.DeadlineExceeded)
				}
			}
			d.contacts = contacts.all()
			if !d.othersMayBeCurrent(started, false, patience) {
				t.Errorf("polled = %v: the member serves its old data at once", polled)
			}
			time.Sleep(time.Second)
			if d.othersMayBeCurrent(started, false, patience) {
				t.Errorf("polled = %v: the member still waits", polled)
			}
		})
	}
}

// A member that is behind serves its old data only if nobody can have newer data.
func TestOnlyAMajorityOfVotersMayHaveElectedALeader(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*poll)
		role   consensus.Role
		want   bool
	}{
		{"has lost the leader too", func(*poll) {}, consensus.RoleVoter, true},
		{"is an observer", func(*poll) {}, consensus.RoleObserver, false},
		{"has stopped", func(p *poll) { p.err = syscall.ECONNREFUSED }, consensus.RoleVoter, false},
		{"has a full disk", func(p *poll) { p.Symptom.Kind = consensus.SymptomDisk }, consensus.RoleVoter, false},
		{"is behind, but has a leader", func(p *poll) { p.HasLeader, p.Behind = true, true }, consensus.RoleObserver, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			started := time.Now()
			d := diagnoseAfter(func(a, b, c *poll) {
				if a.Applied == 1000 { // the last round
					a.HasLeader = false
					b.HasLeader = false
					c.HasLeader = false
					tt.change(c)
				}
			})
			d.members[2].Role = tt.role
			if got := d.othersMayBeCurrent(started, false, time.Minute); got != tt.want {
				t.Errorf("the second member has just lost the leader, and the third %s: got %v", tt.name, got)
			}
		})
	}
}
