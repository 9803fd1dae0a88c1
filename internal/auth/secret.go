package auth

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/base/cmdline"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// SecretOf returns the resource for the values that were sealed for a configuration. Opening them needs [Read].
func SecretOf(namespace, group, dataID string) Resource {
	return Resource{Kind: KindSecret, Namespace: namespace, Group: group, Name: dataID}
}

// MayOpen reports whether the caller may now open the values that were sealed for a configuration.
func (c Caller) MayOpen(namespace, group, dataID string) bool {
	return c.May(Read, SecretOf(namespace, group, dataID))
}

// Sealing is the domain that seals values.
type Sealing interface {
	// CheckSealing fails while a member or a follower site of v1.4 would not understand a permission of [KindSecret].
	CheckSealing() error
	// RotateSealingKey adds a key, if there is one already.
	RotateSealingKey(context.Context) error
}

// UseSealing connects the accounts to the sealed values. Call it before the accounts are used.
func (a *Accounts) UseSealing(s Sealing) { a.sealing = s }

func isSecret(resource string) bool {
	p, _ := parsePattern(resource)
	return p.kinds == 1<<KindSecret
}

// secretSuffix ends the name of a command for which [grantsSecret] is true. v1.4 refuses such a permission when it applies
// the command, so under the plain name, all later releases refuse it too.
const secretSuffix = "-2"

// grantsSecret reports whether c is a command of v1.4 that adds a permission of [KindSecret].
func grantsSecret(c Command) bool {
	switch c := c.(type) {
	case *AddPermission:
		return isSecret(c.Resource)
	case *DefineRole:
		return isSecret(c.Resource)
	case *AddToken:
		return slices.ContainsFunc(c.Grants, func(g Grant) bool { return isSecret(g.Resource) })
	}
	return false
}

// checkSecret returns an error if a resource is of [KindSecret], and cannot be granted. role is empty for a token,
// and for the own role of a user.
func (a *Accounts) checkSecret(role, resource string) error {
	if !isSecret(resource) { // the command refuses an invalid resource
		return nil
	}
	if role == AnonymousRole {
		return invalid("resource", resource, phrase.New("secret-for-anonymous", "clients without a login can never open sealed values; give the application a login",
			"未登录的客户端不能打开密封值，请为应用配置登录账号。"))
	}
	if a.sealing == nil {
		return nil
	}
	if err := a.sealing.CheckSealing(); err != nil {
		return FieldRefusal(Invalid, "resource", phrase.Of(err))
	}
	return nil
}

// GrantsSecrets reports whether a role or a token has a permission of [KindSecret].
func (d *Directory) GrantsSecrets() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, permissions := range d.permissions {
		if slices.ContainsFunc(permissions, func(p Permission) bool { return isSecret(p.Resource) }) {
			return true
		}
	}
	for _, token := range d.tokens {
		if slices.ContainsFunc(token.Grants, func(g Grant) bool { return isSecret(g.Resource) }) {
			return true
		}
	}
	return false
}

// LacksSecret reports whether a user or "token:NAME" exists, and may not open the values that were sealed for a configuration.
func (d *Directory) LacksSecret(user, namespace, group, dataID string) bool {
	d.mu.RLock()
	rights := d.rights[user]
	if name, isToken := strings.CutPrefix(user, machineIdentity); isToken && d.tokens[name] != nil {
		rights = d.tokens[name].rights
	}
	d.mu.RUnlock()
	return rights != nil && !rights.Allow(Read, SecretOf(namespace, group, dataID))
}

// SecretGrant returns the commands that let a user or "token:NAME" open the values of a configuration. They use a role that
// nobody else has, because a shared role would give the password to all its users.
func (d *Directory) SecretGrant(user, namespace, group, dataID string) string {
	resource := SecretOf(namespace, group, dataID).String()
	roles := d.rolesOf(user)
	d.mu.RLock()
	defer d.mu.RUnlock()
	if name, isToken := strings.CutPrefix(user, machineIdentity); isToken && d.tokens[name] != nil {
		var flags []string
		for _, g := range append(d.tokens[name].rights.Grants(), Grant{Resource: resource, Action: "r"}) {
			flags = append(flags, "--allow", g.Action+" "+g.Resource)
		}
		return cmdline.Format("tokens add", flags, name+"-2") // the permissions of a token are fixed
	}
	grant := func(role string) string { return cmdline.Format("permissions add", nil, role, "r", resource) }
	if i := slices.IndexFunc(roles, func(role string) bool { return len(d.roles[role]) == 1 }); i >= 0 {
		return grant(roles[i])
	}
	role := user + "-secrets"
	for n := 2; d.hasRole(role); n++ {
		role = fmt.Sprintf("%s-secrets-%d", user, n)
	}
	return cmdline.Format("roles add", nil, role, user) + " && " + grant(role)
}
