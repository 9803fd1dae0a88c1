package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/cmdline"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// firstAdmin is the user that every server creates by itself.
const firstAdmin = "nacos"

// ldapPrefix begins the names of the users that Nacos creates for people who log in through LDAP.
// They all have the password "nacos". Nacos refuses it by the prefix, but Rollcall would accept it.
const ldapPrefix = "LDAP_"

// accounts adds the missing users, roles and permissions. It also names what only the target has,
// because that may have been revoked in the source since the last import.
func (r *run) accounts(ctx context.Context, namespaces []string) error {
	theirs, err := r.from.Accounts(ctx)
	if errors.Is(err, admin.ErrLoginOff) {
		return nil
	}
	if err != nil {
		return err
	}
	r.count(KindUser, len(theirs.Users))
	r.count(KindRole, len(theirs.Roles))
	r.count(KindPermission, len(theirs.Permissions))
	ours, err := r.to.Accounts(ctx)
	if err == nil || errors.Is(err, admin.ErrLoginOff) {
		if err := r.tolerate("credential", "*", r.credentials(ctx, err == nil)); err != nil {
			return err
		}
	}
	if errors.Is(err, admin.ErrLoginOff) {
		for _, u := range theirs.Users {
			if u.Name != firstAdmin {
				r.leaveOut(KindUser, u.Name, "authentication is off in Rollcall; start it with --auth=on, or import with --skip accounts")
			}
		}
		return nil
	}
	if err != nil {
		return err
	}
	for _, p := range theirs.Permissions {
		if p.Role == opsv1.AnonymousRole {
			r.leaveOut(KindPermission, permissionName(p), "Rollcall gives the permissions of this role to clients without a login, so they are never imported")
		}
	}
	ours = withoutAnonymous(ours)
	theirs = withoutOrphans(withoutAnonymous(theirs), ours)
	leftOut, err := r.users(ctx, theirs.Users, ours.Users)
	if err != nil {
		return err
	}
	leftOutRoles, err := r.roles(ctx, theirs, ours, leftOut)
	if err != nil {
		return err
	}
	return r.permissions(ctx, namespaces, theirs.Permissions, ours.Permissions, leftOutRoles)
}

// withoutAnonymous removes the built-in role of clients without a login.
func withoutAnonymous(a admin.Accounts) admin.Accounts {
	a.Roles = slices.DeleteFunc(a.Roles, func(r admin.Role) bool { return r.Role == opsv1.AnonymousRole })
	a.Permissions = slices.DeleteFunc(a.Permissions, func(p opsv1.Permission) bool { return p.Role == opsv1.AnonymousRole })
	return a
}

// withoutOrphans removes what Nacos keeps of deleted users: their roles, and the permissions of roles
// that nobody else has on either side. These allow nothing, and Rollcall would refuse them.
func withoutOrphans(theirs, ours admin.Accounts) admin.Accounts {
	orphaned := make(map[string]bool)
	theirs.Roles = slices.DeleteFunc(theirs.Roles, func(role admin.Role) bool {
		_, exists := findUser(theirs.Users, role.User)
		orphaned[role.Role] = orphaned[role.Role] || !exists
		return !exists
	})
	for _, role := range slices.Concat(theirs.Roles, ours.Roles) {
		delete(orphaned, role.Role)
	}
	theirs.Permissions = slices.DeleteFunc(theirs.Permissions, func(p opsv1.Permission) bool { return orphaned[p.Role] })
	return theirs
}

func findUser(users []admin.User, name string) (admin.User, bool) {
	n := slices.IndexFunc(users, func(u admin.User) bool { return u.Name == name })
	if n < 0 {
		return admin.User{}, false
	}
	return users[n], true
}

// whyRevoked says why an import must not create a missing user, role or permission, or returns "". The arguments are
// those of [admin.Server.Revocation].
func (r *run) whyRevoked(ctx context.Context, user string, p opsv1.Permission) (string, error) {
	if slices.Contains(r.OverwriteOnly, Accounts) {
		return "", nil
	}
	answer, err := r.to.Revocation(ctx, user, p)
	switch {
	case err != nil:
		return "", err
	case answer.Revoked:
		return r.whyDeleted(Accounts), nil
	case !answer.Known:
		return "may have been deleted in " + r.to.Name + ", which cannot tell; --overwrite-only " + Accounts + " creates it", nil
	}
	return "", nil
}

// users adds the missing users, and returns the names of those that it cannot add.
func (r *run) users(ctx context.Context, theirs, ours []admin.User) (leftOut map[string]bool, err error) {
	leftOut = make(map[string]bool)
	for _, u := range theirs {
		have, exists := findUser(ours, u.Name)
		switch {
		case exists:
			r.comparePassword(ctx, u, have)
		case strings.HasPrefix(u.Name, ldapPrefix):
			r.leaveOut(KindUser, u.Name, "this user and its roles are not imported: it is a placeholder for an LDAP account, with a publicly known password. "+
				"Assign the roles to its LDAP group with ldap.roles, then use --accept 'user LDAP_*'")
			leftOut[u.Name] = true
		case u.Hash == "":
			r.leaveOut(KindUser, u.Name, "the source does not reveal the password hash; create the user with `rollcall users add`, and import again")
			leftOut[u.Name] = true
		default:
			why, err := r.whyRevoked(ctx, u.Name, opsv1.Permission{})
			if why != "" {
				r.leaveOut(KindUser, u.Name, why)
				leftOut[u.Name] = true
			} else if err == nil {
				err = r.mend(Item{KindUser, u.Name, missing}, func() error { return r.to.AddUser(ctx, u) })
			}
			if err != nil {
				return nil, err
			}
		}
	}
	for _, u := range ours {
		if _, exists := findUser(theirs, u.Name); !exists && !u.External && u.Name != firstAdmin {
			r.needsDecision(KindUser, u.Name, fmt.Sprintf("only in Rollcall: %s does not have this user; to delete the user, run `%s`", r.from.Name, cmdline.Format("users delete", nil, u.Name)))
		}
	}
	return leftOut, nil
}

