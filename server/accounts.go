package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/account"
	v1 "github.com/rollcall-registry/rollcall/internal/frontend/httpapi/v1"
	v3 "github.com/rollcall-registry/rollcall/internal/frontend/httpapi/v3"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/textfile"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// AuthConfig configures authentication and the first administrator.
type AuthConfig struct {
	// Enabled requires every client to log in. The command line sets it from --auth and the
	// addresses; a program that embeds the server sets it itself.
	Enabled bool `config:"-"`
	// AdminPassword is the password of the first administrator. When it and
	// AdminPasswordFile are empty, a random one is created; see [WithAdminPassword].
	AdminPassword     string `config:"-"`
	AdminUser         string `config:"admin-user" value:"name" help:"Name of the administrator that the first start with authentication creates."`
	AdminPasswordFile string `config:"admin-password-file" value:"file" help:"File with the password of the new administrator. ROLLCALL_ADMIN_PASSWORD can contain the password itself." unset:"a random password, printed once"`
	// ResetAdmin gives the administrator the password of this configuration at the start.
	ResetAdmin bool `config:"reset-admin" bare:"true" help:"Give admin-user a new password if the old one is lost: the one in admin-password-file, or a random one that is printed. Start the server once with this setting, then without."`

	Guard auth.Config
}

func defaultAuthConfig() AuthConfig {
	return AuthConfig{AdminUser: "nacos", Guard: auth.DefaultConfig()}
}

// Validate returns an error that lists everything wrong with the settings.
func (c AuthConfig) Validate() error {
	_, err := auth.UserName(c.AdminUser)
	if err != nil {
		err = fmt.Errorf("admin-user: %w", err)
	}
	if c.AdminPassword != "" && c.AdminPasswordFile != "" {
		err = errors.Join(err, errors.New("admin-password-file: ROLLCALL_ADMIN_PASSWORD is set too; give one of them"))
	}
	return errors.Join(err, c.Guard.Validate())
}

// WithAdminPassword sets a function that receives the random password of the first
// administrator. It is called when the administrator is created or reset; the password cannot
// be retrieved later.
func WithAdminPassword(f func(user, password string)) Option {
	return func(s *Server) { s.showPassword = f }
}

// accounts contains the components of authentication. They exist on every server, so that
// it can read a durable log with users even if authentication is off.
type accounts struct {
	directory *auth.Directory
	guard     *auth.Guard
	service   *auth.Accounts
	refusals  refusals
}

// newAccounts returns the components. In a cluster, offset corrects the clock of this machine:
// a token would be refused by members whose clocks are behind that of the one that issued it.
func newAccounts(cfg AuthConfig, dir *auth.Directory, log auth.Log, offset func() time.Duration) *accounts {
	now := func() time.Time { return time.Now().Add(offset()) }
	return &accounts{directory: dir, guard: auth.NewGuard(cfg.Guard, dir, now), service: auth.NewAccounts(dir, log, now)}
}

// createAdmin creates the first administrator if authentication is on and there is none. With
// [AuthConfig.ResetAdmin] it replaces the password of an existing one.
func (s *Server) createAdmin(ctx context.Context, p *parts) error {
	if !s.cfg.Auth.Enabled {
		return nil
	}
	password, chosen, err := s.cfg.Auth.password()
	if err != nil {
		return err
	}
	user := s.cfg.Auth.AdminUser
	created, err := p.users.service.Initialize(ctx, user, password)
	if err != nil {
		return fmt.Errorf("create the administrator %s: %w", user, err)
	}
	switch {
	case created:
		s.log.Info("created the administrator", "user", user)
	case !s.cfg.Auth.ResetAdmin:
		if dir := p.users.directory; chosen && dir.IsAdmin(user) && !dir.HasPassword(user, password) {
			s.log.Info("the administrator has another password than the one in the settings, which counts for the first start only; start once with --reset-admin to set it", "user", user)
		}
		return nil
	default:
		if err := p.users.service.ResetAdmin(ctx, user, password); err != nil {
			return fmt.Errorf("reset-admin: %w", err)
		}
		s.log.Warn("reset the password of the administrator: leave out reset-admin at the next start", "user", user)
	}
	if why := auth.WeakPassword(user, password); why != "" {
		s.log.Warn("the administrator's password is weak: change it with `rollcall users password`", "user", user, "why", why)
	}
	if !chosen && s.showPassword != nil {
		s.showPassword(user, password)
	}
	return nil
}

// password returns the password for the first administrator. chosen is true if the operator
// set it.
func (c AuthConfig) password() (password string, chosen bool, err error) {
	switch {
	case strings.TrimSpace(c.AdminPassword) != "":
		return strings.TrimSpace(c.AdminPassword), true, nil
	case c.AdminPasswordFile == "":
		return auth.NewSecret(), false, nil
	}
	if password, err = textfile.ReadSecret(c.AdminPasswordFile); err != nil {
		return "", false, fmt.Errorf("admin-password-file: %w", err)
	}
	return password, true, nil
}

// authRoutes returns the routes for users and, if authentication is on, the authorizer for
// all routes.
func (s *Server) authRoutes(p *parts, first *v1.API, third *v3.API) ([]httpd.Route, httpd.AuthorizeFunc) {
	if !s.cfg.Auth.Enabled {
		return slices.Concat(first.OpenAuthRoutes(), third.OpenAuthRoutes(), account.OpenRoutes()), nil
	}
	api := account.New(p.users.service, p.users.guard, p.auditRefusal, s.log)
	return api.Routes(), account.Authorize(s.authorizeGRPC(p))
}

// auditRefusal records a rejected request in the history.
func (p *parts) auditRefusal(cause command.Cause, why string) {
	now := p.clock.Now()
	if p.users.refusals.first(cause, why, now) {
		p.events.Emit(&registry.Event{Kind: registry.AccessRefused, At: now, Cause: cause, Detail: why})
	}
}

// refusals limits the rejected requests in the history: equal ones, with the same address,
// operation, user and reason, are recorded once per minute.
type refusals struct {
	mu    sync.Mutex
	began time.Duration // on the lease clock
	seen  map[string]bool
}

const (
	refusalWindow = time.Minute
	maxRefusals   = 1000 // recorded in one window
)

func (r *refusals) first(cause command.Cause, why string, now command.Instant) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen == nil || now.Lease-r.began >= refusalWindow {
		r.began, r.seen = now.Lease, make(map[string]bool)
	}
	key := cause.From.String() + " " + cause.Op + " " + cause.Actor + " " + why
	if r.seen[key] || len(r.seen) >= maxRefusals {
		return false
	}
	r.seen[key] = true
	return true
}
