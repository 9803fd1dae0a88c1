package server

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/backups/location"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// WithEnvironment sets the function that provides the environment variables of AWS, for backups in a
// bucket. The default is [os.Getenv].
func WithEnvironment(getenv func(name string) string) Option {
	return func(s *Server) { s.getenv = getenv }
}

// validateBackups returns an error that lists everything wrong with the settings of backups.
func (c Config) validateBackups() error {
	if !c.Backups.Enabled() || location.IsURL(c.Backups.To) {
		return c.Backups.Validate()
	}
	// Abs fails only without a working directory, and then Rel does too.
	dataDir, _ := filepath.Abs(c.DataDir)
	folder, _ := filepath.Abs(c.Backups.To)
	if below, err := filepath.Rel(dataDir, folder); err == nil && filepath.IsLocal(below) {
		inside := fmt.Errorf("backup-to: %s is inside the data directory, and would be lost with it; choose a folder on another disk", c.Backups.To)
		return errors.Join(inside, c.Backups.Validate())
	}
	return c.Backups.Validate()
}

// newBackups returns the scheduler of backups. A member without a location has one too, because it may
// have to act on the settings in force.
func (s *Server) newBackups(c *cores) (*backups.Scheduler, error) {
	if s.cfg.Backups.Enabled() {
		store, err := location.Open(s.cfg.Backups.To, s.getenv) // the environment may name a wrong endpoint
		if err != nil {
			return nil, fmt.Errorf("backup-to: %w", err)
		}
		store.Close()
	}
	return backups.NewScheduler(backups.Deps{
		Data: backupData{c.log, c.domains}, Log: c.taskLog(), Numbers: c.keeper,
		Settings: c.inForce.ofBackups, Others: c.others(),
		DataDir: c.dir.Path("."), Getenv: s.getenv, Logger: s.logger,
	}), nil
}

// backupData implements [backups.Data] with the log.
type backupData struct {
	*state.Log
	domains domains
}

// Origin implements [backups.Data].
func (b backupData) Origin() backups.Origin { return backups.Origin(b.FirstRestore()) }

// Backup implements [backups.Data].
func (b backupData) Backup(w io.Writer) (digest string, contents opsv1.BackupContents, err error) {
	digest, err = b.BackupWithDigest(w, func() {
		contents = opsv1.BackupContents{
			Configs:    b.domains.configState.Usage().Configs,
			Instances:  int(b.domains.store.Counts().Persistent),
			Namespaces: len(b.domains.store.Namespaces()),
			Users:      len(b.domains.directory.Users()),
		}
	})
	return digest, contents, err
}
