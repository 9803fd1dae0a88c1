package auth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// With [Config.Anonymous], a built-in user makes the SDK calls that have no credentials of this server. That user has
// an ordinary role, so permissions, backups, sites, the history and the audit trail need no second mechanism.

const (
	// AnonymousUser has a space, which [UserName] refuses in every release. So nobody can log in as this user, give it
	// a key or another role, or delete it. Its presence records that the first permissions were given.
	AnonymousUser = opsv1.AnonymousUser
	// AnonymousRole is the only role of AnonymousUser.
	AnonymousRole = opsv1.AnonymousRole
)

// firstAnonymousGrants let applications register, look up and read, and let Dubbo publish its mappings and definitions.
func firstAnonymousGrants() []Grant {
	return []Grant{
		{"*:*:naming/*", "rw"},
		{"*:*:config/*", "r"},
		{"*:mapping:config/*", "w"},
		{"*:mapping-*:config/*", "w"}, // Dubbo 2.7 has a group for each interface
		{"*:*:config/*:provider:*", "w"},
		{"*:*:config/*:consumer:*", "w"},
	}
}

// EnsureAnonymous creates the anonymous user with its first permissions, and logs what is open. It does that once in the
// life of the data, because a later start that added permissions would reopen a closed server. isMember is true in a cluster,
// where another member may be creating the user at this moment.
func (a *Accounts) EnsureAnonymous(ctx context.Context, log *slog.Logger, isMember bool) error {
	a.mu.RLock()
	isCreated, isTaken := a.users[AnonymousUser] != nil, a.hasRole(AnonymousRole)
	isCopied := a.checkLocal(&DefineRole{}, a.following) != nil || a.checkLocal(&DefineRole{}, a.expected) != nil
	a.mu.RUnlock()
	switch {
	case isCreated, isCopied:
	case isTaken:
		return fmt.Errorf("auth: anonymous would give the permissions of the existing role %s to everybody. Start with --auth=on, "+
			"give that role's users another role, and delete it with `rollcall anonymous close --all`", AnonymousRole)
	default:
		err := a.createAnonymous(ctx, command.Cause{Kind: command.CauseStart, Op: command.OpFirstStart}, firstAnonymousGrants())
		if err != nil && !errors.Is(err, &Error{Reason: Exists}) { // Exists: another member is first
			return fmt.Errorf("give the role %s its first permissions: %w", AnonymousRole, err)
		}
	}
	if isMember {
		a.awaitAnonymousRole(ctx)
	}
	switch grants := a.AnonymousGrants(); {
	case len(grants) > 0:
		log.Warn("everybody who can reach this server can make the calls of SDKs without a login; see `rollcall anonymous`",
			"role", AnonymousRole, "permissions", listGrants(grants))
	case isCopied:
		log.Info("all clients must log in until this site copies permissions of the role from the primary site", "role", AnonymousRole)
	default:
		log.Info("all clients must log in, because the role has no permissions; to give it some, run "+
			"`rollcall permissions add ROLE_ANONYMOUS rw 'NAMESPACE:*:naming/*'`", "role", AnonymousRole)
	}
	return nil
}

// createAnonymous creates the anonymous user. The user comes first, so that only one member gives permissions. It gets
// its role last, so that a crash in between leaves nothing open.
func (a *Accounts) createAnonymous(ctx context.Context, cause command.Cause, grants []Grant) error {
	err := a.commit(ctx, cause, &CreateUser{Name: AnonymousUser, Hash: decoy, Generation: a.firstGeneration()})
	if err != nil || len(grants) == 0 {
		return err
	}
	for _, g := range grants {
		if err := a.commit(ctx, cause, &DefineRole{anonymousPermission(g)}); err != nil {
			return err
		}
	}
	return a.propose(ctx, cause, &AddRole{Role: AnonymousRole, User: AnonymousUser})
}

func anonymousPermission(g Grant) Permission {
	return Permission{Role: AnonymousRole, Resource: g.Resource, Action: g.Action}
}

// awaitAnonymousRole gives the member that has just created the anonymous user a moment to finish, so that this
// member refuses nobody in between.
func (a *Accounts) awaitAnonymousRole(ctx context.Context) {
	const patience, pause = 10 * time.Second, 20 * time.Millisecond
	user, _ := a.user(AnonymousUser)
	if age := a.now().Sub(time.UnixMilli(int64(user.Generation))); age.Abs() > patience {
		return
	}
	for range patience / pause {
		if len(a.rolesOf(AnonymousUser)) > 0 || !sleep.For(ctx, pause) {
			return
		}
	}
}

