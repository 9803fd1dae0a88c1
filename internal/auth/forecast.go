package auth

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Forecast says who would gain or lose access by a change.
type Forecast struct {
	// Objections stop the change unless they are accepted.
	Objections []confirm.Objection
	// Cautions are objections that people are asked about, but that stop no request; see [confirm.CredentialInUse].
	Cautions        []confirm.Objection
	Warnings, Notes []phrase.Phrase
	// Losers are the users whose running clients may be cut off.
	Losers []string
	// Plan identifies what the forecast says; see package confirm.
	Plan string

	// credentials are those whose uses [Forecast.WithUses] adds, and fate says what becomes of them.
	credentials []issued
	fate        Fate
}

// WithUses adds the running clients of the tokens and access keys in f. That waits for all members, and its cautions stop
// no request. So call it after the change, unless the plan is needed before: a member that hangs must not delay a revocation.
func (f Forecast) WithUses(ctx context.Context, clients Clients) Forecast {
	if len(f.credentials) == 0 {
		return f
	}
	cautions, notes := describeUses(ctx, f.credentials, clients)
	f.Plan = confirm.PlanOf(f.Plan, acceptances(cautions))
	if f.fate == FateDelete {
		f.Cautions, f.Notes = cautions, slices.Concat(f.Notes, notes)
	}
	return f
}

// seal sets the plan. The texts have only the first names of a list, so facts must have the others.
func (f Forecast) seal(facts ...any) Forecast {
	f.Plan = confirm.PlanOf(acceptances(f.Objections), f.Warnings, f.Losers, facts)
	return f
}

// acceptances returns the objections as facts of a plan. It leaves out unknown clients, which come and go without anybody's doing.
func acceptances(found []confirm.Objection) (list []string) {
	for _, o := range found {
		if o.Kind != confirm.UnknownClients {
			list = append(list, o.Acceptance())
		}
	}
	return list
}

// Check refuses a change whose forecast no longer has the plan ifPlan, or has objections that are not accepted. The log has
// no conditions for accounts, so a change that is made at the same moment can escape it.
func (f Forecast) Check(ifPlan string, accepted confirm.Accepted) error {
	return cmp.Or(confirm.CheckPlan(ifPlan, f.Plan), confirm.Check(f.Objections, accepted))
}

// Despite returns the cause of a change that is made although nobody could accept its objections, as on Nacos's routes.
func Despite(cause command.Cause, found []confirm.Objection) command.Cause {
	if len(found) == 0 {
		return cause
	}
	var names []string
	for _, o := range found {
		names = append(names, string(o.Kind)+" "+o.Subject)
	}
	return cause.Because(phrase.New("despite-objections", "despite these objections: %{names}s", "未经确认的异议：{names}", ListNames(names)))
}

// Clients knows the running clients of all members.
type Clients interface {
	// Uses returns the uses of tokens and access keys, by their UseKey.
	Uses(ctx context.Context, keys []string) (Uses, error)
	// Anonymous returns the clients without a login.
	Anonymous(ctx context.Context) (opsv1.Anonymous, error)
}

// Foresee returns the forecast for [RemoveUser], [LeaveRole], [AddRole], [DropRole], [DropPermission], [DropAccessKey] or
// [DropToken]. fate is for a user who leaves. The forecast is complete after [Forecast.WithUses].
func (a *Accounts) Foresee(ctx context.Context, c Command, fate Fate, clients Clients) (f Forecast, err error) {
	if err := fate.check(); err != nil {
		return f, err
	}
	if err := a.CatchUp(ctx); err != nil {
		return f, err
	}
	doc := a.document()
	switch c := c.(type) {
	case *RemoveUser:
		name, err := a.dismissible(Dismissal{User: c.Name})
		if err != nil {
			return f, err
		}
		return a.foreseeIssued(a.foreseeDeletion(doc, name), name, fate), nil
	case *LeaveRole:
		if c.Role != AdminRole {
			name, err := UserName(c.User)
			return a.foreseeLeaving(doc, c.Role, name), err
		}
		name, err := a.dismissible(Dismissal{User: c.User, KeepsAccount: true})
		if err != nil {
			return f, err
		}
		return a.foreseeIssued(a.foreseeLeaving(doc, c.Role, name), name, fate), nil
	case *AddRole:
		return a.foreseeRole(doc, c), nil
	case *DropRole:
		return a.foreseeNarrowing(ctx, doc, Permission{Role: c.Role}, clients)
	case *DropPermission:
		return a.foreseeNarrowing(ctx, doc, c.Permission, clients)
	}
	f.credentials = slices.DeleteFunc(doc.validIssued(a.now()), func(i issued) bool { return !reflect.DeepEqual(i.drop, c) })
	f.fate = FateDelete
	return f.seal(), nil
}