// comparePassword names a user whose password in the target is not that in the source. Equal
// passwords have different hashes unless one is a copy of the other, so a login decides for the user
// whose password is known.
func (r *run) comparePassword(ctx context.Context, theirs, ours admin.User) {
	canCompare := theirs.Hash != "" && ours.PasswordID != ""
	if ours.External || canCompare && opsv1.PasswordID(theirs.Hash) == ours.PasswordID {
		return
	}
	detail := "has a different password hash in Rollcall, although the password may be the same"
	if theirs.Name == r.SourceUser && r.TrySourceLogin != nil {
		accepted, err := r.TrySourceLogin(ctx)
		switch {
		case accepted:
			return
		case err != nil:
			r.unknown(KindUser, theirs.Name, "cannot test the password: "+err.Error())
			return
		}
		detail = "has a different password in Rollcall, so its clients cannot log in"
	} else if !canCompare {
		r.report.PasswordsUnchecked = true
		return
	}
	switch {
	case !canCompare:
		r.needsDecision(KindUser, theirs.Name, detail+"; `"+cmdline.Format("users password", nil, theirs.Name)+"` sets the password")
	case slices.Contains(r.OverwriteOnly, Passwords):
		r.newPasswords = append(r.newPasswords, theirs)
	default:
		r.needsDecision(KindUser, theirs.Name, detail+"; --overwrite-only passwords copies the password from "+r.from.Name)
	}
}

// replacePasswords copies the hashes that comparePassword has chosen. It is the last step of an
// import, because a new password ends the sessions of its user, which may be that of the import.
func (r *run) replacePasswords(ctx context.Context) error {
	if len(r.newPasswords) == 0 {
		return nil
	}
	self, err := r.to.Self(ctx)
	if err != nil {
		return err
	}
	users := r.newPasswords
	if own, replaced := findUser(users, self.User); replaced {
		users = append(slices.DeleteFunc(users, func(u admin.User) bool { return u == own }), own)
	}
	for _, u := range users {
		if err := r.mend(Item{KindUser, u.Name, "differs in password"}, func() error { return r.to.SetPassword(ctx, u) }); err != nil {
			return err
		}
	}
	return nil
}

func roleName(role admin.Role) string { return role.Role + " of " + role.User }

// roles gives the users their missing roles, and names the roles that they have only in the target.
// It returns the roles whose users are all left out, since a role exists only while a user has it.
func (r *run) roles(ctx context.Context, theirs, ours admin.Accounts, leftOutUsers map[string]bool) (leftOut map[string]bool, err error) {
	leftOut = make(map[string]bool)
	held := slices.Clone(ours.Roles)
	for _, role := range theirs.Roles {
		var why string
		switch {
		case leftOutUsers[role.User] && strings.HasPrefix(role.User, ldapPrefix): // the line of the user names its roles
			continue
		case leftOutUsers[role.User]:
			why = "the role is not assigned, because its user was not imported"
		case slices.Contains(ours.Roles, role):
			continue
		default:
			if why, err = r.whyRevoked(ctx, role.User, opsv1.Permission{Role: role.Role}); err != nil {
				return nil, err
			}
		}
		if why != "" {
			r.leaveOut(KindRole, roleName(role), why)
			leftOut[role.Role] = true
			continue
		}
		held = append(held, role)
		add := func() error { return r.to.AddRole(ctx, role, slices.Contains(r.OverwriteOnly, Accounts)) }
		if err := r.mend(Item{KindRole, roleName(role), missing}, add); err != nil {
			return nil, err
		}
	}
	for _, role := range held {
		delete(leftOut, role.Role)
	}
	for _, role := range ours.Roles {
		if _, shared := findUser(theirs.Users, role.User); shared && !slices.Contains(theirs.Roles, role) {
			r.needsDecision(KindRole, roleName(role), fmt.Sprintf("only in Rollcall: the user does not have this role in %s; `%s` removes the role",
				r.from.Name, cmdline.Format("roles delete", nil, role.Role, role.User)))
		}
	}
	return leftOut, nil
}

// credentials names the tokens, access keys and certificate mappings that the target lacks. An
// import copies none of them.
func (r *run) credentials(ctx context.Context, targetHasLogin bool) error {
	theirs, err := r.from.Credentials(ctx)
	if err != nil || len(theirs) == 0 {
		return err
	}
	var ours []admin.Credential
	if targetHasLogin {
		if ours, err = r.to.Credentials(ctx); err != nil {
			return err
		}
	}
	for _, c := range theirs {
		if !slices.Contains(ours, c) {
			r.leaveOut(c.Kind, c.Name, "cannot be imported; create a replacement with `rollcall "+c.Command+"`, and delete the original in "+r.from.Name)
		}
	}
	return nil
}
