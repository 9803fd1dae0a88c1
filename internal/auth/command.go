package auth

import (
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Command is one change of a [Directory]. It contains all hashes, random values and times that
// it needs, so that applying it is deterministic.
type Command interface {
	// apply checks the command and changes the directory. If it returns an error, nothing has
	// changed. The caller holds the directory's lock.
	apply(d *Directory) error
}

// CreateUser adds a user.
type CreateUser struct {
	Name string `json:"name"`
	Hash string `json:"hash"`
	// Admin makes the new user an administrator.
	Admin bool `json:"admin,omitempty"`
	// Generation is the first one of the user; see [User]. 0 means 1.
	Generation uint64 `json:"generation,omitempty"`
}

// SetPassword replaces a user's password and ends the tokens issued before.
type SetPassword struct {
	Name string `json:"name"`
	Hash string `json:"hash"`
}

// RevokeTokens ends the session tokens of a user.
type RevokeTokens struct {
	Name string `json:"name"`
}

// RemoveUser removes a user with its access keys and certificates. Its roles keep their
// permissions.
type RemoveUser struct {
	Name string `json:"name"`
}

// DeleteUser is like [RemoveUser], but a role that loses its last user also loses its permissions.
// Only logs of earlier releases have it.
type DeleteUser RemoveUser

// AddRole gives a user a role.
type AddRole struct {
	Role string `json:"role"`
	User string `json:"user"`
}

// LeaveRole takes a role from a user. The role keeps its permissions.
type LeaveRole AddRole

// DropRole removes a role with its permissions. With a User, it is the predecessor of [LeaveRole]:
// it removes the role only if that was its last user.
type DropRole struct {
	Role string `json:"role"`
	User string `json:"user,omitempty"`
}

// AddPermission adds a permission to a role.
type AddPermission struct{ Permission }

// DropPermission removes a permission from a role.
type DropPermission struct{ Permission }

// AddAccessKey creates an access key for a user.
type AddAccessKey struct{ AccessKey }

// DropAccessKey removes an access key.
type DropAccessKey struct {
	ID string `json:"id"`
}

// AddToken creates a machine token.
type AddToken struct{ MachineToken }

// DropToken removes a machine token.
type DropToken struct {
	Name string `json:"name"`
}

// MapCertificate assigns the client certificates with a subject to a user. An empty User removes
// the assignment.
type MapCertificate struct {
	Subject string `json:"subject"`
	User    string `json:"user,omitempty"`
}

// AddSigningKey adds the key that signs new session tokens. The previous key is kept to verify
// tokens; older ones are removed.
type AddSigningKey struct{ SigningKey }

// Apply applies a command. If it returns an error, which is an [Error], nothing has changed.
func (d *Directory) Apply(c Command) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.checkWritable(c); err != nil {
		return err
	}
	return c.apply(d)
}

func (c *CreateUser) apply(d *Directory) error {
	if d.users[c.Name] != nil {
		return exists("user", c.Name)
	}
	d.users[c.Name] = &User{Name: c.Name, Hash: c.Hash, Generation: max(1, c.Generation)}
	if c.Admin {
		d.addRole(AdminRole, c.Name)
	}
	d.recompute(c.Name)
	return nil
}

func (c *SetPassword) apply(d *Directory) error {
	if err := d.localUser(c.Name, "a password"); err != nil {
		return err
	}
	d.users[c.Name] = &User{Name: c.Name, Hash: c.Hash, Generation: d.users[c.Name].Generation + 1}
	return nil
}

func (c *RevokeTokens) apply(d *Directory) error {
	u := d.users[c.Name]
	if u == nil {
		return notFound("user", c.Name)
	}
	next := *u
	next.Generation++
	d.users[c.Name] = &next
	return nil
}

func (c *DeleteUser) apply(d *Directory) error {
	var roles []string
	for role, users := range d.roles {
		if users[c.Name] {
			roles = append(roles, role)
		}
	}
	if err := (*RemoveUser)(c).apply(d); err != nil {
		return err
	}
	d.dropUnused(roles...)
	return nil
}

func (c *RemoveUser) apply(d *Directory) error {
	if d.users[c.Name] == nil {
		return notFound("user", c.Name)
	}
	if d.isLastAdmin(c.Name) {
		return lastAdmin(c.Name)
	}
	delete(d.users, c.Name)
	for role := range d.roles {
		d.leaveRole(role, c.Name)
	}
	maps.DeleteFunc(d.accessKeys, func(_ string, k AccessKey) bool { return k.User == c.Name })
	maps.DeleteFunc(d.subjects, func(_, user string) bool { return user == c.Name })
	d.recompute(c.Name)
	return nil
}

// isLastAdmin reports whether user is the only local administrator. External ones do not count,
// because they cannot log in while their provider is down.
func (d *Directory) isLastAdmin(user string) bool {
	for admin := range d.roles[AdminRole] {
		if u := d.users[admin]; admin != user && u != nil && u.Source == "" {
			return false
		}
	}
	return d.roles[AdminRole][user]
}

func lastAdmin(user string) *Error {
	return FieldRefusal(Invalid, "username", phrase.New("only-administrator", "user %{user}q is the only administrator: create another local administrator first",
		"{user} 是唯一的管理员，请先设置另一个本地管理员。", user))
}

