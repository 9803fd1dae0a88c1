package auth

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Log stores commands durably and applies them in order.
type Log interface {
	// Propose returns Value and Err of the [command.Result] when the command is stored and
	// applied, or why it cannot be stored. If ctx ends first, the command may still take effect.
	Propose(ctx context.Context, data []byte) (any, error)
	// Sync waits until this member has applied the commands that any member has acknowledged.
	Sync(ctx context.Context) error
	// SyncOthers waits until the other members that answer have applied all commands.
	SyncOthers(ctx context.Context)
}

// Accounts has the operations of administrators on users, roles, permissions, keys and tokens,
// for all APIs. It computes hashes and random values, so that [Directory.Apply] is
// deterministic, and passes the changes to the durable log.
type Accounts struct {
	*Directory // to read
	log        Log
	cluster    Cluster // nil on a standalone server
	sealing    Sealing // may be nil
	now        func() time.Time
	mapped     []string // the roles of external users; see [New]

	minPasswordLength int // see [Config]

	closing sync.Mutex // serializes changes to the permissions of [AnonymousRole]
}

// NewAccounts returns the operations on a directory whose changes go through log.
func NewAccounts(dir *Directory, log Log, now func() time.Time) *Accounts {
	return &Accounts{Directory: dir, log: log, now: now}
}

// Limits in bytes.
const (
	maxRole    = 256
	maxRegion  = 256
	maxSubject = 4 << 10
	maxChange  = 256 << 10 // an encoded change that a user requests
)

// CatchUp waits until this member has all changes. Call it before the accounts decide about a change.
func (a *Accounts) CatchUp(ctx context.Context) error { return a.log.Sync(ctx) }

// propose makes a change. When it returns, the change applies to requests at all members that answer.
func (a *Accounts) propose(ctx context.Context, cause command.Cause, c Command) error {
	if err := a.commit(ctx, cause, c); err != nil {
		return err
	}
	a.log.SyncOthers(ctx)
	return nil
}

// commit makes a change on this member; the others follow.
func (a *Accounts) commit(ctx context.Context, cause command.Cause, c Command) error {
	a.changing.RLock()
	defer a.changing.RUnlock()
	return a.lockedCommit(ctx, cause, c)
}

// lockedCommit is [Accounts.commit] for a caller that has read-locked changing.
func (a *Accounts) lockedCommit(ctx context.Context, cause command.Cause, c Command) error {
	data, err := a.encode(cause, c)
	if err == nil {
		_, err = a.log.Propose(ctx, data)
	}
	return err
}

// encode returns the entry of the log for a change, or why this member must not propose it.
func (a *Accounts) encode(cause command.Cause, c Command) ([]byte, error) {
	if err := a.checkExpected(c); err != nil {
		return nil, err
	}
	data, err := EncodeChange(Change{At: command.Instant{Wall: a.now().UnixMilli()}, Cause: cause, Command: c})
	if err != nil {
		return nil, err
	}
	switch c.(type) {
	case *Revoke, *Record:
	default:
		if len(data) > maxChange {
			return nil, refuse(Invalid, "the change has %d bytes, and the limit is %d", len(data), maxChange)
		}
	}
	return data, nil
}

// Initialize creates the first administrator and a signing key if they are missing. It reports
// whether it created the administrator.
func (a *Accounts) Initialize(ctx context.Context, admin, password string) (created bool, err error) {
	return a.initialize(ctx, admin, password, phrase.Phrase{})
}

// initialize is [Accounts.Initialize] with [Admin.Place].
func (a *Accounts) initialize(ctx context.Context, admin, password string, place phrase.Phrase) (created bool, err error) {
	cause := command.Cause{Kind: command.CauseStart, Op: command.OpFirstStart}
	if _, ok := a.signingKey(""); !ok {
		if err := a.propose(ctx, cause, &AddSigningKey{NewSigningKey(a.now())}); err != nil {
			return false, err
		}
	}
	a.convert(ctx)
	name, err := UserName(admin)
	if err != nil {
		return false, err
	}
	_, taken := a.user(name)
	if a.hasAdmin() {
		return false, nil
	}
	hash, err := a.hashNewPassword(password)
	if err != nil {
		return false, err
	}
	err = a.propose(ctx, cause.Because(place), &CreateUser{Name: name, Hash: hash, Admin: true, Generation: a.firstGeneration()})
	if !taken && errors.Is(err, &Error{Reason: Exists}) {
		return false, nil // another member of a new cluster created it first
	}
	return err == nil, err
}

