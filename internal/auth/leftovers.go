package auth

import (
	"context"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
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

// describe says who may do what.
func (h holding) describe(doc *document) string {
	holder := h.role
	users := doc.usersOf(h.role)
	switch {
	case h.token != nil:
		holder = machineIdentity + h.token.Name
	case len(users) > 0:
		holder += " (" + ListNames(users) + ")"
	}
	return holder + " " + h.Action + " " + h.Resource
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

// RetireNamespace records which permissions name a namespace. Call it before the namespace is deleted, at a member that has caught up.
func (a *Accounts) RetireNamespace(ctx context.Context, cause command.Cause, namespace string) error {
	var list []LeftOver
	for _, h := range a.holdingsIn(a.document(), namespace) {
		list = append(list, h.LeftOver)
	}
	for part := range slices.Chunk(slices.Compact(list), perRecord) {
		if err := a.commit(ctx, cause, a.recording(&Record{records: records{LeftOvers: part}})); err != nil {
			return err
		}
	}
	return nil
}

// CheckNewNamespace refuses an ID that permissions for a deleted namespace still name. The member must have caught up.
// The error is a [*command.Error].
func (a *Accounts) CheckNewNamespace(namespace string) error {
	var texts []string
	doc := a.document()
	for _, h := range a.leftOversIn(doc, namespace) {
		texts = append(texts, h.describe(doc))
	}
	if len(texts) == 0 {
		return nil
	}
	return command.Refusal(command.NamespaceNotEmpty, "namespaceId", namespace, phrase.New("namespace-inherits",
		"the namespace %{namespace}s was not created, because permissions for a deleted one with this ID would apply to it: %{names}s. "+
			"Delete them, or run `rollcall namespaces add` with --keep-permissions",
		"没有创建命名空间 {namespace}，因为已删除的同 ID 命名空间的权限会对它生效：{names}。请先删除这些权限，或确认保留。", namespace, ListNames(texts)))
}

// isDormant reports whether a role has permissions that nobody holds. The roles of company accounts wait for their users.
func (a *Accounts) isDormant(doc *document, role string) bool {
	return len(doc.usersOf(role)) == 0 && len(doc.grantsOf(role)) > 0 && !slices.Contains(a.mapped, role)
}

// CheckNewHolder refuses to give a role that has lost its users and kept its permissions.
func (a *Accounts) CheckNewHolder(ctx context.Context, role string) error {
	if err := a.CatchUp(ctx); err != nil {
		return err
	}
	doc := a.document()
	if !a.isDormant(doc, role) || a.isReadOnly(&AddRole{Role: role}) {
		return nil
	}
	return Refuse(Exists, phrase.New("role-inherits",
		"the role %{role}s was not given, because it still has the permissions of its former users: %{names}s. "+
			"Delete them, or run `rollcall roles add` with --keep-permissions",
		"没有授予角色 {role}，因为它还保留着以前用户的权限：{names}。请先删除这些权限，或确认保留。", role, listGrants(doc.grantsOf(role))))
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
