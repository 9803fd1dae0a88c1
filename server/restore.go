package server

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/backups/location"
	"github.com/rollcall-registry/rollcall/internal/backups/start"
	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/inspect"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// RestoreConfig has the settings that go with Config.Restore.
type RestoreConfig struct {
	Time     string `config:"restore-time" scope:"member" empty:"refuse" value:"time" unset:"the newest backup" help:"Restore the last backup that was made at or before this time, such as 2026-01-02T15:04:05Z."`
	Cluster  string `config:"restore-cluster" scope:"member" empty:"refuse" value:"id" help:"ID of the cluster whose backup to restore. To list the IDs, run rollcall backups. It is required if the folder or bucket has backups of unrelated clusters."`
	Identity string `config:"restore-identity" scope:"member" empty:"refuse" value:"file" help:"File with the age private key that decrypts the backup."`
	IfEmpty  bool   `config:"restore-if-empty" scope:"member" bare:"true" help:"If a server or a whole cluster starts without data, restore the newest backup of this site from backup-to. Without backups it starts empty. You can leave this setting on."`
}

// idLength is the number of hexadecimal digits in the ID of a cluster.
const idLength = 32

// validateRestore returns an error that lists everything wrong with the settings of a restore.
func (c Config) validateRestore() error {
	options := c.RestoreOptions
	if c.Restore == "" && (options.Time != "" || options.Cluster != "") {
		return errors.New("restore-time, restore-cluster: they have no effect without restore")
	}
	var errs []error
	if !c.Backups.Enabled() && (options.IfEmpty || len(c.StartEmpty) > 0) {
		errs = append(errs, errors.New("restore-if-empty, start-empty: they have no effect without backup-to"))
	}
	for _, id := range c.StartEmpty {
		if _, err := hex.DecodeString(id); err != nil || len(id) != idLength {
			errs = append(errs, fmt.Errorf("start-empty: %.64q is not the ID of a cluster; copy the %d-digit ID from the server's log or from `rollcall backups`", id, idLength))
		}
	}
	if err := location.Check(c.Restore); err != nil {
		errs = append(errs, fmt.Errorf("restore: %w", err))
	}
	if _, err := options.until(); err != nil {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// until returns the zero time if the newest backup is wanted.
func (c RestoreConfig) until() (time.Time, error) {
	if c.Time == "" {
		return time.Time{}, nil
	}
	t, err := textvalue.ParseZonedTime(c.Time, time.Now())
	if err != nil {
		return t, fmt.Errorf("restore-time: %q %w", c.Time, err)
	}
	return t, nil
}

// firstRestore is the restore of a server that starts with a new data directory.
type firstRestore struct {
	// isNew is true if the data directory has never had data.
	isNew bool
	// loaded is set when this server has loaded the backup.
	loaded bool
	file   string // the name of the loaded backup
	source backups.Source
	// due is false if no backup is named, or if an earlier start has dealt with it.
	due    bool
	backup *backups.Backup // nil until it is opened
	// empty is nil unless the server may have to start a cluster without a named backup.
	empty *emptyStart
}

// planRestore decides whether this start restores a backup. The caller closes the result.
//
// A standalone server opens the backup at once, so that a wrong name or key leaves its directory
// untouched. A member waits until it knows that it is the seeder: one that only joins must not depend
// on the location.
func (s *Server) planRestore(ctx context.Context, dir *datadir.Dir) (*firstRestore, error) {
	source, err := s.restoreSource()
	if err != nil {
		return nil, err
	}
	if err := s.checkRepeatedDrill(ctx); err != nil {
		return nil, err
	}
	r := &firstRestore{source: source}
	check := func() error {
		if s.cfg.Cluster.Enabled() || s.cfg.Restore == "" {
			return nil
		}
		return s.openBackup(ctx, r)
	}
	isNew, err := consensus.IsNew(dir.Path(raftDir))
	if err != nil {
		return nil, err
	}
	r.isNew = isNew
	if r.due, err = state.PlanRestore(dir, isNew, s.cfg.wantsRestore(dir.Path("."), isNew), check, s.logger); err != nil {
		r.close()
		return nil, err
	}
	if s.cfg.Restore == "" && (isNew || r.due) {
		r.empty = s.newEmptyStart(dir.ID())
	}
	return r, nil
}

func (s *Server) restoreSource() (backups.Source, error) {
	options := s.cfg.RestoreOptions
	until, err := options.until()
	return backups.Source{Location: s.cfg.Restore, Until: until, Cluster: options.Cluster, IdentityFile: options.Identity, Getenv: s.getenv}, err
}

// wantsRestore reports whether a start with a data directory looks for a backup. isNew is true if the directory
// has never had data.
func (c Config) wantsRestore(dataDir string, isNew bool) bool {
	ifEmpty := c.RestoreOptions.IfEmpty
	// Any choice continues the start of a server that has waited with restore-if-empty.
	resumes := state.AwaitsRestore(dataDir) && (ifEmpty || len(c.StartEmpty) > 0 || c.BackupsOff)
	return c.Restore != "" || ifEmpty && isNew || resumes
}

// openBackup opens the backup of r, unless it is open.
func (s *Server) openBackup(ctx context.Context, r *firstRestore) error {
	if r.backup != nil {
		return nil
	}
	if err := r.open(ctx); err != nil || s.cfg.Restore == "" || !s.cfg.Backups.Enabled() {
		return err
	}
	return s.checkNoRepetition(ctx, r.backup)
}

// checkNoRepetition lets settings that name a backup count once. They outlast the disks, so only backup-to can tell
// that they were used before. The start fails instead of choosing, because the operator may want the old data again.
func (s *Server) checkNoRepetition(ctx context.Context, backup *backups.Backup) error {
	chosen := s.cfg.RestoreOptions.Time
	if age, err := textvalue.ParseDuration(chosen); err == nil && chosen != "" {
		return fmt.Errorf("restore-time: %q is an age, so it would also drop the newest changes at each later restore; write the time, such as %s",
			chosen, time.Now().Add(-age.Abs()).UTC().Format(time.RFC3339))
	}
	info, whole, err := consensus.PeekBackup(backup.Reader)
	if err != nil {
		return fmt.Errorf("restore %s: %w", backup.Name, err)
	}
	backup.Reader = whole
	starter := s.starter()
	survey := s.surveyInTime(ctx, starter)
	if survey.Unreadable != "" {
		s.logger.Warn("cannot read backup-to, so it is unknown whether it has newer data than the backup to restore", "err", survey.Unreadable)
	}
	later, repeats := start.Repeats(info.Time, survey, starter.Settings)
	if !repeats {
		return nil
	}
	// The advice names no line to keep, because a confirmation may have replaced the one that began with the restore.
	return fmt.Errorf("restore: %s was restored before, and backup-to has later backups, such as one from %s. "+
		"To keep their changes, remove --restore-time and --restore-cluster, and give --restore the location of backup-to. "+
		"To drop them and restore the old backup again, add --start-empty %s", backup.Name, later.Time.UTC().Format(time.RFC3339), later.Line)
}

func (r *firstRestore) open(ctx context.Context) (err error) {
	r.backup, err = backups.Open(ctx, r.source)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, backups.ErrNoIdentity):
		return fmt.Errorf("restore: %w; specify the private key file with --restore-identity", err)
	case errors.Is(err, backups.ErrSeveralClusters):
		return fmt.Errorf("restore: %w; compare them with `rollcall backups`, and choose one with --restore-cluster", err)
	}
	return fmt.Errorf("restore: %w", err)
}