// restoreAnonymousRole gives the anonymous user its role again, before that role gets the permission p.
func (a *Accounts) restoreAnonymousRole(ctx context.Context, cause command.Cause, p Permission) error {
	if p.Role != AnonymousRole || !a.HasUser(AnonymousUser) || len(a.rolesOf(AnonymousUser)) > 0 {
		return nil
	}
	if _, err := compile(p.Resource, p.Action); err != nil {
		return err
	}
	// An interrupted first start may have left permissions, which must not open together with p.
	if err := a.commit(ctx, cause, &DropRole{Role: AnonymousRole}); err != nil && !errors.Is(err, &Error{Reason: NotFound}) {
		return err
	}
	return a.commit(ctx, cause, &AddRole{Role: AnonymousRole, User: AnonymousUser})
}

// AnonymousGrants returns what a server with [Config.Anonymous] lets clients do without a login, sorted.
func (d *Directory) AnonymousGrants() []Grant {
	return sortedGrants(d.rightsOf(AnonymousUser).Grants())
}

// IsOpen reports whether [Directory.AnonymousGrants] allow anything in a namespace.
func (d *Directory) IsOpen(namespace string) bool {
	return d.rightsOf(AnonymousUser).InNamespace(namespace)
}

func sortedGrants(grants []Grant) []Grant {
	slices.SortFunc(grants, func(a, b Grant) int { return comparePermissions(anonymousPermission(a), anonymousPermission(b)) })
	return slices.Compact(grants)
}

// listGrants names the first of some permissions.
func listGrants(grants []Grant) string {
	texts := make([]string, len(grants))
	for i, g := range grants {
		texts[i] = g.Action + " " + g.Resource
	}
	return ListNames(texts)
}

// anonymousGrants is like [Directory.AnonymousGrants]. isCreated reports whether doc has the anonymous user.
func (doc *document) anonymousGrants() (grants []Grant, isCreated bool) {
	isCreated = slices.ContainsFunc(doc.Users, func(u User) bool { return u.Name == AnonymousUser })
	if !slices.Contains(doc.Roles, RoleMember{Role: AnonymousRole, User: AnonymousUser}) {
		return nil, isCreated
	}
	for _, p := range doc.Permissions {
		if p.Role == AnonymousRole {
			grants = append(grants, Grant{Resource: p.Resource, Action: p.Action})
		}
	}
	return grants, isCreated
}

// keepAnonymous is the part of [Accounts.carryOver] for clients without a login. It says what the restore has opened
// or closed. If the backup is older than the anonymous user, the user stays as it was. Otherwise the restore would cut off
// running applications, and the next start would give the first permissions to a server that was closed.
func (a *Accounts) keepAnonymous(ctx context.Context, cause command.Cause, before, restored *document) (notes []string, err error) {
	had, wasCreated := before.anonymousGrants()
	has, isCreated := restored.anonymousGrants()
	if wasCreated && !isCreated {
		if slices.ContainsFunc(restored.Permissions, func(p Permission) bool { return p.Role == AnonymousRole }) {
			had = nil // the backup's role of that name was not meant for everybody
		}
		if err := a.createAnonymous(ctx, cause, had); err != nil {
			return nil, err
		}
		has = had
		had, _ = before.anonymousGrants()
	}
	if opened := withoutGrants(has, had); len(opened) > 0 {
		notes = append(notes, "with auth: anonymous, clients without a login now have these further permissions: "+listGrants(opened)+"; see `rollcall anonymous`")
	}
	if closed := withoutGrants(had, has); len(closed) > 0 {
		notes = append(notes, "clients without a login have lost these permissions: "+listGrants(closed)+"; see `rollcall anonymous`")
	}
	return notes, nil
}

func withoutGrants(grants, others []Grant) []Grant {
	return slices.DeleteFunc(slices.Clone(grants), func(g Grant) bool { return slices.Contains(others, g) })
}

// AllowsAnonymous returns [Config.Anonymous].
func (a *Authorizer) AllowsAnonymous() bool { return a.guard.cfg.Anonymous }

// AdmitsAnonymous reports whether clients may do anything without a login.
func (g *Guard) AdmitsAnonymous() bool {
	if !g.cfg.Anonymous {
		return false
	}
	rights := g.dir.rightsOf(AnonymousUser)
	return rights != nil && len(rights.grants) > 0
}

