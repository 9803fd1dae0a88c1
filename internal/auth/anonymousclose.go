package auth

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Closing is an order to take permissions from the clients without a login.
type Closing struct {
	// Namespace is the ID of the namespace to close. It is empty for all.
	Namespace string
	// Created has the IDs of the namespaces that administrators have created. Only these and the public one stay open
	// when a wildcard is replaced, because nothing that a stranger sends may become a permission.
	Created []string
	// Clients has the present clients of all members.
	Clients  opsv1.Anonymous
	Accepted confirm.Accepted
	DryRun   bool
	// IfPlan is the plan of a dry run, or empty; see package confirm.
	IfPlan string
}

// ClosingResult describes a [Closing], with all its objections.
type ClosingResult struct {
	opsv1.AnonymousClosing
	Found []confirm.Objection
}

// CloseAnonymous carries out a [Closing]. It objects while clients would lose a permission or may be unknown, because a gRPC
// provider would vanish only at its next reconnection, perhaps weeks later. If it is interrupted, a second call completes it.
func (a *Accounts) CloseAnonymous(ctx context.Context, cause command.Cause, order Closing) (ClosingResult, error) {
	if err := a.CatchUp(ctx); err != nil {
		return ClosingResult{}, err
	}
	plan, err := a.planClosing(&order)
	if err != nil {
		return ClosingResult{}, err
	}
	result := ClosingResult{AnonymousClosing: plan.describe(&order)}
	if len(plan.removed) > 0 {
		result.Found = objectToClosing(result.AnonymousClosing)
	}
	result.Plan = confirm.PlanOf(result.Added, result.Removed, acceptances(result.Found))
	if order.DryRun {
		return result, nil
	}
	if err := confirm.CheckPlan(order.IfPlan, result.Plan); err != nil {
		return ClosingResult{}, err
	}
	if err := confirm.Check(result.Found, order.Accepted); err != nil {
		return ClosingResult{}, err
	}
	if order.Namespace == "" {
		err = a.closeAll(ctx, cause)
	} else if len(plan.removed) > 0 {
		err = a.closeNamespace(ctx, &namespaceClosing{Namespace: order.Namespace, Created: order.Created, Cause: cause})
	}
	result.Done = err == nil
	return result, err
}

// closeAll needs only one command, so any member can do it. Without the role, the log refuses what other closings add.
func (a *Accounts) closeAll(ctx context.Context, cause command.Cause) error {
	a.closing.Lock()
	defer a.closing.Unlock()
	if err := a.DropRole(ctx, cause, AnonymousRole, ""); !errors.Is(err, &Error{Reason: NotFound}) {
		return err
	}
	return nil
}

// closingPlan has the changes of a [Closing].
type closingPlan struct {
	added, reopen []Grant
	removed       []compiled
	kept          []string // the namespaces for which the removed permissions are added again
}

func (a *Accounts) planClosing(order *Closing) (plan closingPlan, err error) {
	a.mu.RLock()
	rights := a.rights[AnonymousUser]
	err = a.checkWritable(&DropPermission{})
	a.mu.RUnlock()
	if err != nil {
		return plan, err
	}
	if rights == nil {
		rights = &Rights{}
	}
	if order.Namespace == "" {
		return closingPlan{removed: rights.grants, reopen: rights.Grants()}, nil
	}
	if err := checkClosable(order, rights); err != nil {
		return plan, err
	}
	return rights.planClosing(order), nil
}

func (r *Rights) planClosing(order *Closing) (plan closingPlan) {
	plan.kept = slices.DeleteFunc(append([]string{publicNamespace}, order.Created...), func(id string) bool {
		return id == order.Namespace || !isLiteral(id) // old versions of Nacos allowed any ID
	})
	for _, g := range r.grants {
		if g.pattern.kinds == 1<<KindFollow || !match(g.pattern.namespace, order.Namespace) {
			continue
		}
		plan.removed = append(plan.removed, g)
		plan.reopen = append(plan.reopen, g.in(order.Namespace))
		for _, id := range plan.kept {
			if match(g.pattern.namespace, id) {
				plan.added = append(plan.added, g.in(id))
			}
		}
	}
	plan.added = withoutGrants(sortedGrants(plan.added), r.Grants())
	return plan
}

// isLiteral reports whether id means only itself in a permission.
func isLiteral(id string) bool { return id != "" && !strings.ContainsAny(id, "*:") }

// checkClosable refuses a namespace that nothing knows. After a typing error, the intended one would stay open.
func checkClosable(order *Closing, rights *Rights) error {
	id := order.Namespace
	if !isLiteral(id) {
		return invalid("namespace", id, phrase.New("namespace-not-literal", "it must be one ID, without * and :", "应为一个不含 * 和 : 的 ID。"))
	}
	isKnown := id == publicNamespace || slices.Contains(order.Created, id) ||
		slices.ContainsFunc(rights.grants, func(g compiled) bool { return g.pattern.namespace == id }) ||
		slices.ContainsFunc(order.Clients.Namespaces, func(n opsv1.AnonymousNamespace) bool { return n.Namespace == id })
	if !isKnown {
		return notFound("namespace", id)
	}
	return nil
}

// in returns the permission for one namespace.
func (g compiled) in(namespace string) Grant {
	_, rest, hasParts := strings.Cut(g.text, ":")
	if !hasParts {
		rest = all
	}
	return Grant{Resource: namespace + ":" + rest, Action: g.action.String()}
}

// cuts reports whether the clients of a namespace lose a permission.
func (p *closingPlan) cuts(namespace string) bool {
	return !slices.Contains(p.kept, namespace) && slices.ContainsFunc(p.removed, func(g compiled) bool { return match(g.pattern.namespace, namespace) })
}

