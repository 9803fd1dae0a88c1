package auth

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// The accounts of a follower are read-only, but its administrator must be able to lock somebody out
// while no copies arrive. Such a revocation holds at this site, whatever the primary sends later.

// RevokeHere revokes a credential that came from the primary site. One of its names is set.
type RevokeHere struct {
	User        string `json:"user,omitempty"`
	Token       string `json:"token,omitempty"`
	AccessKey   string `json:"accessKey,omitempty"`
	Certificate string `json:"certificate,omitempty"`
	// SessionsOf is the user whose sessions end. Generation is far from the user's generation at the
	// primary, so that the next change there ends the sessions here too.
	SessionsOf string `json:"sessionsOf,omitempty"`
	Generation uint64 `json:"generation,omitempty"`
}

// asRevocation returns the form of c for a follower, or nil if c is no revocation.
func asRevocation(c Command) *RevokeHere {
	switch c := c.(type) {
	case *RemoveUser:
		return &RevokeHere{User: c.Name}
	case *RevokeTokens:
		return &RevokeHere{SessionsOf: c.Name}
	case *DropToken:
		return &RevokeHere{Token: c.Name}
	case *DropAccessKey:
		return &RevokeHere{AccessKey: c.ID}
	case *MapCertificate:
		if c.User == "" {
			return &RevokeHere{Certificate: c.Subject}
		}
	}
	return nil
}

// plain is the inverse of [asRevocation].
func (c *RevokeHere) plain() Command {
	switch {
	case c.User != "":
		return &RemoveUser{Name: c.User}
	case c.SessionsOf != "":
		return &RevokeTokens{Name: c.SessionsOf}
	case c.AccessKey != "":
		return &DropAccessKey{ID: c.AccessKey}
	case c.Certificate != "":
		return &MapCertificate{Subject: c.Certificate}
	}
	return &DropToken{Name: c.Token}
}

func (c *RevokeHere) apply(d *Directory) error {
	gone := d.lockedDocument().credentials()
	if u := d.users[c.User]; u != nil {
		gone[u.passwordFingerprint()] = ""
	}
	if err := c.plain().apply(d); err != nil {
		return err
	}
	if u := d.users[c.SessionsOf]; u != nil {
		u.Generation = max(u.Generation, c.Generation) // the command has just made u
	}
	for fingerprint := range d.lockedDocument().credentials() {
		delete(gone, fingerprint)
	}
	return (&Revoke{Fingerprints: slices.Sorted(maps.Keys(gone))}).apply(d)
}

// passwordFingerprint stays the same when the sessions of the user end.
func (u User) passwordFingerprint() string { return fingerprintOf("password", u.Name, u.Hash) }

// onlyHere returns the form of c for a follower, or nil if c needs no special form.
func (a *Accounts) onlyHere(c Command) *RevokeHere {
	here := asRevocation(c)
	a.mu.RLock()
	following := a.following
	readOnly := a.checkWritable(c) != nil
	a.mu.RUnlock()
	if here == nil || !readOnly || here.User != "" && here.User == following.Admin {
		return nil
	}
	here.Generation = a.firstGeneration()
	return here
}

// revokedOnlyHere returns the fingerprints that doc has as revoked and the primary does not.
func (doc *document) revokedOnlyHere(s *Shared) map[string]bool {
	revoked := setOf(doc.Revoked)
	for _, fingerprint := range s.Revoked {
		delete(revoked, fingerprint)
	}
	return revoked
}

// withoutRevoked returns the accounts of the primary without the users and certificates that doc has
// revoked. A user whose sessions have ended here keeps the entry of doc. A new password at the primary
// brings a user back.
func (doc *document) withoutRevoked(s *Shared, admin string) *Shared {
	revoked := doc.revokedOnlyHere(s)
	next := *s
	next.Users = nil
	deleted := map[string]bool{}
	for _, u := range s.Users {
		if !u.isIn(revoked) || u.Name == admin {
			next.Users = append(next.Users, u)
		} else if own, exists := doc.localUser(u.Name); exists {
			next.Users = append(next.Users, own)
		} else {
			deleted[u.Name] = true
		}
	}
	next.Roles = slices.DeleteFunc(slices.Clone(s.Roles), func(m RoleMember) bool { return deleted[m.User] })
	next.AccessKeys = slices.DeleteFunc(slices.Clone(s.AccessKeys), func(k AccessKey) bool { return deleted[k.User] })
	next.Certificates = maps.Clone(s.Certificates)
	maps.DeleteFunc(next.Certificates, func(subject, user string) bool {
		return deleted[user] || revoked[certificateFingerprint(subject, user)]
	})
	return &next
}

