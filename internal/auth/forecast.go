package auth

import (
	"context"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Forecast says who would gain or lose access by a change.
type Forecast struct {
	Warnings, Notes []phrase.Phrase
	// Losers are the users whose running clients may be cut off.
	Losers []string
	// Needs is as in [opsv1.Consequences].
	Needs string
	// Plan identifies what the forecast says; see package confirm.
	Plan string
}

// seal sets the plan. The texts have only the first names of a list, so facts must have the others.
func (f Forecast) seal(facts ...any) Forecast {
	f.Plan = confirm.PlanOf(f.Warnings, f.Notes, f.Losers, facts)
	return f
}

// Foresee returns the forecast for [RemoveUser], [LeaveRole], [AddRole] or [DropPermission].
func (a *Accounts) Foresee(ctx context.Context, c Command) (f Forecast, err error) {
	if err := a.CatchUp(ctx); err != nil {
		return f, err
	}
	doc := a.document()
	switch c := c.(type) {
	case *RemoveUser:
		name, err := a.known(c.Name)
		return a.foreseeDeletion(doc, name), err
	case *LeaveRole:
		name, err := a.known(c.User)
		return a.foreseeLeaving(doc, c.Role, name), err
	case *AddRole:
		return a.foreseeRole(doc, c.Role), nil
	case *DropPermission:
		f.Losers = slices.DeleteFunc(doc.usersOf(c.Role), func(name string) bool { return name == AnonymousUser })
		if len(f.Losers) > 0 {
			f.Notes = append(f.Notes, phrase.New("permission-holders", "these users have the role %{role}s: %{names}s",
				"以下用户拥有角色 {role}：{names}", c.Role, ListNames(f.Losers)))
		}
	}
	return f.seal(), nil
}

// CheckPlan refuses a change whose forecast no longer has the plan ifPlan. The log has no conditions for accounts, so
// a change that is made at the same moment can escape it.
func (a *Accounts) CheckPlan(ctx context.Context, c Command, ifPlan string) error {
	if ifPlan == "" {
		return nil
	}
	f, err := a.Foresee(ctx, c)
	if err != nil {
		return err
	}
	return confirm.CheckPlan(ifPlan, f.Plan)
}

func (a *Accounts) foreseeDeletion(doc *document, user string) Forecast {
	f := Forecast{Losers: []string{user}}
	keys, subjects := doc.keysAndSubjectsOf(user)
	if len(keys) > 0 {
		f.Warnings = append(f.Warnings, phrase.New("keys-go", "these access keys of %{user}s will be deleted, and cannot be created again: %{names}s",
			"{user} 的以下访问密钥将被删除，且无法重新创建：{names}", user, ListNames(keys)))
	}
	if len(subjects) > 0 {
		f.Warnings = append(f.Warnings, phrase.New("certificates-go", "these client certificates will no longer log in: %{names}s",
			"以下客户端证书将无法再登录：{names}", ListNames(subjects)))
	}
	f.Notes = append(f.Notes, phrase.New("sessions-go", "all sessions of %{user}s will end", "{user} 的所有会话都将结束。", user))
	return f.seal(keys, subjects, a.foreseeIssued(&f, doc, user))
}

func (a *Accounts) foreseeLeaving(doc *document, role, user string) (f Forecast) {
	lost := doc.grantsOf(role)
	if role == AdminRole {
		f.Losers = []string{user}
		f.Warnings = append(f.Warnings, phrase.New("administration-goes",
			"%{user}s will no longer be an administrator, and keeps only the permissions of other roles",
			"{user} 将不再是管理员，只保留其他角色的权限。", user))
		return f.seal(a.foreseeIssued(&f, doc, user))
	}
	for _, m := range doc.Roles {
		switch {
		case m.User != user || m.Role == role:
		case m.Role == AdminRole:
			lost = nil
		default:
			lost = withoutGrants(lost, doc.grantsOf(m.Role))
		}
	}
	if len(lost) == 0 {
		f.Notes = append(f.Notes, phrase.New("no-permission-goes", "%{user}s will lose no permission", "{user} 不会失去任何权限。", user))
	} else {
		f.Losers = []string{user}
		f.Warnings = append(f.Warnings, phrase.New("permissions-go", "%{user}s will lose these permissions: %{names}s",
			"{user} 将失去以下权限：{names}", user, listGrants(lost)))
	}
	return f.seal(lost)
}

// foreseeIssued adds the credentials that a leaving user may know to f, and returns them.
func (a *Accounts) foreseeIssued(f *Forecast, doc *document, user string) []issued {
	known, unknown := a.issuedBy(doc, user, a.now())
	for part := range slices.Chunk(known, maxListed) {
		f.Warnings = append(f.Warnings, phrase.New("created-by", "%{user}s has created these tokens and access keys, and may still know their secrets: %{names}s",
			"{user} 创建了以下令牌和访问密钥，可能仍知道其内容：{names}", user, listIssued(part)))
	}
	if len(unknown) > 0 {
		f.Warnings = append(f.Warnings, unknownStay(user, unknown))
	}
	if len(known)+len(unknown) > 0 {
		f.Needs = opsv1.NeedsCredentials
	}
	return slices.Concat(known, unknown)
}

func (a *Accounts) foreseeRole(doc *document, role string) (f Forecast) {
	if !a.isDormant(doc, role) {
		return f.seal(doc.grantsOf(role))
	}
	f.Needs = opsv1.NeedsKeepPermissions
	for part := range slices.Chunk(doc.grantsOf(role), maxListed) {
		f.Warnings = append(f.Warnings, phrase.New("role-dormant", "the role %{role}s has no users, but still has these permissions: %{names}s",
			"角色 {role} 没有用户，但仍有以下权限：{names}", role, listGrants(part)))
	}
	return f.seal()
}

// ForeseeNamespace returns the forecast for the creation or the deletion of a namespace. The member must have caught up.
func (a *Accounts) ForeseeNamespace(namespace string, isDeletion bool) (f Forecast) {
	doc := a.document()
	for _, h := range a.holdingsIn(doc, namespace) {
		if isDeletion {
			f.Notes = append(f.Notes, phrase.New("permission-stays", "this permission will stay: %{permission}s", "以下权限会保留：{permission}", h.describe(doc)))
		} else {
			f.Warnings = append(f.Warnings, phrase.New("permission-names-namespace", "this permission already names the namespace: %{permission}s",
				"以下权限已经指向该命名空间：{permission}", h.describe(doc)))
		}
	}
	if !isDeletion && len(a.leftOversIn(doc, namespace)) > 0 {
		f.Needs = opsv1.NeedsKeepPermissions
	}
	return f.seal()
}
