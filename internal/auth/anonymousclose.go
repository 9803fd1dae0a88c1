package auth

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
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
	Clients opsv1.Anonymous
	// Force closes although clients would lose a permission, or may be unknown.
	Force  bool
	DryRun bool
}

// CloseAnonymous carries out a [Closing]. It refuses while clients would lose a permission or may be unknown, because a gRPC
// provider would vanish only at its next reconnection, perhaps weeks later. If it is interrupted, a second call completes it.
func (a *Accounts) CloseAnonymous(ctx context.Context, cause command.Cause, order Closing) (opsv1.AnonymousClosing, error) {
	a.closing.Lock()
	defer a.closing.Unlock()
	plan, err := a.planClosing(&order)
	if err != nil {
		return opsv1.AnonymousClosing{}, err
	}
	result := plan.describe(&order)
	if order.DryRun {
		return result, nil
	}
	if !order.Force && len(plan.removed) > 0 {
		if err := checkHarmless(&result); err != nil {
			return opsv1.AnonymousClosing{}, err
		}
	}
	if order.Namespace == "" {
		err = a.DropRole(ctx, cause, AnonymousRole, "")
		if errors.Is(err, &Error{Reason: NotFound}) {
			err = nil
		}
	} else {
		err = a.closeNamespace(ctx, cause, order.Namespace, plan)
	}
	result.Done = err == nil
	return result, err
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
	plan.kept = slices.DeleteFunc(append([]string{publicNamespace}, order.Created...), func(id string) bool {
		return id == order.Namespace || !isLiteral(id) // old versions of Nacos allowed any ID
	})
	for _, g := range rights.grants {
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
	plan.added = withoutGrants(sortedGrants(plan.added), rights.Grants())
	return plan, nil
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

// checkHarmless returns an error if a closing breaks clients, or may do so.
func checkHarmless(result *opsv1.AnonymousClosing) error {
	var names []string
	for _, n := range result.Breaks {
		for _, c := range n.Use.Clients {
			names = append(names, strings.TrimSpace(fmt.Sprintf("%.40s %s (%.40s)", c.Application, c.Address, n.Namespace)))
		}
	}
	if len(result.Breaks) > 0 {
		return Refuse(Exists, phrase.New("closing-breaks-clients", "nothing was closed. Give these clients credentials first, or force it: %{names}s",
			"没有关闭。请先为以下客户端配置凭据，或强制关闭：{names}", ListNames(names)))
	}
	if result.Complete {
		return nil
	}
	var why string
	if i := slices.IndexFunc(result.Notices, func(n opsv1.Notice) bool { return n.Warning }); i >= 0 {
		why = result.Notices[i].Text
	}
	return Refuse(Exists, phrase.New("closing-lacks-clients", "nothing was closed, because some clients may be unknown. Try again later, or force it: %s",
		"没有关闭，因为可能还有未知的客户端。请稍后重试，或强制关闭。", why))
}

// closeNamespace adds before it removes, so that the other namespaces stay open all the time.
func (a *Accounts) closeNamespace(ctx context.Context, cause command.Cause, namespace string, plan closingPlan) error {
	defer a.log.SyncOthers(ctx)
	for _, g := range plan.added {
		if err := a.commit(ctx, cause, &AddPermission{anonymousPermission(g)}); err != nil && !errors.Is(err, &Error{Reason: Exists}) {
			return err
		}
	}
	dropped := 0
	for _, p := range a.Permissions() { // they have the action as it was written
		if p.Role != AnonymousRole || !slices.ContainsFunc(plan.removed, func(g compiled) bool { return g.text == p.Resource }) {
			continue
		}
		if err := a.commit(ctx, cause, &DropPermission{p}); err == nil {
			dropped++
		} else if !errors.Is(err, &Error{Reason: NotFound}) {
			return err
		}
	}
	if dropped < len(plan.removed) || a.IsOpen(namespace) {
		return Refuse(Exists, phrase.New("closing-overtaken",
			"somebody else has changed the permissions of ROLE_ANONYMOUS at the same time, so a closed namespace may be open again; check `rollcall anonymous`",
			"有人同时修改了 ROLE_ANONYMOUS 的权限，已关闭的命名空间可能又被开放。请用 `rollcall anonymous` 检查。"))
	}
	return nil
}
