package auth

import (
	"slices"
	"sync"
)

// AdminRole allows everything. After the first start, at least one local user always has it. The Nacos
// APIs cannot grant it; Rollcall's own API can.
const AdminRole = "ROLE_ADMIN"

// User is a person or program that logs in.
type User struct {
	Name string `json:"name"`
	// Hash is the bcrypt hash of the password.
	Hash string `json:"hash"`
	// Generation increases with each change of the password. A session token is valid only for
	// the generation in which it was issued, so a new password ends all sessions. The first
	// generation is the time of creation in milliseconds, so that tokens of a deleted user are
	// not valid for a new user of the same name.
	Generation uint64 `json:"generation"`
	// Source and Subject identify the [Person] of an external user, which has no Hash. Source
	// is empty for a local user.
	Source  string `json:"source,omitempty"`
	Subject string `json:"subject,omitempty"`
	// SessionsEnd is when the last session of an external user ends, in Unix milliseconds. It is 0
	// if that is unknown, and for a local user.
	SessionsEnd int64 `json:"sessionsEnd,omitempty"`
}

// Permission allows the users with a role an action on a resource.
type Permission struct {
	Role string `json:"role"`
	// Resource is NAMESPACE:GROUP:naming/SERVICE as the administrator wrote it, with * for all.
	Resource string `json:"resource"`
	// Action is "r", "w" or "rw".
	Action string `json:"action"`
}

// Grant is one permission of a machine token.
type Grant struct {
	Resource string `json:"resource"`
	Action   string `json:"action"`
}

// AccessKey lets a client sign requests as a user. The secret is stored in clear text, because
// the server needs it to verify signatures.
type AccessKey struct {
	ID     string `json:"id"`
	Secret string `json:"secret"`
	User   string `json:"user"`
	// Region is set for clients that derive their key from a region ID.
	Region string `json:"region,omitempty"`
	// Creator is the user who has seen the secret. It is empty if that is unknown, and before [Convert].
	Creator string `json:"creator,omitempty"`

	created int64 // Unix milliseconds. It is not stored, so it is 0 for a key from a snapshot, a backup or another site
}

// MachineToken is a long-lived token for a program. It has its own permissions and no user.
type MachineToken struct {
	Name string `json:"name"`
	// Hash is the SHA-256 of the token. The token itself is not stored.
	Hash    []byte  `json:"hash"`
	Grants  []Grant `json:"grants"`
	Created int64   `json:"created"`           // Unix milliseconds
	Expires int64   `json:"expires,omitempty"` // Unix milliseconds; 0: never
	// Creator is as in [AccessKey].
	Creator string `json:"creator,omitempty"`
}

// SigningKey signs session tokens.
type SigningKey struct {
	ID      string `json:"id"`
	Secret  []byte `json:"secret"`
	Created int64  `json:"created"` // Unix milliseconds
}

// signingKeys is the number of signing keys that are kept. The newest one signs. The previous
// one still verifies, so that one rotation does not end sessions.
const signingKeys = 2

// Directory holds users, roles, permissions, keys and tokens. It changes only through
// [Directory.Apply] and [Directory.Restore]. Apply is deterministic, so members that apply the
// same commands have the same data.
type Directory struct {
	// changing is read-locked by [Accounts] during each change; see [StateMachine.PauseChanges]. It comes before mu.
	changing sync.RWMutex

	mu          sync.RWMutex // guards everything below
	users       map[string]*User
	roles       map[string]map[string]bool // role to the names of its users
	permissions map[string][]Permission    // role to its permissions
	accessKeys  map[string]AccessKey
	tokens      map[string]*machine // by name
	tokenHashes map[string]*machine // by the hash of the token
	subjects    map[string]string   // subject of a client certificate to a user
	signing     []SigningKey        // the newest last
	rights      map[string]*Rights
	revoked     []string // fingerprints of revoked credentials, the newest last
	records     records
	isConverted bool      // see [Convert]
	replaced    *document // the content before the last restore; see [Accounts.KeepRevoked]
	adaptations []string  // the notes of the last [StateMachine.AdaptBackup]
	restore     Restore   // see [Directory.ExpectRestore]
	origin      origin
	logouts     logouts
	following   Following
	expected    Following // see [Directory.ExpectFollowing]
}

