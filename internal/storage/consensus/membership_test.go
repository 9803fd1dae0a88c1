package consensus

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"
)

// formVoters starts a cluster in which all members vote, and returns its leader and the others.
func (c *trio) formVoters(ids ...string) (leader *running, followers []*running) {
	c.tb.Helper()
	c.logger = slog.New(slog.DiscardHandler)
	c.formEqual(ids...)
	time.Sleep(2 * reportEvery)
	leader = c.leader()
	for _, id := range ids {
		if m := c.members[id]; m != leader {
			followers = append(followers, m)
		}
	}
	return leader, followers
}

func TestLeaderIsRemovedAfterHandingOver(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		id := leader.cfg.ID
		if err := followers[0].RemoveMember(t.Context(), id); err == nil || len(leader.Voters()) != 3 {
			t.Errorf("a follower removes the leader: %v, and the voters are %v, want a refusal", err, leader.Voters())
		}
		if err := leader.RemoveMember(t.Context(), id); err != nil {
			t.Fatalf("the leader removes itself: %v", err)
		}
		until(t, "the removed member has stopped", func() bool {
			select {
			case <-leader.end:
				return true
			default:
				return false
			}
		})
		delete(c.members, id)
		followers[0].propose(t, "x")
		c.agree("x", 1)
		if voters := followers[0].Voters(); len(voters) != 2 || slices.Contains(voters, id) {
			t.Errorf("the voters are %v, want the two others", voters)
		}
		if err := c.start(c.configs[id]).ended(); err == nil || !strings.Contains(err.Error(), "was removed") {
			t.Errorf("start of the removed member = %v, want a removal error", err)
		}
	})
}

func TestFollowerReportsUnsafeRemoval(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		c.halt(followers[1])
		time.Sleep(2 * silentAfter)
		err := followers[0].RemoveMember(t.Context(), followers[0].cfg.ID)
		if err == nil || !strings.Contains(err.Error(), ErrUnsafe.Error()) || len(leader.Voters()) != 3 {
			t.Errorf("RemoveMember = %v, and the voters are %v, want a refusal", err, leader.Voters())
		}
	})
}

func TestObserverReplacesARemovedVoter(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c", "d", "e")
		// The first of the observers is down when a voter is needed.
		for _, id := range []string{"f", "g"} {
			until(t, id+" is ready", c.start(c.config(id, at(leader.cfg.ID))).isReady)
		}
		time.Sleep((reportsOnTime + 2) * reportEvery)
		if voters := leader.Voters(); len(voters) != maxVoters || strings.Count(leader.roles(), "observer") != 2 {
			t.Fatalf("the voters are %v and the roles %q, want five voters and two observers", voters, leader.roles())
		}
		c.halt(c.members["f"])
		c.halt(followers[0])
		time.Sleep(silentAfter + reportEvery)
		if err := leader.RemoveMember(t.Context(), followers[0].cfg.ID); err != nil {
			t.Fatal(err)
		}
		until(t, "there are five voters again", func() bool { return len(leader.Voters()) == maxVoters })
		if voters := leader.Voters(); !slices.Contains(voters, "g") {
			t.Errorf("the voters are %v, want the observer that runs among them", voters)
		}
	})
}

func TestIsolatedMemberIsLate(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		alone := followers[0]
		if leader.IsLate() || alone.IsLate() {
			t.Error("a member of a working cluster is late")
		}
		c.net.Cut(at(alone.cfg.ID), at(leader.cfg.ID))
		c.net.Cut(at(alone.cfg.ID), at(followers[1].cfg.ID))
		until(t, "the isolated member is late", alone.IsLate)
		c.net.HealAll()
		until(t, "it is current again", func() bool { return !alone.IsLate() })
	})
}

func TestRecoverRefusesAMemberThatIsNotKept(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formVoters("a", "b", "c")
		c.halt(c.members["a"], c.members["b"], c.members["c"])
		if err := Recover(c.configs["a"], newCounts(), []string{"b"}, c.logger); err == nil {
			t.Fatal("the directory of a member that is not kept was recovered")
		}
		for _, id := range []string{"a", "c"} {
			c.start(c.configs[id])
		}
		until(t, "the member works as before", c.members["a"].isReady)
		c.members["a"].propose(t, "x")
		c.agree("x", 1)
	})
}

// Settings that were copied from another member may advertise its address.
func TestNewServerDoesNotReplaceARunningMember(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		cfg := c.config("d", at(leader.cfg.ID))
		cfg.Cluster.Advertise = at(followers[0].cfg.ID)
		c.start(cfg)
		time.Sleep(2 * silentAfter)
		if voters := slices.Sorted(slices.Values(leader.Voters())); !slices.Equal(voters, []string{"a", "b", "c"}) || len(leader.Members()) != 3 {
			t.Errorf("the voters are %v and the roles %q, want a, b and c as before", voters, leader.roles())
		}
	})
}

func TestRemovalCountsOnlyVotersThatRun(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c", "d", "e")
		until(t, "the observer is ready", c.start(c.config("f", at(leader.cfg.ID))).isReady)
		c.halt(followers[0], followers[1])
		time.Sleep(silentAfter)
		if err := leader.RemoveMember(t.Context(), followers[2].cfg.ID); !errors.Is(err, ErrUnsafe) {
			t.Fatalf("a removal that leaves two of four voters = %v, want ErrUnsafe", err)
		}
		if err := leader.RemoveMember(t.Context(), "f"); err != nil {
			t.Errorf("the removal of the observer = %v, want success", err)
		}
		if err := leader.RemoveMember(t.Context(), followers[0].cfg.ID); err != nil {
			t.Errorf("a removal that leaves three of four voters = %v, want success", err)
		}
	})
}

// A second voter that lacks the data would stop all commits.
func TestOnlyAnObserverThatKeepsUpIsPromoted(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader := c.start(c.config("a"))
		until(t, "the first member is ready", leader.isReady)
		observer := Member{ID: "b", Epoch: 1, Address: at("b")}
		if err := leader.cluster.addNonvoter(observer); err != nil {
			t.Fatal(err)
		}
		for _, tt := range []struct {
			name    string
			reports int
			behind  uint64
			symptom SymptomKind
			silence time.Duration
		}{
			{name: "too few reports", reports: reportsOnTime},
			{name: "an entry behind", reports: 2 * reportsOnTime, behind: 1},
			{name: "still copying", reports: 2 * reportsOnTime, symptom: SymptomCopying},
			{name: "silent since", reports: 2 * reportsOnTime, silence: silentAfter},
		} {
			observer.Epoch++
			unlock := leader.cluster.lockMembership()
			for range tt.reports {
				leader.cluster.storeReport(report{Member: observer, Applied: leader.Stats().Applied - tt.behind, Symptom: Symptom{Kind: tt.symptom}})
			}
			time.Sleep(tt.silence)
			unlock()
			time.Sleep(2 * promoteEvery)
			if voters := leader.Voters(); len(voters) != 1 {
				t.Fatalf("%s: the voters are %v, want only the leader", tt.name, voters)
			}
		}
	})
}