// DescribePromotion says what the promotion of this site means for clients without a login.
func (g *Guard) DescribePromotion() []string {
	switch grants := g.dir.AnonymousGrants(); {
	case len(grants) > 0 && g.cfg.Anonymous:
		return []string{"clients without a login have these permissions at this site: " + listGrants(grants)}
	case len(grants) > 0:
		return []string{"the role " + AnonymousRole + " has permissions, but this server lacks auth: anonymous, so it ignores them"}
	case g.cfg.Anonymous && !g.dir.HasUser(AnonymousUser):
		return []string{"this server has auth: anonymous, so its next start after the promotion lets clients without a login use all namespaces. " +
			"To prevent that, set auth: on"}
	}
	return nil
}

// unsecuredToken begins the tokens that prove nothing. It is the encoded header {"alg":"none"}.
const unsecuredToken = "eyJhbGciOiJub25lIn0."

// IgnoresToken reports whether a front-end must treat a token as absent, and read the other credentials. SDKs get
// such a token for a wrong password, and it must not hide their access key.
func (a *Authorizer) IgnoresToken(token string) bool {
	return a.guard.cfg.Anonymous && strings.HasPrefix(token, unsecuredToken)
}

// IsForeign reports whether err refuses a password, or credentials that this server has not issued. Fleets bring such
// leftovers, and a sender could omit them anyway. The server's own expired and revoked credentials are not foreign,
// so that SDKs log in again and the audit trail shows a thief.
func IsForeign(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && (e.isLogin || e.IsFinal() && e.Reason != Forbidden && e.user == "")
}

// foreignTime is how long a token is remembered as foreign. It is short, because this member may not have the token's key yet.
const foreignTime = time.Second

// identifyCall is [Guard.Identify], with the anonymous user for SDK calls.
func (a *Authorizer) identifyCall(c Credentials) (Identity, error) {
	g := a.guard
	if !g.AdmitsAnonymous() {
		return g.Identify(c)
	}
	if !c.IsSDKCall || c.IsBrowser {
		id, err := g.Identify(c)
		return id, explainClosed(err, c)
	}
	anonymous := Identity{Name: AnonymousUser, method: byNothing}
	if c.Token == "" && c.Signature == nil && c.User == "" && c.Certificate == nil {
		return anonymous, nil
	}
	if at, ok := g.foreignTokens.get(c.Token); ok && g.now().Sub(at).Abs() < foreignTime {
		return anonymous, nil
	}
	id, err := g.identify(c)
	if !IsForeign(err) {
		g.count(err)
		return id, err
	}
	if refusal, _ := errors.AsType[*Error](err); refusal.isLogin {
		a.Record(passwordCause("", c), refusal)
	} else if c.Token != "" && len(c.Token) <= maxToken {
		g.foreignTokens.put(strings.Clone(c.Token), g.now())
	}
	return anonymous, nil
}

// explainClosed adds to the refusal of a request why it may not be anonymous, although other requests may.
func explainClosed(err error, c Credentials) error {
	refusal, ok := errors.AsType[*Error](err)
	if !ok || !IsForeign(err) || !refusal.IsFinal() {
		return err
	}
	explained := *refusal
	explained.Advice = "this request needs a login, because only the calls of SDKs are open to anonymous clients"
	if c.IsSDKCall {
		why := phrase.New("browser-needs-login", "this request needs a login, because it comes from a browser or has the headers of one",
			"该请求需要登录，因为它来自浏览器，或带有浏览器的请求头。")
		explained.Advice = why.Text
		if refusal.Reason == NoCredentials { // admitted clients have none either, so that would explain nothing in the audit trail
			explained.Text, explained.TextCode = why.Text, why.Code
		}
	}
	return &explained
}

// loginNeeded returns the refusal for a permission that the anonymous user lacks.
func loginNeeded(r Resource, action Action) *Error {
	refusal := Refusal(Forbidden, phrase.New("login-needed", "this request needs a login", "该请求需要登录。"))
	if r.Kind != KindAdmin {
		refusal = Refusal(Forbidden, phrase.New("login-or-permission-needed",
			"this request needs a login, because ROLE_ANONYMOUS has no permission %{action}q on %{resource}s",
			"该请求需要登录，因为 ROLE_ANONYMOUS 没有 {resource} 的 {action} 权限。", action, r))
	}
	refusal.Advice = refusal.Text
	return refusal
}

// IsAnonymous reports whether the caller is [AnonymousUser].
func (c Caller) IsAnonymous() bool { return c.id.method == byNothing }

// IsStrangerIn reports whether the caller is anonymous and has no permission in a namespace. It must not learn
// which configurations exist there.
func (c Caller) IsStrangerIn(namespace string) bool {
	return c.IsAnonymous() && !c.Rights().InNamespace(namespace)
}
