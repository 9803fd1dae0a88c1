package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth/identity/ldap"
	"github.com/rollcall-registry/rollcall/internal/auth/identity/oidc"
	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/backups/start"
	"github.com/rollcall-registry/rollcall/internal/sites"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
)

// Check reports whether a server with cfg could read its certificates and secrets and use its data
// directory, and describes the directory. It changes nothing. If a running server uses the directory,
// the durable log is not verified. The description ends with a line for each warning.
func Check(cfg Config) (string, error) {
	if err := cfg.Validate(); err != nil {
		return "", err
	}
	description, dirErr := state.CheckDir(cfg.DataDir, raftDir)
	warnings, filesErr := cfg.checkFiles()
	if err := errors.Join(filesErr, dirErr, cfg.checkMemberDir()); err != nil {
		return "", err
	}
	if err := cfg.checkStoredAuthChoice(); err != nil {
		return "", err
	}
	for _, warning := range slices.Concat(warnings, cfg.Audit.Warnings(filepath.Join(cfg.DataDir, auditDir))) {
		description += "\nwarning: " + warning
	}
	return description, nil
}

// checkTime limits how long [CheckStart] waits for the location of backups.
const checkTime = 10 * time.Second

// CheckStart says in a few sentences what a start with cfg would do: serve, join, restore, hold, wait, or begin
// without data. It reads the location of backups, asks no other member, and changes nothing. The error is one
// with which the start would fail, or says that restore-if-empty lacks a fitting key. Call [Check] first.
func CheckStart(ctx context.Context, cfg Config, options ...Option) (string, error) {
	s, err := New(cfg, slog.New(slog.DiscardHandler), options...)
	if err != nil {
		return "", err
	}
	if err := cfg.checkRestoreKey(); err != nil {
		return "", err
	}
	if err := s.checkRepeatedDrill(ctx); err != nil {
		return "", err
	}
	starter := s.starter()
	// The location comes first, because a running server notes a number before it writes that backup.
	survey := s.surveyInTime(ctx, starter)
	disk, err := cfg.readDisk(starter)
	if err != nil {
		return "", err
	}
	founds, err := cfg.foundsWithData()
	if err != nil {
		return "", err
	}
	step := start.Decide(disk, survey, start.Peers{}, starter.Settings)
	if step.Action == start.Found || cfg.Auth.ResetAdmin {
		if err := cfg.Auth.checkNewAdmin(); err != nil {
			return "", err
		}
	}
	known := s.containerStateBeforeStart(disk.HasData || step.Action == start.Restore)
	// Unread data may have accounts, or lack configurations. In both cases it would be wrong to advise an open server.
	known.LoginsConfigured = known.LoginsConfigured || known.HasData
	s.showComposeLines(s.inspectContainer(), known)
	text := step.Words().String()
	switch {
	case founds && step.Action == start.Join:
		text = cfg.describeFounding()
	case founds:
		text = cfg.describeFounding() + " " + text
	case cfg.Cluster.Enabled() && !disk.HasData:
		text += " If the servers in --join already form a cluster, this server joins that cluster."
	}
	return text, nil
}

func (s *Server) surveyInTime(ctx context.Context, starter backups.Starter) start.Survey {
	var survey start.Survey
	visitor := backups.StartVisitor(ctx, func(ctx context.Context) { survey = starter.Survey(ctx) })
	defer s.stopVisitor(visitor)
	if !visitor.Wait(ctx, checkTime) {
		return start.Survey{Unreadable: fmt.Sprintf("it has not answered within %v", checkTime)}
	}
	return survey
}

// readDisk describes the data directory without opening its log.
func (c Config) readDisk(starter backups.Starter) (start.Disk, error) {
	report, err := datadir.Check(c.DataDir)
	if err != nil {
		return start.Disk{}, err
	}
	isNew, err := consensus.IsNew(filepath.Join(c.DataDir, raftDir))
	if err != nil {
		return start.Disk{}, err
	}
	restores, err := state.RestoreIsDue(c.DataDir, isNew, c.wantsRestore(c.DataDir, isNew))
	if err != nil || isNew || restores {
		return start.Disk{}, err
	}
	return starter.ReadDisk(c.DataDir, report.ID), nil
}

// checkRestoreKey returns an error if restore-if-empty could not decrypt the backups that the server writes.
func (c Config) checkRestoreKey() error {
	if !c.RestoreOptions.IfEmpty {
		return nil
	}
	recipients, err := backups.ParseRecipients(c.Backups.Recipients)
	if err == nil {
		err = recipients.CheckIdentity(c.RestoreOptions.Identity)
	}
	if err != nil {
		return fmt.Errorf("restore-identity: %w; restore-if-empty needs the private key of a backup-recipient", err)
	}
	return nil
}

// checkFiles reads the files that every start needs, and returns an error that lists all their faults.
// It also refuses the certificates that are invalid for every client, and warns of those that some may refuse. It makes no connection.
func (c Config) checkFiles() (warnings []string, _ error) {
	silent := slog.New(slog.DiscardHandler)
	certificates := certs.NewSet(silent)
	certificates.UseStorage(acceptedCerts{dir: c.DataDir, readOnly: true})
	_, tlsErr := c.TLS.load(certificates)
	_, sitesErr := sites.NewClient(c.Sites, certificates, nil)
	faults := []error{tlsErr, sitesErr, c.Notify.CheckFiles()}
	if c.Cluster.Enabled() {
		_, err := c.Cluster.security(certificates)
		faults = append(faults, err)
	}
	if c.Auth.Enabled {
		_, err := c.Auth.admin()
		faults = append(faults, err)
	}
	if c.Auth.LDAP.Enabled() {
		_, err := ldap.New(c.Auth.LDAP, certificates, silent)
		faults = append(faults, err)
	}
	if c.Auth.OIDC.Enabled() {
		_, err := oidc.New(c.Auth.OIDC, certificates)
		faults = append(faults, err)
	}
	faults = append(faults, certificates.Check())
	return certificates.Warnings(), errors.Join(faults...)
}
