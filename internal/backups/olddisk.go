package backups

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/rollcall-registry/rollcall/internal/backups/location"
)

// The number of each backup is noted with the data before that backup is written. So a higher number in
// the location shows that the data is an old copy, such as a volume snapshot. A standalone server notes
// the number in a file, and a cluster in its log, because others write backups while a member is down.

// lastNumberFile is the file of the data directory that has a [lastNumber].
const lastNumberFile = "last-backup"

// lastNumber is the highest number that the backups of this server may have in the location To.
type lastNumber struct {
	To     string `json:"to"`
	Number int64  `json:"number"`
}

// ErrOldData is wrapped by the error for a data directory that is older than the backups of its server.
var ErrOldData = errors.New("the data directory is older than its backups")

func (s *Scheduler) lastNumberPath() string { return filepath.Join(s.deps.DataDir, lastNumberFile) }

// readLastNumber returns the zero value if no number is noted.
func (s *Scheduler) readLastNumber() (last lastNumber) {
	if s.deps.Others != nil {
		last.To, last.Number = s.deps.Numbers.LastBackup()
		return last
	}
	text, err := os.ReadFile(s.lastNumberPath())
	if err != nil || json.Unmarshal(text, &last) != nil {
		return lastNumber{}
	}
	return last
}

// noteNumber stores the highest number that the backups in a place may have.
func (s *Scheduler) noteNumber(ctx context.Context, p *place, number int64) error {
	if s.deps.Others != nil {
		return s.deps.Numbers.NoteBackup(ctx, p.To, number)
	}
	last := lastNumber{To: p.To, Number: number}
	if last == s.readLastNumber() {
		return nil
	}
	text, _ := json.Marshal(last) // it has only a string and a number
	if err := location.WriteFile(s.lastNumberPath(), text); err != nil {
		s.log.Warn("cannot store the number of the last backup; an old copy of this data directory would go unnoticed", "err", err)
		s.forgetNumber()
	}
	return nil
}

// nextNumber returns the number of the backup that follows the highest one in a place. The number in the
// log never goes back, so backups that were moved away leave a gap.
func (s *Scheduler) nextNumber(p *place, highest int64) int64 {
	if last := s.readLastNumber(); last.To == p.To {
		return max(highest+1, last.Number)
	}
	return highest + 1
}

// forgetNumber removes a number that later backups would exceed.
func (s *Scheduler) forgetNumber() {
	if err := os.Remove(s.lastNumberPath()); err != nil && !errors.Is(err, os.ErrNotExist) {
		s.log.Warn("cannot remove the number of the last backup", "err", err)
	}
}

// checkNumber returns an error if l, the listing of the location to, has a later backup than the noted one.
func (s *Scheduler) checkNumber(ctx context.Context, to string, l listing) error {
	newest, found := l.newest(s.deps.Log.ClusterID())
	last := s.readLastNumber()
	if !found || last.To != to || newest.number <= last.Number {
		return nil
	}
	if s.deps.Others == nil {
		return fmt.Errorf("%w: another copy of it wrote the backup of %s. Start the server with the newer directory, "+
			"or with an empty one and --restore with the value of --backup-to. To go on with the older data, delete the file %s",
			ErrOldData, newest.time.Format(timeFormat), s.lastNumberPath())
	}
	// This member may only be behind its cluster.
	if err := s.deps.Log.Sync(ctx); err != nil {
		return err
	}
	last = s.readLastNumber()
	if last.To != to || newest.number <= last.Number {
		return nil
	}
	return fmt.Errorf("%w: another copy of this cluster wrote the backup %s. Start all members with their newer directories, "+
		"or with empty ones and --restore with the value of --backup-to. To go on with the older data, "+
		"move the files of this cluster whose names end in a number above %d out of backup-to",
		ErrOldData, newest.file(), last.Number)
}

// CheckDataDir returns an error that wraps [ErrOldData] if the data directory is an old copy. Any other
// error means that the location or the leader does not answer. It may be called before [Scheduler.Run],
// but in a cluster only when the log is ready.
func (s *Scheduler) CheckDataDir(ctx context.Context) error {
	settings := s.deps.Settings()
	if !settings.Enabled() || s.readLastNumber().To != settings.To {
		return nil
	}
	store, err := s.open(settings.To)
	if err != nil {
		return err
	}
	defer store.Close()
	l, err := readListing(ctx, store)
	if err != nil {
		return err
	}
	return s.checkNumber(ctx, settings.To, l)
}