func (r *firstRestore) close() {
	if r.backup != nil {
		_ = r.backup.Close() // it was only read
		r.backup = nil
	}
}

// restoreFirst loads the backup if that is the task of this server. The log must be ready, and nothing
// may have been proposed yet.
func (s *Server) restoreFirst(ctx context.Context, r *firstRestore, log *state.Log) error {
	if !r.due {
		return nil
	}
	if !log.IsSeeder() {
		return log.SkipRestore()
	}
	if r.empty != nil {
		r.source = r.empty.await(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if r.source.Location == "" {
			return log.CancelRestore()
		}
	}
	defer r.close()
	if err := s.openBackup(ctx, r); err != nil {
		return err
	}
	s.logger.Info("restoring a backup", "file", r.backup.Name)
	if err := log.RestoreAtStart(r.backup, r.backup.Line(), r.backup.Encrypted); err != nil {
		return fmt.Errorf("restore %s: %w", r.backup.Name, err)
	}
	r.loaded = true
	r.file = r.backup.Name
	return nil
}

// restoreFacts describes a restore for the accounts; see [state.Log.OnRestore].
func restoreFacts(log *state.Log, backup, saved consensus.BackupInfo, inDoubt bool) auth.Restore {
	first := log.FirstRestore()
	facts := auth.Restore{
		Server: log.ClusterID(), Maker: cmp.Or(backup.Cluster, backup.ID), Made: backup.Time.UnixMilli(),
		FirstMaker: first.Cluster, FirstMade: first.Made.UnixMilli(), InDoubt: inDoubt,
	}
	if !saved.Time.IsZero() {
		facts.Saved = saved.Time.UnixMilli()
	}
	return facts
}

// noteRestore tells the waits for clients, the judge of problems and the operator that this start has loaded a backup.
func (s *Server) noteRestore(c *components) {
	c.waits.NoteRestore(time.Now())
	c.problems.NoteRestore()
	for _, note := range inspect.RevivedMaintenance(nil, c.core.Marks(), time.Now()) {
		s.logger.Warn("the backup has an address in maintenance", "why", note)
	}
	for _, note := range c.directory.TakeRestoreNotes() {
		s.logger.Warn("the restore has changed credentials of the backup", "why", note)
	}
	note := c.siteState.RestoreNote()
	if note != "" {
		s.logger.Warn("the restored site is a follower, so it copies its configurations from the primary site", "why", note)
	}
}

// restoreProblems returns the problem of a setting that would stop the next restore; see
// [Server.checkNoRepetition].
func (c Config) restoreProblems() []problem.Problem {
	var setting string
	switch {
	case c.Backups.Enabled() && c.RestoreOptions.Time != "":
		setting = "restore-time"
	case c.Backups.Enabled() && backups.NamesFile(c.Restore):
		setting = "restore"
	default:
		return nil
	}
	return []problem.Problem{{
		Kind: opsv1.KindRestoreSetting, Subject: setting, Severity: problem.Warning,
		Summary: problem.Textf("The setting %s still selects an old backup.", "设置 %s 仍然指向一份旧备份。", setting),
		Cause:   problem.Textf("If the disks are lost again, the servers will not start until you choose a backup.", "下次磁盘丢失后，服务端在你选定备份之前不会启动。"),
		Advice:  problem.Textf("Remove the setting and restart the servers. restore-if-empty is safe to leave on.", "请删除该设置并重启服务端。restore-if-empty 可以一直保留。"),
	}}
}
