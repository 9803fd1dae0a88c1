package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/backups/location"
	"github.com/rollcall-registry/rollcall/internal/backups/start"
	"github.com/rollcall-registry/rollcall/internal/container"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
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
	scheduler := backups.NewScheduler(backups.Deps{
		Data: backupData{c.log, c.domains}, Log: c.taskLog(), Ledger: c.keeper,
		Settings: c.inForce.ofBackups, Others: c.others(), Starter: s.starter(), Hold: c.configState.Hold, Host: func() string { return s.hostName().EN },
		DescribeEndOfHold: c.configs.DescribeEndOfHold, Written: c.audit.BackupWritten,
		IsPromoted: c.siteState.IsPromoted, DataDir: backupNotesDir(c.dir), Getenv: s.getenv, Logger: s.logger,
	})
	c.keeper.ConfirmAlso(scheduler)
	c.log.OnRestore(func(backup, saved consensus.BackupInfo) {
		facts := restoreFacts(c.log, backup, saved, scheduler.InDoubt())
		for _, n := range c.core.Namespaces() {
			facts.Namespaces = append(facts.Namespaces, n.ID)
		}
		c.directory.ExpectRestore(facts)
	})
	return scheduler, nil
}

// starter returns the settings with which this server starts.
func (s *Server) starter() backups.Starter {
	cfg := s.cfg
	return backups.Starter{
		To: cfg.withLeaderValues(cfg.leaderValues()).Backups.To, IdentityFile: cfg.RestoreOptions.Identity, Getenv: s.getenv,
		Settings: start.Settings{
			Restore: cfg.Restore != "", RestoreIfEmpty: cfg.RestoreOptions.IfEmpty, StartEmpty: cfg.StartEmpty,
			Site: cfg.Sites.SiteName(), Follows: len(cfg.Sites.Follow) > 0,
			Clustered: cfg.Cluster.Enabled(), Joins: len(cfg.Cluster.Join) > 0, Expect: cfg.Cluster.Expect, IsScaled: container.InKubernetes(s.getenv),
		},
	}
}

// hostName names this server for operators, also before it listens: by its machine and its address.
func (s *Server) hostName() problem.Text {
	address := s.ownAddress()
	name, err := os.Hostname()
	if err != nil || strings.HasPrefix(address, name+":") {
		return problem.Untranslated(address)
	}
	return problem.Textf("%s at %s", "%s（%s）", name, address)
}

// ownAddress returns the address at which clients reach this server, or will reach it.
func (s *Server) ownAddress() string {
	listeners := s.Addrs().HTTP
	if len(listeners) > 0 || s.cfg.Advertise != "" {
		host, port := s.cfg.advertised(listeners)
		return net.JoinHostPort(host, strconv.Itoa(port))
	}
	host, port, _ := net.SplitHostPort(s.cfg.Listen[0]) // it was validated
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host, _ = os.Hostname() // the port alone will do
	}
	return net.JoinHostPort(host, port)
}

// checkData makes the server hold if its data is older than its backups. A location that is down or slow does not
// hold back a server that has data; the leader then checks before its first backup.
func (s *Server) checkData(ctx context.Context, scheduler *backups.Scheduler) {
	scheduler.Loaded()
	visitor := backups.StartVisitor(ctx, func(ctx context.Context) { _ = scheduler.CheckData(ctx) })
	defer s.stopVisitor(visitor)
	visitor.Wait(ctx, firstAnswerTime)
}

// stopVisitor ends a look at the location of backups.
func (s *Server) stopVisitor(visitor *backups.Visitor) {
	if !visitor.Stop(firstAnswerTime) {
		s.logger.Warn("the backup location does not answer; continuing without it")
	}
}

// backupData implements [backups.Data] with the log.
type backupData struct {
	*state.Log
	domains domains
}

// Origin implements [backups.Data].
func (b backupData) Origin() backups.Origin { return backups.Origin(b.FirstRestore()) }

// Present implements [backups.Data].
func (b backupData) Present() (configs int, changed time.Time) {
	for _, c := range b.domains.configState.ChangesSince(0).Configs {
		if at := time.UnixMilli(c.Newest().At); at.After(changed) {
			changed = at
		}
	}
	return b.domains.configState.Usage().Configs, changed
}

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