// ResetAdmin sets a new password for an administrator and ends the user's sessions. If the user
// or its role is missing, ResetAdmin creates it.
func (a *Accounts) ResetAdmin(ctx context.Context, admin, password string) error {
	admin, err := UserName(admin)
	if err != nil {
		return err
	}
	cause := command.Cause{Kind: command.CauseStart, Op: "reset-admin"}
	_, err = a.SetPassword(ctx, cause, admin, password)
	if errors.Is(err, &Error{Reason: NotFound}) {
		_, err = a.CreateUser(ctx, cause, admin, password)
	}
	if err != nil || a.IsAdmin(admin) {
		return err
	}
	return a.AddRole(ctx, cause, AdminRole, admin)
}

// CreateUser adds a user with a password. The warning says why the password is weak; it is empty
// if the password is good.
func (a *Accounts) CreateUser(ctx context.Context, cause command.Cause, name, password string) (warning string, err error) {
	c, err := a.newUser(name, password)
	if err != nil {
		return "", err
	}
	return WeakPassword(c.Name, password), a.propose(ctx, cause, c)
}

func (a *Accounts) newUser(name, password string) (*CreateUser, error) {
	name, err := UserName(name)
	if err != nil {
		return nil, err
	}
	if err := a.checkNameFree(name); err != nil {
		return nil, err
	}
	hash, err := a.hashNewPassword(password)
	return &CreateUser{Name: name, Hash: hash, Generation: a.firstGeneration()}, err
}

// ImportUser adds a user with the bcrypt hash of a password, as Nacos stores it.
func (a *Accounts) ImportUser(ctx context.Context, cause command.Cause, name, hash string) error {
	name, err := UserName(name)
	if err = cmp.Or(err, checkHash(hash), a.checkNameFree(name)); err != nil {
		return err
	}
	return a.propose(ctx, cause, &CreateUser{Name: name, Hash: hash, Generation: a.firstGeneration()})
}

// firstGeneration returns the generation for a new user; see [User].
func (a *Accounts) firstGeneration() uint64 { return uint64(max(1, a.now().UnixMilli())) }

// SetPassword changes a user's password and ends the user's sessions.
func (a *Accounts) SetPassword(ctx context.Context, cause command.Cause, name, password string) (warning string, err error) {
	if name, err = a.known(name); err != nil {
		return "", err
	}
	hash, err := a.hashNewPassword(password)
	if err != nil {
		return "", err
	}
	return WeakPassword(name, password), a.revoking(ctx, cause, &SetPassword{Name: name, Hash: hash})
}

// known returns the stored form of a user name, or an error if there is no such user. The
// name of an external user may differ in case.
func (a *Accounts) known(text string) (string, error) {
	name, err := UserName(text)
	if err != nil {
		return "", err
	}
	user, ok := a.namesake(name)
	if !ok || user.Name != name && user.Source == "" {
		return "", notFound("user", name)
	}
	return user.Name, nil
}

// DeleteUser removes a user, under all names of its account. It asks nothing; see [Dismissal.IsUnasked].
func (a *Accounts) DeleteUser(ctx context.Context, cause command.Cause, user string) error {
	_, err := a.Dismiss(ctx, cause, Dismissal{User: user, IsUnasked: true})
	return err
}

// RevokeTokens ends the sessions of a user, under all names of its account.
func (a *Accounts) RevokeTokens(ctx context.Context, cause command.Cause, user string) error {
	return a.forEachName(user, func(name string) error {
		return a.revoking(ctx, cause, &RevokeTokens{Name: name})
	})
}

// AddRole gives a user a role.
func (a *Accounts) AddRole(ctx context.Context, cause command.Cause, role, user string) error {
	name, err := a.known(user)
	if err != nil {
		return err
	}
	if err := checkText("role", role, maxRole); err != nil {
		return err
	}
	if strings.TrimSpace(role) == "" {
		return invalid("role", role, phrase.New("blank", "it is blank", "不能为空。"))
	}
	return a.propose(ctx, cause, &AddRole{Role: role, User: name})
}

// DropRole takes a role from a user. If user is empty, it removes the role with its permissions. It asks nothing.
func (a *Accounts) DropRole(ctx context.Context, cause command.Cause, role, user string) error {
	if user == "" {
		return a.revoking(ctx, cause, &DropRole{Role: role})
	}
	if role == AdminRole {
		_, err := a.Dismiss(ctx, cause, Dismissal{User: user, KeepsAccount: true, IsUnasked: true})
		return err
	}
	name, err := UserName(user)
	if err != nil {
		return err
	}
	return a.revoking(ctx, cause, &LeaveRole{Role: role, User: name})
}

