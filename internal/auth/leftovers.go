package auth

import (
	"context"
	"errors"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// Permissions outlive the namespace that they name, and the users of their role, because running applications may
// still need them. A new namespace or user must not inherit them unless somebody agrees.

// holding is a permission of a role, or one of a token, that names a namespace.
type holding struct {
	LeftOver
	Grant
	role  string
	token *MachineToken // nil for a role
}

// holdings returns the permissions that name a namespace. A wildcard names none.
func (doc *document) holdings() (list []holding) {
	add := func(h holding, fingerprint string) {
		p, err := parsePattern(h.Resource)
		if err == nil && isLiteral(p.namespace) {
			h.LeftOver = LeftOver{p.namespace, fingerprint}
			list = append(list, h)
		}
	}
	for _, p := range doc.Permissions {
		add(holding{Grant: Grant{p.Resource, p.Action}, role: p.Role}, p.fingerprint())
	}
	for _, t := range doc.Tokens {
		for _, g := range t.Grants {
			add(holding{Grant: g, token: &t}, t.fingerprint())
		}
	}
	return list
}

// holdingsIn returns the holdings in a namespace, except those of expired tokens.
func (a *Accounts) holdingsIn(doc *document, namespace string) []holding {
	return slices.DeleteFunc(doc.holdings(), func(h holding) bool { return h.Namespace != namespace || h.token != nil && h.token.expired(a.now()) })
}

func (h holding) subject() string {
	holder := h.role
	if h.token != nil {
		holder = machineIdentity + h.token.Name
	}
	return holder + " " + h.Action + " " + h.Resource
}

// describe says who may do what.
func (h holding) describe(doc *document) string {
	users := doc.usersOf(h.role)
	if len(users) > 0 {
		h.role += " (" + ListNames(users) + ")"
	}
	return h.subject()
}

func (doc *document) usersOf(role string) (users []string) {
	for _, m := range doc.Roles {
		if m.Role == role {
			users = append(users, m.User)
		}
	}
	return users
}

func (doc *document) grantsOf(role string) (grants []Grant) {
	for _, p := range doc.Permissions {
		if p.Role == role {
			grants = append(grants, Grant{Resource: p.Resource, Action: p.Action})
		}
	}
	return grants
}

// leftOversIn returns the permissions that named a namespace when it was deleted. One that was taken and given again
// since is meant for the new namespace.
func (a *Accounts) leftOversIn(doc *document, namespace string) []holding {
	isLeftOver := setOf(doc.converted().LeftOvers)
	return slices.DeleteFunc(a.holdingsIn(doc, namespace), func(h holding) bool { return !isLeftOver[h.LeftOver] })
}

// RetireNamespace records which permissions name the namespaces. Call it before they are deleted, at a member that has caught up.
func (a *Accounts) RetireNamespace(ctx context.Context, cause command.Cause, namespaces ...string) error {
	isRetired := setOf(namespaces)
	var list []LeftOver
	for _, h := range a.document().holdings() {
		if isRetired[h.Namespace] && (h.token == nil || !h.token.expired(a.now())) {
			list = append(list, h.LeftOver)
		}
	}
	for part := range slices.Chunk(slices.Compact(list), perRecord) {
		if err := a.commit(ctx, cause, a.recording(&Record{records: records{LeftOvers: part}})); err != nil {
			return err
		}
	}
	return nil
}

// DropLeftOvers deletes the permissions that have outlived a namespace. A token keeps its other permissions, and is deleted if it has none.
func (a *Accounts) DropLeftOvers(ctx context.Context, cause command.Cause, namespace string) error {
	for _, h := range a.leftOversIn(a.document(), namespace) {
		var c Command = &DropPermission{Permission{Role: h.role, Resource: h.Resource, Action: h.Action}}
		if h.token != nil {
			c = &NarrowToken{Name: h.token.Name, Namespace: namespace}
		}
		if err := a.revoking(ctx, cause, c); err != nil && !errors.Is(err, &Error{Reason: NotFound}) {
			return err
		}
	}
	return nil
}

// NarrowToken takes the permissions that name a namespace from a machine token. It removes a token that has no others.
type NarrowToken struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
}

func (c *NarrowToken) apply(d *Directory) error {
	old := d.tokens[c.Name]
	if old == nil {
		return notFound("token", c.Name)
	}
	t := old.MachineToken
	t.Grants = slices.DeleteFunc(slices.Clone(t.Grants), func(g Grant) bool {
		p, _ := parsePattern(g.Resource) // it was checked when the token was added
		return p.namespace == c.Namespace
	})
	switch len(t.Grants) {
	case len(old.Grants):
		return notFound("namespace", c.Namespace)
	case 0:
		return (&DropToken{Name: c.Name}).apply(d)
	}
	m, err := newMachine(t)
	if err == nil {
		d.addToken(m)
	}
	return err
}

// isDormant reports whether a role has permissions that nobody holds. The roles of company accounts wait for their users.
func (a *Accounts) isDormant(doc *document, role string) bool {
	return len(doc.usersOf(role)) == 0 && len(doc.grantsOf(role)) > 0 && !slices.Contains(a.mapped, role)
}

// WasRevoked reports whether a command would bring back a user, role or permission that has been deleted here. isKnown is
// false if the record of that may have been dropped.
func (a *Accounts) WasRevoked(ctx context.Context, c Command) (wasRevoked, isKnown bool, err error) {
	if err := a.CatchUp(ctx); err != nil {
		return false, false, err
	}
	var fingerprint string
	switch c := c.(type) {
	case *CreateUser:
		name, _ := UserName(c.Name)
		fingerprint = nameFingerprint(name)
	case *AddRole:
		name, _ := UserName(c.User)
		fingerprint = RoleMember{Role: c.Role, User: name}.fingerprint()
	case *AddPermission:
		fingerprint = c.fingerprint()
	default:
		return false, false, nil
	}
	_, wasRevoked = a.formerOwner(fingerprint)
	a.mu.RLock()
	defer a.mu.RUnlock()
	return wasRevoked, wasRevoked || max(len(a.revoked), len(a.records.FormerOwners)) < maxRevoked, nil
}
