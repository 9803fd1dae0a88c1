package backups

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/backups/location"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Status returns the state of the backups. It does no I/O, and may not know of the latest changes.
func (s *Scheduler) Status() opsv1.BackupStatus {
	at := s.currentPlace()
	if at.store == nil {
		return opsv1.BackupStatus{State: opsv1.BackupsOff}
	}
	p := s.currentProgress()
	status := opsv1.BackupStatus{
		Location: at.store.String(), Bucket: location.IsURL(at.To), Encrypted: len(at.Recipients) > 0, SameDisk: at.sameDisk.Load(),
		IntervalMillis: at.Interval.Milliseconds(), Last: p.Last.Backup, WaitingMillis: p.Waiting.Milliseconds(), Error: p.Failure,
	}
	if status.Last != nil {
		status.AgeMillis = max(s.now().UnixMilli()-status.Last.Time, 0)
	}
	step, holds := s.Holding()
	switch {
	case holds:
		status.State = opsv1.BackupsFailing
		status.Error = errHolding.Error()
		status.Advice = step.Words().Advice.EN
	case p.LeaderUnable:
		status.State = opsv1.BackupsFailing
		status.Error = "backup-to is not set on the leader"
	case p.Failure != "":
		status.State = opsv1.BackupsFailing
		status.ErrorCode = phrase.Decode[opsv1.Phrase](p.FailureCode)
	case at.isOld(p):
		status.State = opsv1.BackupsOld
	case !p.Known || status.Last == nil || !s.deps.Log.HasLeader():
		status.State = opsv1.BackupsUnknown
	default:
		status.State = opsv1.BackupsOK
	}
	return status
}

// ComparedStatus is like [Scheduler.Status], but knows of all changes that were acknowledged before
// the call, and looks whether the last backup is still there. Its cost grows with the number of records.
func (s *Scheduler) ComparedStatus(ctx context.Context) opsv1.BackupStatus {
	at := s.currentPlace()
	// The digest must be of the backup that the status describes, or of an older one.
	last := s.currentProgress().Last
	status := s.Status()
	if status.State != opsv1.BackupsOK {
		return status
	}
	select {
	case s.comparing <- struct{}{}:
		defer func() { <-s.comparing }()
	case <-ctx.Done():
		status.State = opsv1.BackupsUnknown
		return status
	}
	s.checkDisk(at)
	status.SameDisk = at.sameDisk.Load()
	if err := checkStored(ctx, at.store, last); err != nil {
		status.State = opsv1.BackupsUnknown
		status.Error = err.Error()
		status.ErrorCode = phrase.Decode[opsv1.Phrase](phrase.Of(err).Code)
		return status
	}
	if status.WaitingMillis > 0 {
		return status
	}
	digest, err := s.currentDigest(ctx)
	if err != nil {
		status.State = opsv1.BackupsUnknown
	} else if digest != last.Digest {
		status.WaitingMillis = 1 // a change waits, but the scheduler has not noticed it yet
	}
	return status
}

// checkStored returns an error if the last backup is gone, or was modified and is now damaged.
func checkStored(ctx context.Context, store location.Reader, last lastBackup) error {
	if last.Backup == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	modified, err := modifiedAt(ctx, store, last.Backup.File)
	if err != nil || last.Modified.IsZero() || modified.Equal(last.Modified) {
		return err
	}
	id, suffix, _ := parseName(last.Backup.File) // the leader has made the name
	e := entry{backupID: id, suffix: suffix, size: last.Backup.Bytes}
	m, err := readManifest(ctx, store, e)
	if err != nil {
		return err
	}
	return readBack(ctx, store, e, m)
}

// checkTimeout limits how long a request waits for the location.
const checkTimeout = 5 * time.Second

// currentDigest returns the digest of a state that has all acknowledged changes.
func (s *Scheduler) currentDigest(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if err := s.deps.Log.Sync(ctx); err != nil {
		return "", err
	}
	return s.deps.Data.Digest()
}

// isOld reports whether a change has waited for two intervals.
func (p *place) isOld(state progress) bool { return state.Waiting >= 2*p.Interval }

// Failures returns the number of failed attempts of this server.
func (s *Scheduler) Failures() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failures
}
