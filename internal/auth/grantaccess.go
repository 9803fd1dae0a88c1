package auth

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// GrantAccess sets permissions of one user, all or none. Only roles have permissions, so it puts them into a role that is
// named after the user. They replace that role's permissions for the same resources.
type GrantAccess struct {
	User   string  `json:"user"`
	Grants []Grant `json:"grants"`
	// Create, if set, adds the user first.
	Create *CreateUser `json:"create,omitempty"`

	steps []Command // what apply has done, for the history
}

func (c *GrantAccess) apply(d *Directory) error {
	for _, g := range c.Grants {
		if _, err := compile(g.Resource, g.Action); err != nil {
			return err
		}
	}
	var steps []Command
	if c.Create != nil && c.Create.Name == c.User {
		steps = append(steps, c.Create)
	} else if err := d.localUser(c.User, "their roles changed"); err != nil {
		return err
	}
	role := d.ownRole(c.User)
	if !d.roles[role][c.User] {
		steps = append(steps, &AddRole{Role: role, User: c.User})
	}
	var wanted []Permission
	for _, g := range c.Grants {
		wanted = append(wanted, Permission{Role: role, Resource: g.Resource, Action: g.Action})
	}
	had := d.permissions[role]
	for _, p := range appendMissing(had, wanted)[len(had):] {
		steps = append(steps, &AddPermission{p})
	}
	for _, p := range had {
		if !slices.Contains(wanted, p) && slices.ContainsFunc(wanted, func(w Permission) bool { return w.Resource == p.Resource }) {
			steps = append(steps, &DropPermission{p})
		}
	}
	for _, step := range steps {
		if err := step.apply(d); err != nil { // only the creation can fail, which comes first
			return err
		}
	}
	c.steps = steps
	return nil
}

// ownRole returns a role that no other user has, and that brings no old permissions along. The caller holds mu.
func (d *Directory) ownRole(user string) string {
	role := "user-" + user
	for n := 2; d.hasRole(role) && (len(d.roles[role]) != 1 || !d.roles[role][user]); n++ {
		role = fmt.Sprintf("user-%s-%d", user, n)
	}
	return role
}

// GrantAccess makes the change of that name. With a password, it creates the user; weakness is then as in [Accounts.CreateUser].
// The warnings name what the user may do with these resources beyond the grants.
func (a *Accounts) GrantAccess(ctx context.Context, cause command.Cause, user, password string, grants []Grant) (
	weakness string, warnings []phrase.Phrase, err error,
) {
	if len(grants) == 0 {
		return "", nil, &Error{Reason: Invalid, Field: "grant", Text: "name at least one permission, such as r on public:*:*"}
	}
	for _, g := range grants {
		if err := cmp.Or(checkText("resource", g.Resource, maxPattern), a.checkSecret("", g.Resource)); err != nil {
			return "", nil, err
		}
	}
	if err := a.CatchUp(ctx); err != nil {
		return "", nil, err
	}
	c := &GrantAccess{Grants: grants}
	if password == "" {
		c.User, err = a.known(user)
	} else if c.Create, err = a.newUser(user, password); err == nil {
		c.User = c.Create.Name
		weakness = WeakPassword(c.User, password)
	}
	if err == nil {
		err = a.revoking(ctx, cause, c)
	}
	if err != nil {
		return "", nil, err
	}
	return weakness, a.describeSurplus(c.User, grants), nil
}

// describeSurplus warns of the actions that grants leave out, and that the user's other permissions allow.
func (a *Accounts) describeSurplus(user string, grants []Grant) (warnings []phrase.Phrase) {
	if a.IsAdmin(user) {
		return []phrase.Phrase{phrase.New("administrator-remains", "user %{user}s is an administrator, and so may still do everything",
			"{user} 是管理员，因此仍然拥有全部权限。", user)}
	}
	granted, _ := NewRights(grants) // the command has checked them
	var wider []Grant
	for _, other := range withoutGrants(a.rightsOf(user).Grants(), grants) {
		o, _ := compile(other.Resource, other.Action)
		if slices.ContainsFunc(granted.grants, func(g compiled) bool { return o.action&^g.action != 0 && o.pattern.meets(g.pattern) }) {
			wider = append(wider, other)
		}
	}
	if len(wider) == 0 {
		return nil
	}
	return []phrase.Phrase{phrase.New("wider-remain", "user %{user}s may still do more there, because of these permissions: %{names}s",
		"由于以下权限，{user} 在这些资源上仍有更多权限：{names}", user, listGrants(wider))}
}

// meets reports whether in each part, one of two patterns includes the other.
func (p pattern) meets(q pattern) bool {
	nested := func(a, b string) bool { return match(a, b) || match(b, a) }
	return p.kinds&q.kinds != 0 && nested(p.namespace, q.namespace) && nested(p.group, q.group) && nested(p.name, q.name)
}
