package server

import (
	"errors"
	"log/slog"

	"github.com/rollcall-registry/rollcall/internal/identity/ldap"
	"github.com/rollcall-registry/rollcall/internal/identity/oidc"
	"github.com/rollcall-registry/rollcall/internal/sites"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// Check reports whether a server with cfg could read its certificates and secrets and use its data
// directory, and describes the directory. It changes nothing. If a running server uses the directory,
// the durable log is not read.
func Check(cfg Config) (string, error) {
	if err := cfg.Validate(); err != nil {
		return "", err
	}
	description, dirErr := state.CheckDir(cfg.DataDir, raftDir)
	if err := errors.Join(cfg.checkFiles(), dirErr); err != nil {
		return "", err
	}
	return description, nil
}

// checkFiles reads the files that every start needs, and returns an error that lists all their faults.
// It makes no connection.
func (c Config) checkFiles() error {
	silent := slog.New(slog.DiscardHandler)
	_, _, tlsErr := c.TLS.load(silent)
	_, sitesErr := sites.NewClient(c.Sites, nil)
	faults := []error{tlsErr, sitesErr, c.Notify.CheckFiles()}
	if c.Cluster.Enabled() {
		_, err := c.Cluster.security()
		faults = append(faults, err)
	}
	if c.Auth.Enabled {
		_, err := c.Auth.admin()
		faults = append(faults, err)
	}
	if c.Auth.LDAP.Enabled() {
		_, err := ldap.New(c.Auth.LDAP, silent)
		faults = append(faults, err)
	}
	if c.Auth.OIDC.Enabled() {
		_, err := oidc.New(c.Auth.OIDC)
		faults = append(faults, err)
	}
	return errors.Join(faults...)
}
