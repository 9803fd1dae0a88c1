package auth

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// PasswordHash returns the bcrypt hash of a user's password. It returns "" for a company account
// and for an unknown user.
func (d *Directory) PasswordHash(name string) string {
	user, _ := d.user(name)
	return user.Hash
}

// SetPasswordHash is like [Accounts.SetPassword], with the bcrypt hash that another server stores.
func (a *Accounts) SetPasswordHash(ctx context.Context, cause command.Cause, name, hash string) error {
	name, err := a.known(name)
	if err != nil {
		return err
	}
	if err := checkHash(hash); err != nil {
		return err
	}
	return a.revoking(ctx, cause, &SetPassword{Name: name, Hash: hash})
}