// NewDirectory returns an empty directory.
func NewDirectory() *Directory {
	d := &Directory{}
	d.replace(document{}, nil)
	return d
}

// machine is a machine token with its rights. It is immutable.
type machine struct {
	MachineToken
	identity string // the name of callers with the token; see [Identity]
	useKey   string
	rights   *Rights
}

func newMachine(t MachineToken) (*machine, error) {
	rights, err := NewRights(t.Grants)
	return &machine{MachineToken: t, identity: machineIdentity + t.Name, useKey: t.UseKey(), rights: rights}, err
}

// addToken adds a machine token. The caller holds mu.
func (d *Directory) addToken(m *machine) {
	d.tokens[m.Name] = m
	d.tokenHashes[string(m.Hash)] = m
}

// rightsOf returns the rights of a user, or nil if there is no such user.
func (d *Directory) rightsOf(user string) *Rights {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.rights[user]
}

// currentRights returns the rights of an identity, or nil if its credential has been revoked. It
// also returns the SessionsEnd of the user.
func (d *Directory) currentRights(id Identity) (rights *Rights, sessionsEnd int64) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	var valid bool
	switch id.method {
	case byToken:
		if m := d.tokenHashes[string(id.machine.Hash)]; m != nil {
			return m.rights, 0
		}
	case byNothing:
		valid = true
	case byAccessKey:
		valid = d.accessKeys[id.credential].User == id.Name
	case byCertificate:
		valid = d.subjects[id.credential] == id.Name
	case byPassword, bySession, byNacosToken:
		user := d.users[id.Name]
		valid = user != nil && user.Generation == id.generation && !d.logouts.has(id.Name, id.credential)
		if valid {
			sessionsEnd = user.SessionsEnd
		}
	}
	if !valid {
		return nil, 0
	}
	rights = d.rights[id.Name]
	if id.method == byNacosToken && rights.admin {
		return allData, sessionsEnd // many installations of Nacos have a key that is public
	}
	return rights, sessionsEnd
}

// recompute updates the rights of users after a change. The caller holds mu.
func (d *Directory) recompute(users ...string) {
	for _, name := range users {
		if d.users[name] == nil {
			delete(d.rights, name)
			continue
		}
		r := &Rights{admin: d.roles[AdminRole][name]}
		for role, members := range d.roles {
			if !members[name] {
				continue
			}
			for _, p := range d.permissions[role] {
				// There is no error: the permission was checked when it was added.
				if c, err := compile(p.Resource, p.Action); err == nil {
					r.grants = append(r.grants, c)
				}
			}
		}
		d.rights[name] = r
	}
}

// user returns a copy of a user.
func (d *Directory) user(name string) (User, bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	u := d.users[name]
	if u == nil {
		return User{}, false
	}
	return *u, true
}

// accessKey returns the access key with an ID.
func (d *Directory) accessKey(id string) (AccessKey, bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	k, ok := d.accessKeys[id]
	return k, ok
}

// machineToken returns the machine token with a hash, or nil.
func (d *Directory) machineToken(hash []byte) *machine {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.tokenHashes[string(hash)]
}

// userOfCertificate returns the user to whom a certificate subject is assigned.
func (d *Directory) userOfCertificate(subject string) (string, bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	name, ok := d.subjects[subject]
	return name, ok
}

// signingKey returns the signing key with an ID, or the newest key if id is empty.
func (d *Directory) signingKey(id string) (SigningKey, bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, k := range slices.Backward(d.signing) {
		if id == "" || k.ID == id {
			return k, true
		}
	}
	return SigningKey{}, false
}

// IsAdmin reports whether a user has [AdminRole]. user is the stored form of the name; see
// [UserName].
func (d *Directory) IsAdmin(user string) bool {
	r := d.rightsOf(user)
	return r != nil && r.admin
}

// Empty reports whether there are no users, tokens and signing keys.
func (d *Directory) Empty() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return len(d.users) == 0 && len(d.tokens) == 0 && len(d.signing) == 0
}

// hasAdmin reports whether there is an administrator.
func (d *Directory) hasAdmin() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return len(d.roles[AdminRole]) > 0
}

func (d *Directory) addRole(role, user string) {
	if d.roles[role] == nil {
		d.roles[role] = make(map[string]bool)
	}
	d.roles[role][user] = true
}
