package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/account"
	v1 "github.com/rollcall-registry/rollcall/internal/frontend/httpapi/v1"
	v3 "github.com/rollcall-registry/rollcall/internal/frontend/httpapi/v3"
	"github.com/rollcall-registry/rollcall/internal/identity/ldap"
	"github.com/rollcall-registry/rollcall/internal/identity/oidc"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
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
	ResetAdmin    bool   `config:"reset-admin" bare:"true" help:"Give admin-user a new password if the old one is lost: the one in admin-password-file, or a random one that is printed. Start the server once with this setting, then without."`
	NacosKeyFile  string `config:"login.nacos-key-file" value:"file" help:"File with the token.secret.key of a Nacos server whose address this server takes over. Tokens of that server are then accepted for users that exist here, but not for administration."`
	NacosKeyUntil string `config:"login.nacos-key-until" value:"time" help:"When login.nacos-key-file stops being accepted, such as 2030-01-31T18:00:00+08:00. Five hours after the move is enough with the default of Nacos."`

	Guard auth.Config
	LDAP  ldap.Config `help:"Logins with the passwords of an LDAP directory or Active Directory."`
	OIDC  oidc.Config `help:"Logins through an OpenID Connect provider."`
}

func defaultAuthConfig() AuthConfig {
	return AuthConfig{AdminUser: "nacos", Guard: auth.DefaultConfig(), LDAP: ldap.DefaultConfig(), OIDC: oidc.DefaultConfig()}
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
	_, keyErr := c.guardConfig()
	return errors.Join(err, keyErr, c.Guard.Validate(), c.LDAP.Validate(), c.OIDC.Validate())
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
	directory  *auth.Directory
	guard      *auth.Guard
	service    *auth.Accounts
	authorizer *auth.Authorizer
	providers  account.Providers
	// required is authorizer if clients must log in, and otherwise nil.
	required *auth.Authorizer
}

// newAccounts returns the components. In a cluster, they use the clock of the leader: a token
// would end early at members whose clocks are ahead of the one that issued it.
func (s *Server) newAccounts(d domains, log accountLog, clock *health.Clock) (*accounts, error) {
	cfg, err := s.cfg.Auth.guardConfig()
	if err != nil {
		return nil, err
	}
	now := func() time.Time { return time.Now().Add(clock.Offset()) }
	a := &accounts{directory: d.directory, guard: auth.NewGuard(cfg, d.directory, now), service: auth.NewAccounts(d.directory, log, now)}
	a.authorizer = auth.NewAuthorizer(a.guard, func(cause command.Cause, why string) {
		d.notes.add(history.Note{Kind: history.AccessRefused, At: clock.Now().Wall, Cause: cause, Detail: why})
	}, s.log)
	if s.cfg.Auth.Enabled {
		a.required = a.authorizer
	}
	return a, s.addProviders(a)
}

// callSync is the path of the call that makes another member catch up with the log.
const callSync = "sync"

// accountLog implements auth.Log.
type accountLog struct {
	*state.Log
	members *cluster.Membership
}

func newAccountLog(log *state.Log, members *cluster.Membership) accountLog {
	if log.IsClustered() {
		members.Handle(callSync, func(ctx context.Context, _ []byte) ([]byte, error) { return nil, log.Sync(ctx) })
	}
	return accountLog{log, members}
}

// SyncOthers implements auth.Log. Members that do not answer get the changes when they are back.
func (l accountLog) SyncOthers(ctx context.Context) { l.members.Ask(ctx, callSync, nil, nil) }

// guardConfig returns the settings of the guard, with the key of Nacos.
func (c AuthConfig) guardConfig() (cfg auth.Config, err error) {
	cfg = c.Guard
	if c.NacosKeyFile == "" && c.NacosKeyUntil == "" {
		return cfg, nil
	}
	if cfg.NacosKeyUntil, err = time.Parse(time.RFC3339, c.NacosKeyUntil); err != nil {
		return cfg, fmt.Errorf("login.nacos-key-until: %q is not a time such as 2030-01-31T18:00:00+08:00; login.nacos-key-file needs one", c.NacosKeyUntil)
	}
	if c.NacosKeyFile == "" {
		return cfg, errors.New("login.nacos-key-until: it needs login.nacos-key-file")
	}
	if cfg.NacosKey, err = textfile.ReadSecret(c.NacosKeyFile); err != nil {
		return cfg, fmt.Errorf("login.nacos-key-file: %w", err)
	}
	return cfg, nil
}

// warnings returns the problems with logins.
func (a *accounts) warnings() (list []opsv1.Warning) {
	for _, text := range a.required.Warnings() {
		list = append(list, opsv1.Warning{Kind: opsv1.WarnLogin, Text: text})
	}
	return list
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

// authRoutes returns the routes for accounts, and the check of all HTTP requests.
func (s *Server) authRoutes(p *parts, first *v1.API, third *v3.API) ([]httpd.Route, httpd.AuthorizeFunc) {
	api := account.New(p.users.service, p.users.guard, p.users.authorizer, s.log).WithProviders(p.users.providers)
	if !s.cfg.Auth.Enabled {
		return api.OpenRoutes(slices.Concat(first.OpenAuthRoutes(), third.OpenAuthRoutes())), api.AuthorizeOpen()
	}
	return api.Routes(), account.Authorize(p.users.authorizer)
}
