package auth

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// An account of an identity provider is identified by its source and subject, not by its name. It can
// be renamed, and an LDAP entry can have several names. The directory has one user for each name with
// which the account has logged in. Roles and revocations apply to all of these users.

// namesOf returns the sorted names of all users that belong to the same account as user. The result
// does not have the name of user itself, unless the directory has that user.
func (d *Directory) namesOf(user User) []string {
	d.mu.RLock()
	defer d.mu.RUnlock()
	var names []string
	for _, u := range d.users {
		if u.sameAccount(user) && (u.Name == user.Name || u.Subject != "") {
			names = append(names, u.Name)
		}
	}
	slices.Sort(names)
	return names
}

// hasName reports whether the account has a name at its provider.
func (p Person) hasName(name string) bool {
	matches := func(candidate string) bool {
		stored, err := UserName(candidate)
		return err == nil && strings.EqualFold(stored, name)
	}
	return matches(p.Name) || slices.ContainsFunc(p.Aliases, matches)
}

// syncKnownNames updates the users that a person's account already has. It removes the users whose
// names the account has lost, which ends their sessions, and gives the others the current roles.
// renamed reports whether a user was removed.
func (g *Guard) syncKnownNames(ctx context.Context, cause command.Cause, p Person) (renamed bool, err error) {
	for _, name := range g.dir.namesOf(User{Source: p.Source, Subject: p.Subject}) {
		switch {
		case !p.hasName(name):
			renamed = true
			err = g.storeExternal(ctx, cause, name, &RemoveUser{Name: name})
			if errors.Is(err, &Error{Reason: NotFound}) {
				err = nil // a concurrent login has removed the user
			}
		case !slices.Equal(g.dir.rolesOf(name), p.Roles):
			err = g.storeRoles(ctx, cause, p, name)
		}
		if err != nil {
			return false, err
		}
	}
	return renamed, nil
}

// forEachName calls change with each name of a user's account, and stops at the first error.
func (a *Accounts) forEachName(text string, change func(name string) error) error {
	name, err := a.known(text)
	if err != nil {
		return err
	}
	user, _ := a.user(name)
	for _, name := range a.namesOf(user) {
		if err := change(name); err != nil {
			return err
		}
	}
	return nil
}

// checkNameFree returns an error if a new local user cannot have a name. An external user owns its
// name in every case, because providers ignore case.
func (d *Directory) checkNameFree(name string) error {
	owner, found := d.namesake(name)
	switch {
	case !found:
		return nil
	case owner.Name == name:
		return exists("user", name)
	case owner.Source != "":
		refusal := exists("user", owner.Name)
		refusal.Text += ": that user logs in through " + owner.Source + ", and its name is reserved regardless of case"
		return refusal
	}
	return nil
}
