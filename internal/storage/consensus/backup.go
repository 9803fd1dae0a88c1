package consensus

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// backupKind is the name and version in the header of a backup. In version 1 the head
// is a [BackupInfo] and the body is the output of [FSM].Snapshot.
var backupKind = datadir.Kind{Name: "backup", Version: 1}

// ErrBadBackup is wrapped by the errors that [Log.Restore] returns for an invalid
// backup. The state is unchanged then.
var ErrBadBackup = errors.New("this is not a valid backup")

// BackupInfo describes a backup.
type BackupInfo struct {
	Index uint64    `json:"index"` // of the last entry included
	Term  uint64    `json:"term"`
	ID    string    `json:"id"`   // the member that made it
	Time  time.Time `json:"time"` // when it was made
	// Cluster is the [Log.ClusterID] of that member; empty in backups of earlier versions.
	Cluster string `json:"cluster,omitempty"`
}

// Backup writes the current state to w, with checksums and an end mark, so that
// [Log.Restore] detects a truncated or changed copy. It needs no disk space and no
// leader, and proposals continue meanwhile. The captured state stays in memory until w
// has accepted all of it.
func (l *Log) Backup(w io.Writer) (BackupInfo, error) { return l.ObservedBackup(w, func() {}) }

// ObservedBackup is like [Log.Backup]. It calls observe when it captures the state, as
// [Log.BetweenCommands] does.
func (l *Log) ObservedBackup(w io.Writer, observe func()) (BackupInfo, error) {
	_, leave, err := l.enter()
	if err != nil {
		return BackupInfo{}, err
	}
	defer leave()
	write, info, err := l.fsm.captureBackup(observe)
	if err != nil {
		return BackupInfo{}, fmt.Errorf("capture the state: %w", err)
	}
	info.ID = l.cfg.ID
	info.Cluster = l.ClusterID()
	info.Time = time.Now().UTC()
	if err := datadir.WriteStream(w, backupKind, info, write); err != nil {
		return BackupInfo{}, fmt.Errorf("write backup: %w", err)
	}
	return info, nil
}

// BetweenCommands calls f while no command is applied, so that f sees a consistent state. f must
// return quickly, and must not call the log.
func (l *Log) BetweenCommands(f func()) {
	l.fsm.mu.Lock()
	defer l.fsm.mu.Unlock()
	f()
}

// ClusterID returns the ID of the cluster, which is that of its first member. A standalone server
// returns its own ID, and keeps that as the cluster's ID if it becomes the first member of one.
func (l *Log) ClusterID() string {
	if c := l.runningCluster(); c != nil {
		return c.self.Load().founder()
	}
	return l.cfg.ID
}

// Restore replaces the current state with that of a backup, durably. It first copies r
// to the disk, verifies it and has the state machine decode it. If r is truncated,
// changed, of another format or cannot be decoded, Restore returns an error and
// changes nothing. Proposals in progress fail. Restore blocks until it is done.
//
// [ErrUncertain] means that the next start may load the backup, unless a proposal succeeds before. All other errors
// mean that it will not.
//
// In a cluster, only the seeder may call it, before it proposes anything; see [Log.IsSeeder].
func (l *Log) Restore(r io.Reader) (BackupInfo, error) {
	n, leave, err := l.enter()
	if err != nil {
		return BackupInfo{}, err
	}
	defer leave()
	stopLogging := l.logSlowRestore()
	defer stopLogging()
	spool, err := os.CreateTemp(l.cfg.Dir, datadir.TempPattern("restore"))
	if err != nil {
		return BackupInfo{}, datadir.Explain("create a file in", l.cfg.Dir, err)
	}
	defer os.Remove(spool.Name())
	defer spool.Close()
	info, size, err := readBackup(r, diskWriter{spool})
	if err != nil {
		return BackupInfo{}, err
	}
	if err := l.replace(n, spool, info, size); err != nil {
		return BackupInfo{}, err
	}
	l.log.Info("restored a backup", "index", info.Index, "made_by", info.ID, "made_at", info.Time)
	return info, nil
}

// logSlowRestore logs the progress of a restore until stop is called.
func (l *Log) logSlowRestore() (stop func()) {
	done := make(chan struct{})
	var logging sync.WaitGroup
	logging.Go(func() {
		ticker := time.NewTicker(startLogEvery)
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
				l.log.Info("the restore is still running", "step", cmp.Or(l.fsm.loadingStep(), "reading and verifying the backup"))
			}
		}
	})
	return func() {
		close(done)
		logging.Wait()
	}
}