// AddPermission adds a permission to a role.
func (a *Accounts) AddPermission(ctx context.Context, cause command.Cause, p Permission) error {
	if err := checkText("resource", p.Resource, maxPattern); err != nil {
		return err
	}
	if err := a.checkSecret(p.Role, p.Resource); err != nil {
		return err
	}
	if p.Role == AnonymousRole { // a second restoration of the role would drop this permission
		a.closing.Lock()
		defer a.closing.Unlock()
	}
	if err := a.restoreAnonymousRole(ctx, cause, p); err != nil {
		return err
	}
	if slices.Contains(a.mapped, p.Role) {
		return a.propose(ctx, cause, &DefineRole{p})
	}
	return a.propose(ctx, cause, &AddPermission{p})
}

// DropPermission removes a permission from a role.
func (a *Accounts) DropPermission(ctx context.Context, cause command.Cause, p Permission) error {
	return a.revoking(ctx, cause, &DropPermission{p})
}

// CreateAccessKey creates an access key for a user. Only this call returns its secret.
func (a *Accounts) CreateAccessKey(ctx context.Context, cause command.Cause, user, region string) (AccessKey, error) {
	name, err := a.known(user)
	if err != nil {
		return AccessKey{}, err
	}
	if err := checkText("region", region, maxRegion); err != nil {
		return AccessKey{}, err
	}
	key := AccessKey{ID: "AK" + NewSecret()[:18], Secret: NewSecret(), User: name, Region: region}
	add := &AddAccessKey{key}
	return key, a.issue(ctx, cause, key.fingerprint(), &add.Creator, add, &DropAccessKey{ID: key.ID})
}

// DeleteAccessKey removes an access key.
func (a *Accounts) DeleteAccessKey(ctx context.Context, cause command.Cause, id string) error {
	return a.revoking(ctx, cause, &DropAccessKey{ID: id})
}

// CreateToken creates a machine token. Only this call returns the token itself. With a ttl of 0
// it never expires.
func (a *Accounts) CreateToken(ctx context.Context, cause command.Cause, name string, grants []Grant, ttl time.Duration) (token string, t MachineToken, err error) {
	name, err = checkName("name", name)
	if err != nil {
		return "", MachineToken{}, err
	}
	if len(grants) == 0 {
		return "", MachineToken{}, &Error{Reason: Invalid, Field: "grants", Text: "a token needs at least one permission, such as r on public:*:*"}
	}
	for _, g := range grants {
		if err := cmp.Or(checkText("resource", g.Resource, maxPattern), a.checkSecret("", g.Resource)); err != nil {
			return "", MachineToken{}, err
		}
	}
	now := a.now()
	token = MachinePrefix + NewSecret()
	t = MachineToken{Name: name, Hash: HashToken(token), Grants: grants, Created: now.UnixMilli()}
	if ttl > 0 {
		t.Expires = now.Add(ttl).UnixMilli()
	}
	add := &AddToken{t}
	return token, t, a.issue(ctx, cause, t.fingerprint(), &add.Creator, add, &DropToken{Name: name})
}

// DeleteToken removes a machine token.
func (a *Accounts) DeleteToken(ctx context.Context, cause command.Cause, name string) error {
	return a.revoking(ctx, cause, &DropToken{Name: name})
}

// MapCertificate assigns the client certificates with a subject to a user. An empty user removes
// the assignment.
func (a *Accounts) MapCertificate(ctx context.Context, cause command.Cause, subject, user string) error {
	if user != "" {
		name, err := a.known(user)
		if err != nil {
			return err
		}
		if err := checkText("subject", subject, maxSubject); err != nil {
			return err
		}
		user = name
	}
	return a.revoking(ctx, cause, &MapCertificate{Subject: subject, User: user})
}

// RotateKey creates a new signing key. Sessions that the previous key signed stay valid; those
// of older keys end. It also rotates the key that seals values.
func (a *Accounts) RotateKey(ctx context.Context, cause command.Cause) error {
	if a.sealing != nil { // first, because the caller's session may end below
		if err := a.sealing.RotateSealingKey(ctx); err != nil {
			return err
		}
	}
	return a.revoking(ctx, cause, &AddSigningKey{NewSigningKey(a.now())})
}