func (u User) isIn(fingerprints map[string]bool) bool {
	return fingerprints[u.fingerprint()] || fingerprints[u.passwordFingerprint()]
}

func (doc *document) localUser(name string) (User, bool) {
	at, found := slices.BinarySearchFunc(doc.Users, name, func(u User, name string) int { return cmp.Compare(u.Name, name) })
	if !found || doc.Users[at].Source != "" {
		return User{}, false
	}
	return doc.Users[at], true
}

// The kinds of a [Difference] and a [Revocation].
const (
	EntryUser        = "user"
	EntryPassword    = "password"
	EntrySessions    = "sessions"
	EntryRole        = "role"
	EntryPermission  = "permission"
	EntryAccessKey   = "access key"
	EntryToken       = "token"
	EntryCertificate = "certificate"
)

// Revocation is something that was removed at this site and is valid at the primary.
type Revocation struct {
	Kind string
	// Names identify it: role and user for a role, and role, action and resource for a permission.
	Names []string
	// Lasts is false for roles and permissions, which a copy brings back.
	Lasts bool
}

// Revocations returns what this site has revoked and the accounts s of the primary still have, sorted.
func (d *Directory) Revocations(s *Shared, admin string) (list []Revocation) {
	doc := d.document()
	revoked := doc.revokedOnlyHere(s)
	add := func(isRevoked bool, kind string, names ...string) {
		if isRevoked {
			list = append(list, Revocation{Kind: kind, Names: names, Lasts: kind != EntryRole && kind != EntryPermission})
		}
	}
	deleted := map[string]bool{} // deleting a user also removes the user's roles, keys and certificates
	for _, u := range s.Users {
		if !u.isIn(revoked) || u.Name == admin {
			continue
		}
		own, exists := doc.localUser(u.Name)
		deleted[u.Name] = !exists
		add(!exists, EntryUser, u.Name)
		add(exists && own.Hash != u.Hash, EntryPassword, u.Name)
		add(exists && own.Hash == u.Hash, EntrySessions, u.Name)
	}
	everRevoked := setOf(doc.Revoked)
	for _, t := range s.Tokens {
		add(everRevoked[t.fingerprint()], EntryToken, t.Name)
	}
	for _, k := range s.AccessKeys {
		add(everRevoked[k.fingerprint()] && !deleted[k.User], EntryAccessKey, k.ID)
	}
	for subject, user := range s.Certificates {
		add(revoked[certificateFingerprint(subject, user)] && !deleted[user], EntryCertificate, subject)
	}
	for _, m := range s.Roles {
		add(revoked[m.fingerprint()] && !deleted[m.User] && !slices.Contains(doc.Roles, m), EntryRole, m.Role, m.User)
	}
	for _, p := range s.Permissions {
		add(revoked[p.fingerprint()] && !slices.Contains(doc.Permissions, p), EntryPermission, p.Role, p.Action, p.Resource)
	}
	slices.SortFunc(list, func(a, b Revocation) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), slices.Compare(a.Names, b.Names))
	})
	return list
}

func (m RoleMember) fingerprint() string { return fingerprintOf("role", m.Role, m.User) }
func (p Permission) fingerprint() string {
	return fingerprintOf("permission", p.Role, p.Action, p.Resource)
}

// revocable is like [document.credentials], and also has the permissions and the roles of local users.
func (doc *document) revocable() map[string]string {
	all := doc.credentials()
	for _, m := range doc.Roles {
		if _, local := doc.localUser(m.User); local {
			all[m.fingerprint()] = fmt.Sprintf("role %q of user %q", m.Role, m.User)
		}
	}
	for _, p := range doc.Permissions {
		all[p.fingerprint()] = fmt.Sprintf("permission %s on %q of role %q", p.Action, p.Resource, p.Role)
	}
	return all
}