// foreseeNarrowing returns the forecast for the deletion of a permission, or of its role if p has no resource.
func (a *Accounts) foreseeNarrowing(ctx context.Context, doc *document, p Permission, clients Clients) (f Forecast, err error) {
	f.Losers = slices.DeleteFunc(doc.usersOf(p.Role), func(name string) bool { return name == AnonymousUser })
	var lost []Grant
	if p.Resource == "" {
		lost = doc.grantsOf(p.Role)
	}
	if len(lost) > 0 {
		f.Warnings = append(f.Warnings, phrase.New("role-permissions-go", "these permissions will be deleted with the role: %{names}s",
			"以下权限将随角色一起删除：{names}", listGrants(lost)))
	}
	if len(f.Losers) > 0 {
		f.Notes = append(f.Notes, phrase.New("permission-holders", "these users have the role %{role}s: %{names}s",
			"以下用户拥有角色 {role}：{names}", p.Role, ListNames(f.Losers)))
	}
	if p.Role == AnonymousRole && !a.isReadOnly(&DropPermission{p}) { // otherwise the deletion has the better refusal
		list, err := clients.Anonymous(ctx)
		if err != nil {
			return f, err
		}
		f.Objections = objectToClosing(a.planNarrowing(p, &list))
	}
	return f.seal(lost), nil
}

// describeUses returns the cautions and the notes for the deletion of credentials.
func describeUses(ctx context.Context, dropped []issued, clients Clients) (cautions []confirm.Objection, notes []phrase.Phrase) {
	var keys []string
	for _, c := range dropped {
		keys = append(keys, c.useKey)
	}
	uses, err := clients.Uses(ctx, keys)
	if err != nil {
		why := phrase.New("uses-unknown", "it is unknown whether clients will lose their access: %{error}s", "无法确定是否有客户端会失去访问权限：{error}", err.Error())
		return []confirm.Objection{{Kind: confirm.UnknownClients, Subject: "uncounted", Why: why}}, nil
	}
	for _, c := range dropped {
		use := uses.ByKey[c.useKey]
		doubts := objectToDoubts(use.Notices)
		if c.created >= uses.KnownSince { // the members have seen all its uses, but cannot tell once it is deleted
			doubts = slices.DeleteFunc(doubts, func(o confirm.Objection) bool { return o.Subject == recentStart })
		}
		switch {
		case use.State == opsv1.KeyInUse:
			cautions = append(cautions, confirm.Objection{Kind: confirm.CredentialInUse, Subject: c.id, Why: phrase.New("credential-in-use",
				"%{name}s is in use by these clients (%{n}d), which will be refused until they restart with other credentials: %{names}s",
				"以下 {n} 个客户端正在使用 {name}，删除后它们会被拒绝，直到换用其他凭据并重启：{names}", c.id, use.Total, ListNames(nameClients(use.Clients)))})
		case len(doubts) > 0:
			cautions = append(cautions, doubts...)
		case use.Last != 0:
			notes = append(notes, phrase.New("credential-last-used", "%{name}s was last used at %{moment}s", "{name} 最近一次使用是在 {moment}。",
				c.id, time.UnixMilli(use.Last).UTC().Format(time.RFC3339)))
		}
		for _, n := range use.Notices {
			if !n.Warning {
				notes = appendMissing(notes, []phrase.Phrase{phraseOf(n)})
			}
		}
	}
	return appendMissing(nil, cautions), notes
}

func nameClients(clients []opsv1.KeyClient) (names []string) {
	for _, c := range clients {
		names = append(names, strings.TrimSpace(fmt.Sprintf("%.40s %s", c.Application, c.Address)))
	}
	return names
}

// recentStart is the subject of the doubt whether all clients have called since a member started.
const recentStart = "recent-start"