// replace installs the verified state in spool, which is size bytes long.
func (l *Log) replace(n *node, spool *os.File, info BackupInfo, size int64) error {
	if l.cfg.BeforeRestore != nil {
		if err := l.cfg.BeforeRestore(info); err != nil {
			return err
		}
	}
	snapshot, err := l.fsm.snapshotFromBackup(spool, size)
	if err == nil {
		defer l.fsm.decoded.Store(nil)
		err = l.fsm.decode(bufio.NewReader(io.NewSectionReader(snapshot, 0, snapshot.Size())))
	}
	if disk, ok := errors.AsType[*datadir.DiskError](err); ok {
		return disk
	}
	if err != nil {
		return fmt.Errorf("%w: its state cannot be decoded: %w", ErrBadBackup, err)
	}
	// A backup has no table of members, so the current table is kept. The commands that produced the backup's data
	// are unknown, hence the nil list.
	head, err := l.fsm.members.head(l.fsm.clock.known(), nil)
	if err != nil {
		return err
	}
	// The next index follows the greater of the backup's index and the current one.
	meta := &raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Index: info.Index, Size: int64(len(head)) + snapshot.Size()}
	return l.install(n, meta, io.MultiReader(bytes.NewReader(head), snapshot))
}

// install has the library store and load a snapshot. The library then appends an empty entry, and also fails if only
// that cannot be written.
func (l *Log) install(n *node, meta *raft.SnapshotMeta, snapshot io.Reader) error {
	l.fsm.loadsBackup.Store(true)
	defer l.fsm.loadsBackup.Store(false)
	before := l.fsm.restores.Load()
	n.snaps.writeErr.Store(nil)
	err := n.raft.Restore(meta, snapshot, 0)
	if err := l.fsm.lastRestoreError(); err != nil {
		return fmt.Errorf("restore backup: %w: %w", ErrUncertain, err)
	}
	switch {
	case err == nil:
		return nil
	case l.fsm.restores.Load() > before:
		l.log.Error("the backup is restored, but the next write to the log has failed", "err", err)
		// The failure has ended the leadership. Wait for the next election, because callers follow a restore with
		// changes, such as revocations.
		for end := time.Now().Add(4 * heartbeat); l.disk.get() != nil && time.Now().Before(end); {
			time.Sleep(lookEvery)
		}
		return nil
	case n.snaps.strays.exist():
		return fmt.Errorf("restore backup: %w: %w", ErrUncertain, err)
	}
	err = l.explain(err)
	if cause := n.snaps.writeErr.Load(); cause != nil && !errors.Is(err, ErrUncertain) {
		err = *cause
	}
	return fmt.Errorf("restore backup: %w", err)
}

// snapshotFromBackup returns the snapshot to install for the backup in the first size bytes of spool. A [BackupFSM]
// adds the parts of the state that backups omit, and the result is appended to spool.
func (m *raftFSM) snapshotFromBackup(spool *os.File, size int64) (*io.SectionReader, error) {
	backup := io.NewSectionReader(spool, 0, size)
	fsm, ok := m.fsm.(BackupFSM)
	if !ok {
		return backup, nil
	}
	m.mu.Lock()
	write := fsm.Complete(backup)
	m.mu.Unlock()
	if _, err := spool.Seek(size, io.SeekStart); err != nil {
		return nil, datadir.Explain("write", spool.Name(), err)
	}
	if err := write(diskWriter{spool}); err != nil {
		return nil, err
	}
	end, err := spool.Seek(0, io.SeekCurrent)
	return io.NewSectionReader(spool, size, end-size), datadir.Explain("write", spool.Name(), err)
}

// PeekBackup returns the description of the backup in r, and a reader of the whole backup.
func PeekBackup(r io.Reader) (info BackupInfo, whole io.Reader, err error) {
	var head bytes.Buffer
	if _, err := datadir.ReadStream(io.TeeReader(r, &head), backupKind, &info); err != nil {
		return info, nil, fmt.Errorf("%w: %w", ErrBadBackup, err)
	}
	return info, io.MultiReader(&head, r), nil
}

// readBackup verifies the backup in r and writes its state to w. It returns the size
// of the state in bytes. Write errors are returned as a [*datadir.DiskError].
func readBackup(r io.Reader, w io.Writer) (info BackupInfo, size int64, err error) {
	body, err := datadir.ReadStream(r, backupKind, &info)
	if err != nil {
		return info, 0, fmt.Errorf("%w: %w", ErrBadBackup, err)
	}
	size, err = io.Copy(w, body)
	if disk, ok := errors.AsType[*datadir.DiskError](err); ok {
		return info, size, disk
	}
	if err != nil {
		return info, size, fmt.Errorf("%w: %w", ErrBadBackup, err)
	}
	return info, size, nil
}

// diskWriter wraps write errors in a [*datadir.DiskError], so that callers can tell them
// from errors of the data being copied.
type diskWriter struct{ f *os.File }

func (w diskWriter) Write(p []byte) (int, error) {
	n, err := w.f.Write(p)
	return n, datadir.Explain("write", w.f.Name(), err)
}
