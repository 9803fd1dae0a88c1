package consensus

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// With enough space, the log keeps two snapshots and all entries after the older one, which is up to
// six times the size of the state. This file has the rules for a smaller disk. They keep room for the
// next snapshot, because without one the log can never be shortened.

const (
	// tightFactor defines a tight disk: it has room for fewer than this number of further snapshots.
	// The older snapshot and its entries are then given up.
	tightFactor = 4
	// tightEntries is how many entries before the newest snapshot stay on a tight disk, for members
	// that are a moment behind. They stay only if tightEntriesBytes are free for them.
	tightEntries      = 64
	tightEntriesBytes = 64 << 20
	// logShare is the part of the usable space after which a snapshot is due, however large the state.
	logShare = 8
	// maxSpare limits the space that [Log.CheckRoom] leaves for other files, such as the history.
	maxSpare = 320 << 20
	// refusalSnapshots is how often a log that refuses growth takes a snapshot, in case the state shrank.
	refusalSnapshots = 30 * time.Second
	// diskUseAge is the longest time for which a [diskUse] is valid.
	diskUseAge = 10 * time.Millisecond
)

// NoRoomError is the error of [Log.CheckRoom]. Its sizes are in bytes.
type NoRoomError struct{ Available, Needed int64 }

// Error returns both sizes.
func (e *NoRoomError) Error() string {
	return fmt.Sprintf("the disk has %d MiB left, but the server needs %d MiB to write snapshots of its data", e.Available>>20, e.Needed>>20)
}

// CheckRoom returns a [*NoRoomError] if the disk could not take further snapshots after a command of
// size bytes has let the state grow to stateSize bytes. A caller that then refuses the command keeps
// the log able to store commands that remove data.
func (l *Log) CheckRoom(size, stateSize int64) error {
	n, leave, err := l.enter()
	if err != nil {
		return nil // the proposal reports it
	}
	defer leave()
	use := n.recentDiskUse()
	if !use.known {
		return nil
	}
	last := use.snapshot
	available := use.available
	usable := available + last + use.log
	// The next snapshot must fit beside the last one, and the one after it beside the next.
	needed := max(roomFor(last), stateSize+roomFor(stateSize)-last)
	logGrowth := min(usable/logShare, max(stateSize, snapshotBytes)) - use.log
	needed += size + max(logGrowth, 0) + min(usable/logShare, maxSpare)
	if available < needed {
		available += n.snaps.olderSize()
	}
	if available >= needed {
		return nil
	}
	n.refused.Store(true)
	return &NoRoomError{Available: available, Needed: needed}
}

// diskUse is what the files of the log take and leave of the disk, in bytes.
type diskUse struct {
	known     bool  // the system has reported the free space
	available int64 // free, or taken by an unfinished snapshot
	snapshot  int64 // the newest one
	log       int64

	at     time.Time
	writes uint64 // to the log until then
}

// recentDiskUse reads the use of the disk. The commands that share a write to the log also share a
// reading, because its system calls would take a sixth of the time of a small command.
func (n *node) recentDiskUse() *diskUse {
	writes := n.logs.writes.Load()
	if use := n.diskUse.Load(); use != nil && use.writes == writes && time.Since(use.at) < diskUseAge {
		return use
	}
	use := &diskUse{at: time.Now(), writes: writes, snapshot: n.snaps.lastSize(), log: n.logs.file.Size()}
	use.available, use.known = n.snaps.free()
	unfinished, _ := n.snaps.written()
	use.available += unfinished
	n.diskUse.Store(use)
	return use
}

// roomFor returns the space that must be free before the successor of a snapshot of size bytes is
// written.
func roomFor(size int64) int64 { return size + size/4 + snapshotMargin }

// spaceNeedsSnapshot reports whether a snapshot is due because of the disk.
func (n *node) spaceNeedsSnapshot(last snapshotInfo) bool {
	if n.raft.AppliedIndex() > last.index && time.Since(last.time) >= refusalSnapshots && n.refused.Swap(false) {
		return true
	}
	bytes := n.logs.bytes.Load()
	if bytes < snapshotBytes {
		return false
	}
	free, ok := n.snaps.free()
	return ok && bytes >= (free+last.size+n.logs.file.Size())/logShare
}

// compactionLimitWithinSpace returns a function for [logStore].compactionLimit that deletes more than limit on a
// tight disk.
func (n *node) compactionLimitWithinSpace(limit func() (uint64, error)) func() (uint64, error) {
	return func() (uint64, error) {
		index, err := limit()
		last := n.snaps.last.Load()
		free, ok := n.snaps.free()
		if err != nil || last == nil || !ok || free >= tightFactor*last.size+tightEntriesBytes {
			return index, err
		}
		n.snaps.removeOlder()
		if free < roomFor(last.size)+tightEntriesBytes {
			return last.index, nil
		}
		return max(index, last.index-min(last.index, tightEntries)), nil
	}
}

// free returns the free bytes of the disk. ok is false if they are unknown.
func (s *snapshotStore) free() (bytes int64, ok bool) {
	space, err := datadir.SpaceOf(s.dir)
	return int64(min(space.Free, 1<<60)), err == nil
}

func (s *snapshotStore) lastSize() int64 {
	if last := s.last.Load(); last != nil {
		return last.size
	}
	return 0
}

// olderSize returns the size of the snapshot before the newest, or 0.
func (s *snapshotStore) olderSize() int64 {
	list, err := s.FileSnapshotStore.List()
	if err != nil || len(list) < 2 {
		return 0
	}
	return list[1].Size
}

// removeOlder removes the snapshot before the newest. If that fails, the next snapshot replaces it.
func (s *snapshotStore) removeOlder() {
	if list, err := s.FileSnapshotStore.List(); err == nil && len(list) > 1 {
		_ = os.RemoveAll(filepath.Join(s.dir, list[1].ID))
	}
}
