package state

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// A restore saves the state that it replaces as a backup, in a file of the data directory
// named before-restore-TIME. The newest keptReplaced files are kept.
const (
	replacedPrefix = "before-restore-"
	replacedTime   = "20060102T150405.000Z"
	keptReplaced   = 3
)

// ErrClustered is returned by [Log.Restore] on a member of a cluster, except on its seeder.
var ErrClustered = errors.New("a member of a cluster cannot restore a backup")

// Restored is the result of a restore.
type Restored struct {
	consensus.BackupInfo
	// Replaced is the path of a backup of the former state.
	Replaced string
	// Kept names the sections that the backup lacks, and whose former data has therefore stayed.
	Kept []string
}

// Restore replaces the durable state with a backup. If the backup is damaged, the error wraps
// [consensus.ErrBadBackup]. If it wraps [consensus.ErrUncertain], the backup of the former state stays, and the
// result names it. Any other fault of the disk is returned as a refusal for the client; see [Log.Unavailable].
func (l *Log) Restore(r io.Reader) (Restored, error) {
	restored, err := l.restore(r, true)
	if ownFault(err) != "" && !errors.Is(err, consensus.ErrUncertain) {
		err = l.Unavailable(err)
	}
	return restored, err
}

// restore implements [Log.Restore]. keep says whether the former state is saved.
func (l *Log) restore(r io.Reader, keep bool) (Restored, error) {
	if err := l.checkWritable(); err != nil {
		return Restored{}, err
	}
	if !l.IsSeeder() {
		return Restored{}, ErrClustered
	}
	l.restoring.Lock()
	defer l.restoring.Unlock()
	l.restored = Restored{}
	l.keepReplaced = keep
	defer l.resume()
	info, err := l.Log.Restore(r)
	if errors.Is(err, consensus.ErrUncertain) {
		l.logger.Error("a restore was not confirmed, and may take effect at the next start", "previous_state", l.restored.Replaced, "err", err)
		return Restored{Replaced: l.restored.Replaced}, err
	}
	if err != nil {
		if l.restored.Replaced != "" {
			_ = os.Remove(l.restored.Replaced) // nothing was replaced, so the file is not needed
		}
		return Restored{}, err
	}
	l.removeOldReplaced()
	l.restored.BackupInfo = info
	return l.restored, nil
}

// notingTable is a [Table] that tells its log which domains a restore keeps.
type notingTable struct {
	Table
	log *Log
}

// Complete implements [consensus.BackupFSM]. The Raft log calls it during Restore.
func (t notingTable) Complete(backup io.Reader) func(io.Writer) error {
	return t.complete(backup, func(d Domain) { t.log.restored.Kept = append(t.log.restored.Kept, d.Section) })
}

// beforeRestore is called by the Raft log before it replaces the state. The backup has arrived by then, so a slow upload
// pauses nothing.
func (l *Log) beforeRestore(backup consensus.BackupInfo) error {
	for _, d := range l.cfg.Domains {
		if pausing, ok := d.FSM.(PausingFSM); ok {
			l.paused = append(l.paused, pausing.PauseChanges())
		}
	}
	saved, err := l.saveReplaced()
	if err == nil && l.onRestore != nil {
		l.onRestore(backup, saved)
	}
	return err
}

// OnRestore sets a function that each restore calls before the domains adapt the backup. saved describes the backup of the
// replaced state, and is zero for a restore at the start. Call OnRestore before the log runs.
func (l *Log) OnRestore(f func(backup, saved consensus.BackupInfo)) { l.onRestore = f }

func (l *Log) resume() {
	for _, resume := range l.paused {
		resume()
	}
	l.paused = nil
}

// saveReplaced writes the current state to a file.
func (l *Log) saveReplaced() (saved consensus.BackupInfo, err error) {
	if !l.keepReplaced {
		return saved, nil
	}
	path := l.cfg.Dir.Path(replacedPrefix + time.Now().UTC().Format(replacedTime))
	err = datadir.WriteFile(path, func(w io.Writer) (err error) {
		saved, err = l.Backup(w)
		return err
	})
	if err == nil {
		l.restored.Replaced = path
	}
	return saved, err
}

// AutomaticBackups returns the paths of the earlier states that restores and upgrades have saved in the data directory.
func (l *Log) AutomaticBackups() (paths []string) {
	files, _ := os.ReadDir(l.cfg.Dir.Path(".")) // a directory that cannot be read also fails its purge
	for _, file := range files {
		if name := file.Name(); strings.HasPrefix(name, replacedPrefix) || strings.HasPrefix(name, "before-format-") {
			paths = append(paths, filepath.Join(l.cfg.Dir.Location(), name))
		}
	}
	return paths
}

func (l *Log) removeOldReplaced() {
	files, _ := filepath.Glob(l.cfg.Dir.Path(replacedPrefix + "*")) // sorted by name, and thus by time
	files = slices.DeleteFunc(files, func(path string) bool {
		_, err := time.Parse(replacedTime, strings.TrimPrefix(filepath.Base(path), replacedPrefix))
		return err != nil // an operator has made or renamed the file
	})
	for _, path := range files[:max(len(files)-keptReplaced, 0)] {
		if err := os.Remove(path); err != nil {
			l.logger.Warn("cannot delete an old backup that the server made automatically before a restore", "err", err)
		}
	}
}

// Digest returns a hash of the durable state, without the domains that are bookkeeping. It is the
// same on all members, and after a restart. Its cost grows with the number of records, but not with
// the size of configurations.
func (l *Log) Digest() (string, error) {
	var write func(io.Writer) error
	l.BetweenCommands(func() { write = l.cfg.Domains.withoutBookkeeping().Comparable() })
	return digestOf(write)
}

// BackupWithDigest writes a backup, and returns the [Log.Digest] of the state in it. observe is called
// at the moment at which that state is captured, and must return quickly.
func (l *Log) BackupWithDigest(w io.Writer, observe func()) (digest string, err error) {
	var write func(io.Writer) error
	_, err = l.ObservedBackup(w, func() {
		write = l.cfg.Domains.withoutBookkeeping().Comparable()
		observe()
	})
	if err != nil {
		return "", err
	}
	return digestOf(write)
}

func (t Table) withoutBookkeeping() Table {
	return slices.DeleteFunc(slices.Clone(t), func(d Domain) bool { return d.Bookkeeping })
}

func digestOf(write func(io.Writer) error) (string, error) {
	hash := sha256.New()
	if err := write(hash); err != nil {
		return "", err
	}
	return hex.EncodeToString(hash.Sum(nil)), nil
}

// Export writes the durable state of the domains that are not secret, one JSON object on each
// line. Commands are applied meanwhile, so the Backup method of these domains must be safe for
// concurrent use.
func (l *Log) Export(w io.Writer) error {
	public := slices.DeleteFunc(slices.Clone(l.cfg.Domains), func(d Domain) bool { return d.Secret })
	return public.capture(FSM.Backup)(w)
}