func (p *closingPlan) describe(order *Closing) opsv1.AnonymousClosing {
	removed := (&Rights{grants: p.removed}).Grants()
	result := opsv1.AnonymousClosing{
		Added: WireGrants(p.added), Removed: WireGrants(sortedGrants(removed)), Reopen: WireGrants(sortedGrants(p.reopen)),
		Breaks: []opsv1.AnonymousNamespace{}, Complete: order.Clients.Complete, Notices: slices.Clone(order.Clients.Notices),
	}
	note := func(text phrase.Phrase) {
		result.Notices = append(result.Notices, opsv1.Notice{Text: text.Text, Code: phrase.Decode[opsv1.Phrase](text.Code)})
	}
	for _, n := range order.Clients.Namespaces {
		if n.Use.Total == 0 || !p.cuts(n.Namespace) {
			continue
		}
		result.Breaks = append(result.Breaks, n)
		switch {
		case order.Namespace == "", n.Namespace == order.Namespace:
		case n.Namespace == all:
			note(phrase.New("closing-cuts-all", "calls about all namespaces, such as those of /prometheus, need a login once one namespace is closed",
				"关闭任一命名空间后，涉及所有命名空间的调用（如 /prometheus）都需要登录。"))
		default:
			note(phrase.New("closing-cuts-uncreated",
				"closing also covers the namespace %{name}q, because nobody has created it; to keep it open, run `rollcall namespaces add` first",
				"命名空间“{name}”没有被创建过，因此也会被关闭。要保持开放，请先运行 `rollcall namespaces add`。", n.Namespace))
		}
	}
	if order.Namespace != "" && slices.ContainsFunc(p.removed, func(g compiled) bool { return g.pattern.namespace != order.Namespace }) {
		note(phrase.New("closing-cuts-later", "only the namespaces that have been created stay open. Those that are created later are closed",
			"只有已创建的命名空间保持开放，以后创建的命名空间都是关闭的。"))
	}
	note(phrase.New("closing-leaves-dns", "DNS needs no login, so it stays open if dns.listen is set", "DNS 不需要登录，因此设置了 dns.listen 时它仍然开放。"))
	return result
}

// WireGrants converts permissions for the operator API.
func WireGrants(grants []Grant) []opsv1.Grant {
	list := make([]opsv1.Grant, len(grants))
	for i, g := range grants {
		list[i] = opsv1.Grant(g)
	}
	return list
}

// objectToClosing returns an objection for each application that a closing breaks, and for each reason why there may be more.
func objectToClosing(result opsv1.AnonymousClosing) (found []confirm.Objection) {
	for _, n := range result.Breaks {
		byApplication := map[string][]opsv1.KeyClient{}
		for _, app := range n.Use.Applications { // the list of clients may be cut
			byApplication[app.Name] = nil
		}
		for _, c := range n.Use.Clients {
			byApplication[c.Application] = append(byApplication[c.Application], c)
		}
		for _, app := range slices.Sorted(maps.Keys(byApplication)) {
			found = append(found, confirm.Objection{Kind: confirm.AnonymousClients, Subject: n.Namespace + "/" + app, Why: phrase.New("anonymous-lose-access",
				"these clients have no login, and would lose a permission in the namespace %{namespace}.64s: %{names}s",
				"以下客户端没有登录，将失去命名空间 {namespace} 中的权限：{names}", n.Namespace, cmp.Or(ListNames(nameClients(byApplication[app])), app, "…"))})
		}
	}
	if result.Complete {
		return found
	}
	doubts := objectToDoubts(result.Notices)
	if len(doubts) == 0 {
		doubts = objectToDoubts([]opsv1.Notice{{Text: "some clients may be unknown", Warning: true}})
	}
	return append(found, doubts...)
}

// hasWildcardFor reports whether r has g also for several namespaces.
func (r *Rights) hasWildcardFor(g Grant) bool {
	namespace, _, _ := strings.Cut(g.Resource, ":")
	return r != nil && slices.ContainsFunc(r.grants, func(c compiled) bool {
		return c.pattern.namespace != namespace && match(c.pattern.namespace, namespace) && c.in(namespace) == g
	})
}

// planNarrowing is the closing that takes one permission from [AnonymousRole], or all if p has no resource. The clients of
// a namespace count as cut off unless another permission allows the same there, because their calls are not recorded.
func (a *Accounts) planNarrowing(p Permission, clients *opsv1.Anonymous) (result opsv1.AnonymousClosing) {
	rights := a.rightsOf(AnonymousUser)
	if rights == nil || !clients.Enabled {
		return opsv1.AnonymousClosing{Complete: true}
	}
	var removed []compiled
	rest := &Rights{}
	for _, g := range rights.grants {
		action, _ := ParseAction(p.Action)
		if p.Resource == "" || g.text == p.Resource && g.action == action {
			removed = append(removed, g)
		} else {
			rest.grants = append(rest.grants, g)
		}
	}
	for _, n := range clients.Namespaces {
		isLost := func(g compiled) bool {
			return match(g.pattern.namespace, n.Namespace) && !rest.includes(g, n.Namespace)
		}
		if n.Use.Total > 0 && slices.ContainsFunc(removed, isLost) {
			result.Breaks = append(result.Breaks, n)
		}
	}
	result.Complete, result.Notices = clients.Complete || len(removed) == 0, clients.Notices
	return result
}

// includes reports whether r allows everything that g allows in a namespace.
func (r *Rights) includes(g compiled, namespace string) bool {
	for _, kind := range []Kind{KindNaming, KindConfig, KindDrain} {
		if g.pattern.kinds&(1<<kind) != 0 && !r.Allow(g.action, Resource{Kind: kind, Namespace: namespace, Group: g.pattern.group, Name: g.pattern.name}) {
			return false
		}
	}
	return true
}
