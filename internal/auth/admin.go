package auth

import (
	"context"
	"fmt"
	"log/slog"
)

// Admin is the administrator that a starting server needs.
type Admin struct {
	Name string
	// Password is the one that the operator chose. If it is empty, a random one is used.
	Password string
	// Reset replaces the password of an administrator that exists.
	Reset bool
}

// EnsureAdmin creates the first administrator if there is none, or resets the password. It returns
// the password if it has set a random one, and otherwise "".
func (a *Accounts) EnsureAdmin(ctx context.Context, admin Admin, log *slog.Logger) (random string, err error) {
	user, password := admin.Name, admin.Password
	if password == "" {
		random = a.randomPassword()
		password = random
	}
	created, err := a.Initialize(ctx, user, password)
	switch {
	case err != nil:
		return "", fmt.Errorf("create the administrator %s: %w", user, err)
	case created:
		log.Info("created the administrator", "user", user)
	case admin.Reset:
		if err := a.ResetAdmin(ctx, user, password); err != nil {
			return "", fmt.Errorf("reset-admin: %w", err)
		}
		log.Warn("the administrator's password was reset; remove reset-admin before the next start", "user", user)
	default:
		if random == "" && a.IsAdmin(user) && !a.HasPassword(user, password) {
			log.Info("the administrator's password differs from the configured password, which is used only at the first start. "+
				"To apply the configured password, start once with --reset-admin", "user", user)
		}
		return "", nil
	}
	if why := WeakPassword(user, password); why != "" {
		log.Warn("the administrator's password is weak: change it with `rollcall users password`", "user", user, "why", why)
	}
	return random, nil
}
