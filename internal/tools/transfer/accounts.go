package transfer

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/tools/admin"
)

// firstAdmin is the user that every server creates by itself.
const firstAdmin = "nacos"

// ldapPrefix begins the names of the users that Nacos creates for people who log in through LDAP.
// They all have the password "nacos". Nacos refuses it by the prefix, but Rollcall would accept it.
const ldapPrefix = "LDAP_"

// accounts adds the missing users, roles and permissions. Existing users keep their passwords.
func (r *run) accounts(ctx context.Context, _ []string) error {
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
				r.leaveOut(KindUser, u.Name, "the login of Rollcall is off; start it with --auth=on, or import with --skip accounts")
			}
		}
		return nil
	}
	if err != nil {
		return err
	}
	withoutHash := make(map[string]bool)
	for _, u := range theirs.Users {
		switch {
		case slices.ContainsFunc(ours.Users, func(o admin.User) bool { return o.Name == u.Name }):
		case strings.HasPrefix(u.Name, ldapPrefix):
			r.leaveOut(KindUser, u.Name, "it stands for an LDAP account and has a publicly known password, so neither it nor its roles are taken; "+
				"give the roles to its group with ldap.roles, and later use --skip accounts")
			theirs.Roles = slices.DeleteFunc(theirs.Roles, func(role admin.Role) bool { return role.User == u.Name })
		case u.Hash == "":
			r.leaveOut(KindUser, u.Name, "its password hash is not shown; create the user with `rollcall users add`, and import again")
			withoutHash[u.Name] = true
		default:
			if err := r.mend(Item{KindUser, u.Name, missing}, func() error { return r.to.AddUser(ctx, u) }); err != nil {
				return err
			}
		}
	}
	for _, role := range theirs.Roles {
		switch name := role.Role + " of " + role.User; {
		case withoutHash[role.User]:
			r.leaveOut(KindRole, name, "its user is left out")
		case !slices.Contains(ours.Roles, role):
			if err := r.mend(Item{KindRole, name, missing}, func() error { return r.to.AddRole(ctx, role) }); err != nil {
				return err
			}
		}
	}
	granted := make(map[opsv1.Permission]bool)
	for _, p := range ours.Permissions {
		granted[canonical(p)] = true
	}
	// A role exists only while a user has it.
	held := make(map[string]bool)
	for _, role := range slices.Concat(theirs.Roles, ours.Roles) {
		held[role.Role] = held[role.Role] || !withoutHash[role.User]
	}
	for _, p := range theirs.Permissions {
		if !granted[canonical(p)] {
			granted[canonical(p)] = true
			item := Item{KindPermission, p.Role + " " + p.Action + " " + p.Resource, missing}
			if exists, known := held[p.Role]; known && !exists {
				r.leaveOut(item.Kind, item.Name, "all users of its role are left out")
			} else if err := r.mend(item, func() error { return r.to.AddPermission(ctx, p) }); err != nil {
				return err
			}
		}
	}
	return nil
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
			r.leaveOut(c.Kind, c.Name, "an import does not copy it; replace it with `rollcall "+c.Command+"`, and delete it in "+r.from.Name)
		}
	}
	return nil
}

// canonical spells out the default namespace in a permission.
func canonical(p opsv1.Permission) opsv1.Permission {
	if strings.HasPrefix(p.Resource, ":") {
		p.Resource = admin.Public + p.Resource
	}
	return p
}
