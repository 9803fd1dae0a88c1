package auth

import (
	"cmp"
	"maps"
	"slices"
)

// Users returns the names of all users, sorted. It leaves out [AnonymousUser], which is no account that anybody has made or can change.
func (d *Directory) Users() []string {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.users)), func(name string) bool { return name == AnonymousUser })
}

// RoleMember says that a user has a role.
type RoleMember struct {
	Role string `json:"role"`
	User string `json:"username"`
}

// Roles returns the roles of all users, sorted by role and user.
func (d *Directory) Roles() []RoleMember {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.roleMembers()
}

func (d *Directory) roleMembers() []RoleMember {
	members := []RoleMember{}
	for role, users := range d.roles {
		for user := range users {
			members = append(members, RoleMember{role, user})
		}
	}
	slices.SortFunc(members, func(a, b RoleMember) int {
		return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.User, b.User))
	})
	return members
}

// Permissions returns all permissions, sorted by role, resource and action.
func (d *Directory) Permissions() []Permission {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.allPermissions()
}

func (d *Directory) allPermissions() []Permission {
	permissions := []Permission{}
	for _, of := range d.permissions {
		permissions = append(permissions, of...)
	}
	slices.SortFunc(permissions, comparePermissions)
	return permissions
}

func comparePermissions(a, b Permission) int {
	return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Action, b.Action))
}

// AccessKeys returns all access keys without their secrets, sorted by ID.
func (d *Directory) AccessKeys() []AccessKey {
	keys := d.document().converted().AccessKeys
	for i := range keys {
		keys[i].Secret = ""
	}
	return keys
}

// MachineTokens returns all machine tokens without their hashes, sorted by name.
func (d *Directory) MachineTokens() []MachineToken {
	tokens := d.document().converted().Tokens
	for i := range tokens {
		tokens[i].Hash = nil
	}
	return tokens
}

func (d *Directory) allTokens() []MachineToken {
	tokens := make([]MachineToken, 0, len(d.tokens))
	for _, name := range slices.Sorted(maps.Keys(d.tokens)) {
		tokens = append(tokens, d.tokens[name].MachineToken)
	}
	return tokens
}

// SigningKeys returns the signing keys without their secrets, the newest last.
func (d *Directory) SigningKeys() []SigningKey {
	d.mu.RLock()
	defer d.mu.RUnlock()
	keys := slices.Clone(d.signing)
	for i := range keys {
		keys[i].Secret = nil
	}
	return keys
}

// Certificates returns the users of all assigned client certificates, sorted by subject.
func (d *Directory) Certificates() []MapCertificate {
	d.mu.RLock()
	defer d.mu.RUnlock()
	list := []MapCertificate{}
	for _, subject := range slices.Sorted(maps.Keys(d.subjects)) {
		list = append(list, MapCertificate{subject, d.subjects[subject]})
	}
	return list
}