// objectToDoubts returns an objection for each warning that some clients are unknown.
func objectToDoubts(notices []opsv1.Notice) (found []confirm.Objection) {
	for _, n := range notices {
		if !n.Warning {
			continue
		}
		code := cmp.Or(n.Code, &opsv1.Phrase{})
		subject := "uncounted"
		switch {
		case code.Values["member"] != "":
			subject = "member:" + code.Values["member"]
		case code.Values["site"] != "":
			subject = "site:" + code.Values["site"]
		case code.Code == "key-uses-young":
			subject = recentStart
		}
		found = append(found, confirm.Objection{Kind: confirm.UnknownClients, Subject: subject, Why: phraseOf(n)})
	}
	return found
}

func phraseOf(n opsv1.Notice) phrase.Phrase {
	if n.Code == nil {
		return phrase.Plain(n.Text)
	}
	code, _ := json.Marshal(n.Code) // it has only strings
	return phrase.Phrase{Text: n.Text, Code: phrase.Code(code)}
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
	return f.seal(keys, subjects)
}

func (a *Accounts) foreseeLeaving(doc *document, role, user string) (f Forecast) {
	lost := doc.grantsOf(role)
	if role == AdminRole {
		f.Losers = []string{user}
		f.Warnings = append(f.Warnings, phrase.New("administration-goes",
			"%{user}s will no longer be an administrator, and keeps only the permissions of other roles",
			"{user} 将不再是管理员，只保留其他角色的权限。", user))
		return f.seal()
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

// foreseeIssued adds the credentials that a leaving user may know to f. The plan is the same for each fate.
func (a *Accounts) foreseeIssued(f Forecast, user string, fate Fate) Forecast {
	known, unknown := a.issuedBy(a.document(), user, a.now())
	if len(unknown) > 0 {
		f.Warnings = append(f.Warnings, unknownStay(user, unknown))
	}
	found := objectToIssued(user, known)
	f = f.seal(f.Plan, acceptances(found))
	f.credentials, f.fate = known, fate
	switch fate {
	case FateKeep:
	case FateDelete:
		for part := range slices.Chunk(known, maxListed) {
			f.Warnings = append(f.Warnings, phrase.New("created-go", "these tokens and access keys will be deleted, and cannot be created again: %{names}s",
				"以下令牌和访问密钥将被删除，且无法重新创建：{names}", listIssued(part)))
		}
	default:
		f.Objections = found
	}
	return f
}

func (a *Accounts) foreseeRole(doc *document, c *AddRole) (f Forecast) {
	grants := doc.grantsOf(c.Role)
	if a.isDormant(doc, c.Role) && !a.isReadOnly(c) {
		for _, g := range grants {
			f.Objections = append(f.Objections, confirm.Objection{
				Kind: confirm.LeftOverPermission, Subject: holding{Grant: g, role: c.Role}.subject(),
				Why: phrase.New("role-inherits", "the role %{role}s has no users, but has kept the permission %{action}s %{resource}s of its former ones",
					"角色 {role} 没有用户，但还保留着以前用户的权限 {action} {resource}。", c.Role, g.Action, g.Resource),
			})
		}
	}
	return f.seal(grants)
}

// ForeseeNamespace returns the forecast for the creation or the deletion of a namespace. The member must have caught up.
func (a *Accounts) ForeseeNamespace(namespace string, isDeletion bool) (f Forecast) {
	doc := a.document()
	isLeftOver := setOf(doc.converted().LeftOvers)
	for _, h := range a.holdingsIn(doc, namespace) {
		text := h.describe(doc)
		switch {
		case isDeletion:
			f.Notes = append(f.Notes, phrase.New("permission-stays", "this permission will stay: %{permission}s", "以下权限会保留：{permission}", text))
		case isLeftOver[h.LeftOver]:
			f.Objections = append(f.Objections, confirm.Objection{Kind: confirm.LeftOverPermission, Subject: h.subject(), Why: phrase.New("namespace-inherits",
				"this permission for a deleted namespace with the same ID would apply again: %{permission}s", "已删除的同 ID 命名空间的权限会重新生效：{permission}", text)})
		default:
			f.Warnings = append(f.Warnings, phrase.New("permission-names-namespace", "this permission already names the namespace: %{permission}s",
				"以下权限已经指向该命名空间：{permission}", text))
		}
	}
	return f.seal(f.Notes)
}
