package auth

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// An external user is one whose account an identity provider keeps. The first login adds it to the
// directory without a password, and each login updates its roles. So its sessions, permissions
// and revocations work like those of a local user, on every member and without the provider.

// The sources of external users.
const (
	SourceLDAP = "ldap"
	SourceOIDC = "oidc"
)

// Person is an account that an identity provider has verified.
type Person struct {
	Source string
	// Subject identifies the account at the provider. Names need not be unique there, and can be reused.
	Subject string
	Name    string
	Aliases []string // other names with which the account can log in
	Groups  []string // only for messages
	Roles   []string // see [RoleMap.Roles]
	// NoGroups explains why Groups is empty, if the provider's answer shows a likely cause.
	NoGroups string
}

// RoleMap assigns roles to the groups of a provider. Its entries have the form GROUP=ROLE; a group
// may contain = itself.
type RoleMap []string

func splitMapping(entry string) (group, role string) {
	at := strings.LastIndexByte(entry, '=')
	return strings.TrimSpace(entry[:max(at, 0)]), strings.TrimSpace(entry[at+1:])
}

// Validate returns an error if the map is empty or has a malformed entry.
func (m RoleMap) Validate() error {
	if len(m) == 0 {
		return errors.New("no group is mapped to a role, so nobody could log in; add entries such as developers=dev")
	}
	for _, entry := range m {
		group, role := splitMapping(entry)
		if group == "" || role == "" {
			return fmt.Errorf("%q is not of the form GROUP=ROLE", entry)
		}
		if last := group[strings.LastIndexByte(group, ',')+1:]; strings.Contains(group, "=") && !strings.Contains(last, "=") {
			return fmt.Errorf("%q has several entries; separate them by semicolons", entry)
		}
		if err := checkText("role", role, maxRole); err != nil {
			return err
		}
	}
	return nil
}

// Roles returns the sorted roles of the groups for which member returns true.
func (m RoleMap) Roles(member func(group string) bool) (roles []string) {
	for _, entry := range m {
		if group, role := splitMapping(entry); member(group) {
			roles = append(roles, role)
		}
	}
	slices.Sort(roles)
	return slices.Compact(roles)
}

// Providers describes the identity providers of a server.
type Providers struct {
	// Passwords verifies the passwords of users who are not local. It may be nil.
	Passwords PasswordVerifier
	// CacheTime is how long a password that Passwords has accepted is not verified again.
	CacheTime time.Duration
	// Roles has the entries of all providers.
	Roles RoleMap
}

// New returns the guard and the accounts of a server. The guard lets the users of the providers log
// in, and stores them through the accounts.
func New(cfg Config, dir *Directory, log Log, p Providers, now func() time.Time) (*Guard, *Accounts) {
	g := NewGuard(cfg, dir, now)
	g.accounts = NewAccounts(dir, log, now)
	g.accounts.minPasswordLength = cfg.MinPasswordLength
	g.accounts.mapped = p.Roles.Roles(func(string) bool { return true })
	if p.Passwords != nil {
		g.remote = newRemotePasswords(p.Passwords, p.CacheTime)
	}
	return g, g.accounts
}

// UnusedRoles returns the roles that groups of providers have, but that allow nothing.
func (a *Accounts) UnusedRoles() []string {
	a.mu.RLock()
	defer a.mu.RUnlock()
	return slices.DeleteFunc(slices.Clone(a.mapped), func(role string) bool { return role == AdminRole || len(a.permissions[role]) > 0 })
}

// SyncUser adds an external user or replaces its roles. Without roles, it ends the user's sessions.
type SyncUser struct {
	Name    string   `json:"name"`
	Source  string   `json:"source"`
	Subject string   `json:"subject,omitempty"`
	Roles   []string `json:"roles,omitempty"`
	// Generation is the first one of a new user; see [User].
	Generation uint64 `json:"generation"`
}

func (c *SyncUser) apply(d *Directory) error {
	user := User{Name: c.Name, Source: c.Source, Subject: c.Subject, Generation: c.Generation}
	if old := d.users[c.Name]; old != nil {
		if !old.sameAccount(user) {
			return nameTaken(c.Name, *old)
		}
		user = *old
	}
	if len(c.Roles) == 0 {
		user.Generation++
	}
	d.users[c.Name] = &user
	for role := range d.roles {
		d.leaveRole(role, c.Name)
	}
	for _, role := range c.Roles {
		d.addRole(role, c.Name)
	}
	d.recompute(c.Name)
	return nil
}

// DefineRole is like [AddPermission], but the role need not exist: the roles of external users
// need their permissions before the first login.
type DefineRole AddPermission

func (c *DefineRole) apply(d *Directory) error { return d.addPermission(c.Permission) }

// sameAccount reports whether two users of one name are both local, or the same account of a provider.
func (u User) sameAccount(other User) bool {
	return u.Source == other.Source && u.Subject == other.Subject
}

func nameTaken(name string, owner User) *Error {
	kind := "a local user"
	if owner.Source != "" {
		kind = "another account, from " + owner.Source
	}
	return Refusal(Forbidden, phrase.New("name-taken", "the name %{name}q belongs to %s; an administrator can free the name by deleting the user %q",
		"用户名 {name} 已属于其他账号，请联系管理员。", name, kind, owner.Name))
}

