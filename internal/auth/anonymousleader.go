package auth

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Closing a namespace replaces wildcards by permissions for the other namespaces. That takes several commands, and the
// log has none with a condition. A command that arrived after another closing would open that namespace again.
// So only the leader closes namespaces, one at a time, and its commands are never passed to a successor.

const (
	// callClose is the path of the call that asks the leader to close a namespace.
	callClose = "anonymous-close"
	// closeTimeout is how long a member waits for the leader. A second call completes a closing that takes longer.
	closeTimeout = time.Minute
	// closingRounds limits how often a closing starts again, because others change the permissions too.
	closingRounds = 10
)

// Cluster is the cluster of a member.
type Cluster interface {
	members.Cluster
	// CheckCommand returns an error if a member does not know the command with that name.
	CheckCommand(name string) error
	// LeaderTerm returns the term in which this member leads, or 0.
	LeaderTerm() uint64
	// ProposeInTerm is like [Log.Propose], but stores the command only while this member leads in term.
	ProposeInTerm(ctx context.Context, term uint64, data []byte) (any, error)
}

// Join makes a the accounts of a member of a cluster. Call it before the server runs.
func (a *Accounts) Join(c Cluster) {
	a.cluster = c
	c.Handle(callClose, a.answerClose)
}

// namespaceClosing is a [Closing] of one namespace that has passed its checks. It is the body of [callClose].
type namespaceClosing struct {
	Namespace string        `json:"namespace"`
	Created   []string      `json:"created"`
	Cause     command.Cause `json:"cause"`
}

// closeNamespace makes the leader carry out c.
func (a *Accounts) closeNamespace(ctx context.Context, c *namespaceClosing) error {
	if a.cluster == nil || a.cluster.LeaderTerm() != 0 {
		return a.closeAsLeader(ctx, c)
	}
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	question, err := json.Marshal(c)
	if err != nil {
		return err
	}
	if _, err := a.cluster.AskLeader(ctx, callClose, question); err != nil {
		return Refusal(Unavailable, phrase.New("closing-needs-leader", "the namespace may still be open, because the leader has not finished closing it: %{error}s",
			"Leader 没有完成关闭，命名空间可能仍然开放：{error}", err.Error()))
	}
	return nil
}

// answerClose handles [callClose].
func (a *Accounts) answerClose(ctx context.Context, question []byte) ([]byte, error) {
	var c namespaceClosing
	if err := json.Unmarshal(question, &c); err != nil {
		return nil, err
	}
	return nil, a.closeAsLeader(ctx, &c)
}

// committer makes a change, and returns the value of [StateMachine.Apply].
type committer func(context.Context, Command) (any, error)

// commitInThisTerm returns a committer that fails unless this member leads now, and has done so ever since.
func (a *Accounts) commitInThisTerm(cause command.Cause) committer {
	propose := a.log.Propose
	if a.cluster != nil {
		term := a.cluster.LeaderTerm()
		propose = func(ctx context.Context, data []byte) (any, error) { return a.cluster.ProposeInTerm(ctx, term, data) }
	}
	return func(ctx context.Context, c Command) (any, error) {
		a.changing.RLock()
		defer a.changing.RUnlock()
		data, err := a.encode(cause, c)
		if err != nil {
			return nil, err
		}
		return propose(ctx, data)
	}
}

// closeAsLeader changes the permissions until it sees the namespace closed.
func (a *Accounts) closeAsLeader(ctx context.Context, c *namespaceClosing) error {
	a.closing.Lock()
	defer a.closing.Unlock()
	defer a.log.SyncOthers(ctx)
	commit := a.commitInThisTerm(c.Cause) // before the state on which the plan rests
	for range closingRounds {
		if err := a.CatchUp(ctx); err != nil {
			return err
		}
		rights := a.rightsOf(AnonymousUser)
		if rights == nil {
			return nil
		}
		plan := rights.planClosing(&Closing{Namespace: c.Namespace, Created: c.Created})
		if len(plan.removed) == 0 {
			return nil
		}
		if err := a.replaceWildcards(ctx, commit, plan); err != nil {
			return err
		}
	}
	return Refusal(Exists, phrase.New("closing-overtaken",
		"the namespace is still open, because somebody else keeps giving permissions to ROLE_ANONYMOUS; try again",
		"命名空间仍然开放，因为有人在不断给 ROLE_ANONYMOUS 添加权限。请重试。"))
}

// replaceWildcards adds before it removes, so that the other namespaces stay open all the time. An administrator may
// delete a wildcard meanwhile, at any member, and it must not come back in parts.
func (a *Accounts) replaceWildcards(ctx context.Context, commit committer, plan closingPlan) error {
	for _, g := range plan.added {
		if !a.rightsOf(AnonymousUser).hasWildcardFor(g) {
			continue
		}
		p := anonymousPermission(g)
		opens, err := commit(ctx, &AddPermission{p})
		if opens == true { // the wildcard was deleted while the command was on its way
			_, err = commit(context.WithoutCancel(ctx), &DropPermission{p})
		}
		if err != nil && !errors.Is(err, &Error{Reason: Exists}) && !errors.Is(err, &Error{Reason: NotFound}) {
			return err
		}
	}
	for _, p := range a.Permissions() { // they have the action as it was written
		if p.Role != AnonymousRole || !slices.ContainsFunc(plan.removed, func(g compiled) bool { return g.text == p.Resource }) {
			continue
		}
		if _, err := commit(ctx, &DropPermission{p}); err != nil && !errors.Is(err, &Error{Reason: NotFound}) {
			return err
		}
	}
	return nil
}
