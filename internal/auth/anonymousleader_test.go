package auth

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
)

// team is a cluster whose members share one directory.
type team struct {
	*open
	cluster memberstest.Cluster
	leader  *teamMember
	term    uint64
}

// teamMember implements [Cluster].
type teamMember struct {
	*memberstest.Member
	team     *team
	accounts *Accounts
	// beforeCommand is called while a command of this member is on its way.
	beforeCommand func()
}

func (c *team) add(id string) *teamMember {
	m := &teamMember{Member: c.cluster.Add(id, id+":8848"), team: c, beforeCommand: func() {}}
	m.accounts = NewAccounts(c.dir, m, c.now)
	m.accounts.Join(m)
	return m
}

func (c *team) elect(m *teamMember) {
	c.cluster.SetLeader(m.Member)
	c.leader = m
	c.term++
}

func (m *teamMember) LeaderTerm() uint64 {
	if m.team.leader != m {
		return 0
	}
	return m.team.term
}

func (m *teamMember) Propose(ctx context.Context, data []byte) (any, error) {
	m.beforeCommand()
	return directLog{m.team.dir}.Propose(ctx, data)
}

func (*teamMember) CheckCommand(string) error { return nil }

func (m *teamMember) ProposeInTerm(ctx context.Context, term uint64, data []byte) (any, error) {
	m.beforeCommand()
	if term != m.team.term {
		return nil, errors.New("deposed")
	}
	return directLog{m.team.dir}.Propose(ctx, data)
}

func (*teamMember) Sync(context.Context) error { return nil }

func (*teamMember) SyncOthers(context.Context) {}

func (m *teamMember) close(namespace string) error {
	_, err := m.accounts.CloseAnonymous(m.team.t.Context(), by("root"), closingOf(namespace))
	return err
}

func TestOnlyTheLeaderClosesANamespace(t *testing.T) {
	c := &team{open: newOpen(t)}
	leader, follower := c.add("a"), c.add("b")
	c.elect(leader)
	follower.beforeCommand = func() { t.Error("the follower has proposed a command") }
	if err := follower.close("prod"); err != nil || c.dir.IsOpen("prod") || !c.dir.IsOpen("test") {
		t.Errorf("got %v, %v", c.dir.AnonymousGrants(), err)
	}

	leader.Handle(callClose, func(context.Context, []byte) ([]byte, error) { return nil, members.ErrUnknownCall })
	if err := follower.close("test"); !errors.Is(err, &Error{Reason: Unavailable}) || !strings.Contains(err.Error(), "upgrade it") {
		t.Errorf("with a leader that lacks the call: got %v", err)
	}
}

// A leader is paused before one of its commands. Its successor closes another namespace, which must stay closed at every moment.
func TestClosingOfADeposedLeaderOpensNothing(t *testing.T) {
	for at, isOvertaken := 0, true; isOvertaken; at++ {
		c := &team{open: newOpen(t)}
		first, second := c.add("a"), c.add("b")
		c.elect(first)
		isOvertaken = false
		var sent int
		first.beforeCommand = func() {
			if sent == at {
				isOvertaken = true
				c.elect(second)
				if err := second.close("test"); err != nil {
					t.Errorf("before command %d: the other closing gives %v", at, err)
				}
			}
			sent++
			if isOvertaken && c.dir.IsOpen("test") {
				t.Errorf("overtaken before command %d: got %v", at, c.dir.AnonymousGrants())
			}
		}
		err := first.close("prod")
		if !isOvertaken {
			continue
		}
		if err == nil || c.dir.IsOpen("test") {
			t.Errorf("before command %d: got %v, %v", at, c.dir.AnonymousGrants(), err)
		}
		if err := first.close("prod"); err != nil || c.dir.IsOpen("prod") || c.dir.IsOpen("test") || len(c.dir.AnonymousGrants()) != 2*len(firstAnonymousGrants()) {
			t.Errorf("before command %d: a second call gives %v, %v", at, c.dir.AnonymousGrants(), err)
		}
	}
}

func TestClosingKeepsADeletedWildcardDeleted(t *testing.T) {
	o := newOpen(t)
	wildcard := anonymousPermission(Grant{"*:*:config/*", "r"})
	o.accounts.log = &overtakenLog{directLog{o.dir}, 0, func() { apply(t, o.dir, &DropPermission{wildcard}) }}
	if _, err := o.accounts.CloseAnonymous(t.Context(), command.Cause{}, closingOf("prod")); err != nil {
		t.Fatal(err)
	}
	if got := o.dir.AnonymousGrants(); slices.ContainsFunc(got, func(g Grant) bool { return g.Action == "r" }) {
		t.Errorf("got %v", got)
	}
}