// localUser returns an error unless a user exists and is local. what is the thing that external
// users cannot get. The caller holds mu.
func (d *Directory) localUser(name, what string) error {
	switch u := d.users[name]; {
	case u == nil:
		return notFound("user", name)
	case u.Source != "":
		return FieldRefusal(Invalid, "username", phrase.New("user-not-local", "user %{user}q logs in through %{source}s; only local users can have %s here",
			"{user} 是企业账号（{source}），只有本地用户才能进行此操作。", name, u.Source, what))
	}
	return nil
}

// Source returns the source of an external user, and "" for other names.
func (d *Directory) Source(user string) string {
	u, _ := d.user(user)
	return u.Source
}

// HasUser reports whether a user exists.
func (d *Directory) HasUser(name string) bool {
	_, ok := d.user(name)
	return ok
}

// rolesOf returns the sorted roles of a user.
func (d *Directory) rolesOf(user string) []string {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.roles)), func(role string) bool { return !d.roles[role][user] })
}

// namesake returns the user with a name, or else one whose name differs only in case: the history
// must not show an external "Admin" beside the local "admin".
func (d *Directory) namesake(name string) (User, bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if u := d.users[name]; u != nil {
		return *u, true
	}
	for _, u := range d.users {
		if strings.EqualFold(u.Name, name) {
			return *u, true
		}
	}
	return User{}, false
}

// userFor returns the user that stands for a person. stored is false if it is still to be added.
func (d *Directory) userFor(p Person) (user User, stored bool, err error) {
	name, err := UserName(p.Name)
	if err != nil {
		return User{}, false, refuse(Forbidden, "the name from %s cannot be used: %v", p.Source, err)
	}
	user = User{Name: name, Source: p.Source, Subject: p.Subject}
	old, stored := d.namesake(name)
	switch {
	case !stored:
		return user, false, nil
	case !old.sameAccount(user):
		return User{}, false, nameTaken(name, old)
	}
	return old, true, nil
}

// CheckPerson returns why a person would be refused, or nil. It changes nothing.
func (d *Directory) CheckPerson(p Person) error {
	if _, _, err := d.userFor(p); err != nil {
		return err
	}
	switch {
	case len(p.Roles) > 0:
		return nil
	case p.NoGroups != "":
		return Refusal(Forbidden, phrase.New("user-without-role", "user %{user}q is in no group: %s",
			"{user} 所在的组都没有角色，请联系管理员。", p.Name, p.NoGroups))
	case len(p.Groups) == 0:
		return Refusal(Forbidden, phrase.New("user-without-role", "user %{user}q is in no group; to log in, a user needs one of the groups in the setting %s.roles",
			"{user} 所在的组都没有角色，请联系管理员。", p.Name, p.Source))
	}
	return Refusal(Forbidden, phrase.New("user-without-role", "user %{user}q is in no group that the setting %s.roles lists; the user's groups are %q",
		"{user} 所在的组都没有角色，请联系管理员。", p.Name, p.Source, p.Groups))
}

// Admission is the result of [Guard.Admit].
type Admission struct {
	User       string `json:"user"`
	Generation uint64 `json:"generation"`
}

// syncTimeout limits the wait for the log during a login.
const syncTimeout = 10 * time.Second

// Admit stores a person as an external user with its current roles. It writes to the log only if
// something has changed, so that known users can log in while the cluster has no leader. A known user
// who has lost all roles is refused, and its sessions end. The error is an [Error].
func (g *Guard) Admit(ctx context.Context, cause command.Cause, p Person) (Admission, error) {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	// This comes first, so that it also happens if the new name cannot be used.
	renamed, err := g.syncKnownNames(ctx, cause, p)
	if err != nil {
		return Admission{}, err
	}
	user, stored, err := g.dir.userFor(p)
	if err != nil {
		return Admission{}, err
	}
	// A renamed account stays in the list of users, even without roles.
	if renamed && !stored || !slices.Equal(g.dir.rolesOf(user.Name), p.Roles) {
		if err := g.storeRoles(ctx, cause, p, user.Name); err != nil {
			return Admission{}, err
		}
		user, _ = g.dir.user(user.Name)
	}
	return Admission{user.Name, user.Generation}, g.dir.CheckPerson(p)
}

// storeRoles adds or updates the user with one of a person's names.
func (g *Guard) storeRoles(ctx context.Context, cause command.Cause, p Person, name string) error {
	c := &SyncUser{Name: name, Source: p.Source, Subject: p.Subject, Roles: p.Roles, Generation: g.accounts.firstGeneration()}
	return g.storeExternal(ctx, cause, name, c)
}

// storeExternal makes a change that the login of a person causes. The error is an [Error].
func (g *Guard) storeExternal(ctx context.Context, cause command.Cause, name string, c Command) error {
	cause.Actor = name
	err := g.accounts.revoking(ctx, cause, c)
	if err == nil {
		return nil
	}
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal
	}
	return refuse(Unavailable, "the roles of user %q cannot be stored now: %v", name, err)
}

// admitted returns the user of an admission, unless its sessions have been ended since.
func (g *Guard) admitted(a Admission) (User, bool) {
	user, ok := g.dir.user(a.User)
	return user, ok && user.Source != "" && user.Generation == a.Generation
}

// StartSession issues a session token for an external user. [Guard.LogOut] can end the session.
func (g *Guard) StartSession(a Admission) (Login, error) {
	user, ok := g.admitted(a)
	if !ok {
		return Login{}, refuse(BadToken, "the sessions of user %q were revoked during the login: log in again", a.User)
	}
	return g.loginAs(user, NewSecret())
}
