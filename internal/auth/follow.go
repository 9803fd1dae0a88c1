package auth

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Shared has the accounts that followers copy from the primary site. It leaves out what belongs to
// one site: signing keys, sessions and external users. It contains secrets.
type Shared struct {
	Users        []User            `json:"users,omitempty"`
	Roles        []RoleMember      `json:"roles,omitempty"`
	Permissions  []Permission      `json:"permissions,omitempty"`
	AccessKeys   []AccessKey       `json:"accessKeys,omitempty"`
	Tokens       []MachineToken    `json:"tokens,omitempty"`
	Certificates map[string]string `json:"certificates,omitempty"`
	// Revoked also has the creators and records, for followers of v1.4.
	Revoked []string `json:"revoked,omitempty"`
	records
}

// Shared returns the accounts for followers. Equal accounts give equal results.
func (d *Directory) Shared() *Shared {
	doc := d.document()
	s := &Shared{Permissions: doc.Permissions, AccessKeys: doc.AccessKeys, Tokens: doc.Tokens, Certificates: doc.Certificates, records: doc.records}
	s.Revoked = doc.entriesOfV14()
	local := map[string]bool{}
	for _, u := range doc.Users {
		if u.Source == "" {
			local[u.Name] = true
			s.Users = append(s.Users, u)
		}
	}
	s.Roles = slices.DeleteFunc(doc.Roles, func(m RoleMember) bool { return !local[m.User] })
	return s
}

// Following says which accounts are read-only because they come from another site.
type Following struct {
	// Primary describes the site at which accounts can be changed. If it is empty, all are writable.
	Primary string
	// Admin is the name of the administrator whose password belongs to this site.
	Admin string
}

// SetFollowing changes which accounts are read-only. [Directory.Apply] depends on this value, so it must
// come from the log.
func (d *Directory) SetFollowing(f Following) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.following = f
}

// ExpectFollowing makes this member refuse the changes that a coming copy would undo, except for
// revocations. Unlike [Directory.SetFollowing], it may depend on the settings.
func (d *Directory) ExpectFollowing(f Following) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.expected = f
}