func (c *AddRole) apply(d *Directory) error {
	if c.Role == "" {
		return invalid("role", c.Role, phrase.New("blank", "it is empty", "不能为空。"))
	}
	if err := d.localUser(c.User, "their roles changed"); err != nil {
		return err
	}
	if d.roles[c.Role][c.User] {
		return FieldRefusal(Exists, "role", phrase.New("role-given-already", "user %{user}q has role %{role}q already",
			"{user} 已有角色 {role}。", c.User, c.Role))
	}
	d.addRole(c.Role, c.User)
	d.recompute(c.User)
	return nil
}

func (c *LeaveRole) apply(d *Directory) error {
	switch {
	case !d.hasRole(c.Role):
		return roleNotFound(c.Role)
	case !d.roles[c.Role][c.User]:
		return FieldRefusal(NotFound, "username", phrase.New("role-not-given", "user %{user}q does not have role %{role}q",
			"{user} 没有角色 {role}。", c.User, c.Role))
	case c.Role == AdminRole && d.isLastAdmin(c.User):
		return lastAdmin(c.User)
	}
	if err := d.localUser(c.User, "their roles changed"); err != nil {
		return err
	}
	d.leaveRole(c.Role, c.User)
	d.recompute(c.User)
	return nil
}

func (c *DropRole) apply(d *Directory) error {
	switch {
	case c.User != "":
		if err := (&LeaveRole{c.Role, c.User}).apply(d); err != nil {
			return err
		}
	case !d.hasRole(c.Role):
		return roleNotFound(c.Role)
	case c.Role == AdminRole:
		return &Error{Reason: Invalid, Field: "role", Text: "the role " + AdminRole + " is built in and cannot be deleted; to remove the role from a user, specify that user"}
	default:
		users := slices.Collect(maps.Keys(d.roles[c.Role]))
		delete(d.roles, c.Role)
		d.recompute(users...)
	}
	d.dropUnused(c.Role)
	return nil
}

// hasRole reports whether a role has users or permissions.
func (d *Directory) hasRole(role string) bool { return len(d.roles[role])+len(d.permissions[role]) > 0 }

// leaveRole takes a role from a user who may have it.
func (d *Directory) leaveRole(role, user string) {
	delete(d.roles[role], user)
	if len(d.roles[role]) == 0 {
		delete(d.roles, role)
	}
}

// dropUnused removes the permissions of the roles that have no users.
func (d *Directory) dropUnused(roles ...string) {
	for _, role := range roles {
		if len(d.roles[role]) == 0 {
			delete(d.permissions, role)
		}
	}
}

func (c *AddPermission) apply(d *Directory) error {
	if _, err := compile(c.Resource, c.Action); err == nil && !d.hasRole(c.Role) {
		return roleNotFound(c.Role)
	}
	return d.addPermission(c.Permission)
}

func (d *Directory) addPermission(c Permission) error {
	if _, err := compile(c.Resource, c.Action); err != nil {
		return err
	}
	if slices.Contains(d.permissions[c.Role], c) {
		return FieldRefusal(Exists, "resource", phrase.New("permission-given-already", "role %{role}q has the permission %s on %q already",
			"角色 {role} 已有该权限。", c.Role, c.Action, c.Resource))
	}
	d.permissions[c.Role] = append(d.permissions[c.Role], c)
	d.recompute(slices.Collect(maps.Keys(d.roles[c.Role]))...)
	return nil
}

func (c *DropPermission) apply(d *Directory) error {
	at := slices.Index(d.permissions[c.Role], c.Permission)
	if at < 0 {
		return FieldRefusal(NotFound, "resource", phrase.New("permission-not-given", "role %{role}q has no permission %s on %q",
			"角色 {role} 没有该权限。", c.Role, c.Action, c.Resource))
	}
	d.permissions[c.Role] = slices.Delete(slices.Clone(d.permissions[c.Role]), at, at+1)
	d.recompute(slices.Collect(maps.Keys(d.roles[c.Role]))...)
	return nil
}

func (c *AddAccessKey) apply(d *Directory) error {
	if err := d.localUser(c.User, "access keys"); err != nil {
		return err
	}
	if _, taken := d.accessKeys[c.ID]; taken {
		return exists("access key", c.ID)
	}
	d.accessKeys[c.ID] = c.AccessKey
	return nil
}

func (c *DropAccessKey) apply(d *Directory) error {
	if _, there := d.accessKeys[c.ID]; !there {
		return notFound("access key", c.ID)
	}
	delete(d.accessKeys, c.ID)
	return nil
}

func (c *AddToken) apply(d *Directory) error {
	if _, taken := d.tokens[c.Name]; taken {
		return exists("token", c.Name)
	}
	m, err := newMachine(c.MachineToken)
	if err != nil {
		return err
	}
	d.addToken(m)
	return nil
}

func (c *DropToken) apply(d *Directory) error {
	t, there := d.tokens[c.Name]
	if !there {
		return notFound("token", c.Name)
	}
	delete(d.tokens, c.Name)
	delete(d.tokenHashes, string(t.Hash))
	return nil
}

func (c *MapCertificate) apply(d *Directory) error {
	if c.User == "" {
		if _, there := d.subjects[c.Subject]; !there {
			return notFound("certificate subject", c.Subject)
		}
		delete(d.subjects, c.Subject)
		return nil
	}
	if err := d.localUser(c.User, "certificates"); err != nil {
		return err
	}
	d.subjects[c.Subject] = c.User
	return nil
}

func (c *AddSigningKey) apply(d *Directory) error {
	keys := append(slices.Clone(d.signing), c.SigningKey)
	d.signing = keys[max(0, len(keys)-signingKeys):]
	return nil
}
