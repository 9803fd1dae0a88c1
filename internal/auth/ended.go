package auth

import (
	"fmt"
	"maps"
	"slices"
)

// A server may take the accounts of a backup although it has ended the access of some of them: it is a follower and the
// backup is its primary's, or another server's backup has replaced its accounts in between. That access stays ended.

// knowsAUserOf reports whether doc has or has revoked a user of a backup, and not only one of the same name. Otherwise
// the revocations of doc, which know roles and permissions only by their names, are about other people.
func (doc *document) knowsAUserOf(backup *document) bool {
	revoked, valid := setOf(doc.Revoked), doc.credentials()
	return slices.ContainsFunc(backup.Users, func(u User) bool { return u.isIn(revoked) || valid[u.fingerprint()] != "" })
}

// hasAdmin reports whether somebody can log in as an administrator without an identity provider.
func (doc *document) hasAdmin() bool {
	return slices.ContainsFunc(doc.usersOf(AdminRole), func(name string) bool {
		_, isLocal := doc.localUser(name)
		return isLocal
	})
}

// dropEnded removes the users, roles and permissions from a backup that present has revoked since, and returns notes about them.
func (doc *document) dropEnded(present *document) (notes []string) {
	revoked, had := setOf(present.Revoked), present.revocable()
	for _, fingerprint := range doc.Revoked { // if the backup has it too, it was given again, and a later revocation is unknown
		delete(revoked, fingerprint)
	}
	maps.DeleteFunc(revoked, func(fingerprint string, _ bool) bool { return had[fingerprint] != "" })
	namesakes := map[string]User{}
	for _, u := range present.Users {
		namesakes[u.Name] = u
	}
	var ended []string
	isGone := map[string]bool{}
	for _, u := range doc.Users {
		namesake, exists := namesakes[u.Name]
		stays := exists && namesake.sameAccount(u) || u.Name == AnonymousUser // see [Accounts.revokeAgain] and [Accounts.keepAnonymous]
		if u.isIn(revoked) && !stays {
			isGone[u.Name] = true
			ended = append(ended, fmt.Sprintf("user %q", u.Name))
		}
	}
	doc.Users = slices.DeleteFunc(doc.Users, func(u User) bool { return isGone[u.Name] })
	doc.Roles = slices.DeleteFunc(doc.Roles, func(m RoleMember) bool { return isGone[m.User] })
	doc.AccessKeys = slices.DeleteFunc(doc.AccessKeys, func(k AccessKey) bool { return isGone[k.User] })
	maps.DeleteFunc(doc.Certificates, func(_, user string) bool { return isGone[user] })

	described := doc.revocable()
	isEnded := func(role, fingerprint string) bool {
		if role == AnonymousRole || !revoked[fingerprint] || described[fingerprint] == "" {
			return false
		}
		ended = append(ended, described[fingerprint])
		return true
	}
	doc.Roles = slices.DeleteFunc(doc.Roles, func(m RoleMember) bool { return isEnded(m.Role, m.fingerprint()) })
	doc.Permissions = slices.DeleteFunc(doc.Permissions, func(p Permission) bool { return isEnded(p.Role, p.fingerprint()) })
	for part := range slices.Chunk(ended, maxListed) {
		notes = append(notes, "these were deleted or revoked after the backup, so they were not restored: "+ListNames(part))
	}
	return notes
}