// checkExpected returns an error if [Directory.ExpectFollowing] forbids a command.
func (d *Directory) checkExpected(c Command) error {
	if asRevocation(c) != nil {
		return nil
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.checkLocal(c, d.expected)
}

// checkWritable returns an error if a command would change accounts of the primary site. The caller
// holds mu.
func (d *Directory) checkWritable(c Command) error { return d.checkLocal(c, d.following) }

// checkLocal returns an error if a command changes accounts that f makes read-only. The caller holds mu.
func (d *Directory) checkLocal(c Command, f Following) error {
	if f.Primary == "" {
		return nil
	}
	isAdmin := func(user string) bool { return user == f.Admin }
	isExternal := func(user string) bool { return d.users[user] != nil && d.users[user].Source != "" }
	var local bool
	switch c := c.(type) {
	case *CreateUser:
		local = isAdmin(c.Name)
	case *SetPassword:
		local = isAdmin(c.Name)
	case *AddRole:
		local = isAdmin(c.User) && c.Role == AdminRole
	case *RevokeTokens:
		local = isAdmin(c.Name) || isExternal(c.Name)
	case *RemoveUser:
		local = isExternal(c.Name)
	case *DeleteUser, *LeaveRole, *DropRole, *AddPermission, *DefineRole, *DropPermission, *AddAccessKey, *DropAccessKey, *AddToken, *DropToken, *DropExpiredTokens, *MapCertificate:
	case *NarrowToken, *GrantAccess:
	default:
		local = true // signing keys, sessions, external users and revocations
	}
	if local {
		return nil
	}
	return Refusal(Invalid, phrase.New("site-read-only", "accounts are read-only at this site; change them at the primary site %{site}s",
		"这些数据在本站点是只读的，请到主站点 {site} 修改。", f.Primary))
}

// Follow replaces the accounts with those of the primary site. External users and the administrator
// with the name admin stay, and so do the revocations of this site. Only the goroutine that applies
// commands may call it.
func (d *Directory) Follow(s *Shared, admin string) {
	d.FollowLegacy(d.document().withoutRevoked(s, admin), admin)
}

// FollowLegacy is [Directory.Follow] for old logs.
// Of the revocations of this site, it keeps only those of tokens and access keys.
func (d *Directory) FollowLegacy(s *Shared, admin string) {
	d.mu.RLock()
	replaced := d.replaced
	d.mu.RUnlock()
	d.replace(d.document().followed(s, admin), replaced)
}

// followed returns doc after [Directory.Follow].
func (doc *document) followed(s *Shared, admin string) document {
	s = s.encodedLike(doc)
	next := *doc
	next.Users = slices.Clone(s.Users)
	next.Roles = slices.Clone(s.Roles)
	next.Permissions = s.Permissions

	atPrimary := map[string]bool{}
	for _, u := range s.Users {
		atPrimary[u.Name] = true
	}
	adminRole := RoleMember{Role: AdminRole, User: admin}
	var namesake string // a user of the primary whose keys and certificates must not become those of an administrator
	external := map[string]bool{}
	for _, u := range doc.Users {
		switch {
		case u.Source != "" && !atPrimary[u.Name]:
			external[u.Name] = true
			next.Users = append(next.Users, u)
		case u.Source == "" && u.Name == admin && slices.Contains(doc.Roles, adminRole):
			next.Users = slices.DeleteFunc(next.Users, func(other User) bool { return other.Name == admin })
			next.Users = append(next.Users, u)
			if !slices.Contains(s.Roles, adminRole) {
				namesake = admin
				next.Roles = append(next.Roles, adminRole)
			}
		}
	}
	for _, m := range doc.Roles {
		if external[m.User] {
			next.Roles = append(next.Roles, m)
		}
	}

	// A primary that was restored from a backup may have credentials that were revoked since.
	revoked := setOf(doc.Revoked)
	next.Tokens = slices.DeleteFunc(slices.Clone(s.Tokens), func(t MachineToken) bool { return revoked[t.fingerprint()] })
	next.AccessKeys = slices.DeleteFunc(slices.Clone(s.AccessKeys), func(k AccessKey) bool { return revoked[k.fingerprint()] || k.User == namesake })
	next.Certificates = maps.Clone(s.Certificates)
	maps.DeleteFunc(next.Certificates, func(_, user string) bool { return user == namesake })
	added := slices.DeleteFunc(slices.Clone(s.Revoked), func(f string) bool { return revoked[f] })
	all := slices.Concat(doc.Revoked, added)
	next.Revoked = all[max(0, len(all)-maxRevoked):]
	next.records = doc.with(s.records)
	next.LeftOvers = next.presentLeftOvers()
	return next
}

// Difference is a user, role, permission, key, token or certificate that [Directory.Follow] would change.
type Difference struct {
	Kind, Name string
	// Before and After say whether it exists before and after the change.
	Before, After bool
}

// Differences returns what [Directory.Follow] would change, sorted by kind and name.
func (d *Directory) Differences(s *Shared, admin string) []Difference {
	doc := d.document()
	next := doc.followed(doc.withoutRevoked(s, admin), admin)
	before, after := doc.entries(), next.entries()
	var list []Difference
	for id, old := range before {
		if now, stays := after[id]; now != old {
			list = append(list, Difference{Kind: id.kind, Name: id.name, Before: true, After: stays})
		}
	}
	for id := range after {
		if _, existed := before[id]; !existed {
			list = append(list, Difference{Kind: id.kind, Name: id.name, After: true})
		}
	}
	slices.SortFunc(list, func(a, b Difference) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) })
	return list
}

type entryID struct{ kind, name string }

// entries returns the encoded value of each shared part of doc.
func (doc *document) entries() map[entryID]string {
	all := map[entryID]string{}
	add := func(kind, name string, value any) {
		text, _ := json.Marshal(value) // these types always encode
		all[entryID{kind, name}] = string(text)
	}
	for _, u := range doc.Users {
		add(EntryUser, u.Name, u)
	}
	for _, m := range doc.Roles {
		add(EntryRole, fmt.Sprintf("%s of %s", m.Role, m.User), m)
	}
	for _, p := range doc.Permissions {
		add(EntryPermission, fmt.Sprintf("%s %s of %s", p.Action, p.Resource, p.Role), p)
	}
	for _, k := range doc.AccessKeys {
		k.Creator = "" // it gives no access
		add(EntryAccessKey, k.ID, k)
	}
	for _, t := range doc.Tokens {
		t.Creator = ""
		add(EntryToken, t.Name, t)
	}
	for subject, user := range doc.Certificates {
		add(EntryCertificate, subject, user)
	}
	return all
}
