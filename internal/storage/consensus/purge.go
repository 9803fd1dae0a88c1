package consensus

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// A purge removes all earlier states from the files of a member, so that data which a command has erased is in none
// of them. Each member purges by itself. The steps are:
//
//  1. Record in a file that a purge is due. Until a snapshot covers the command, each start applies it again, so
//     the file is written just before that snapshot.
//  2. Take two snapshots, so that one can still replace the other.
//  3. Delete the earlier snapshots, and the entries that both cover.
//  4. Scrub the log's files.
//  5. Record that the purge is done.
//
// A step deletes only what the steps before it have made redundant, so a purge can stop anywhere and begin again.
// A member that is behind then gets a snapshot instead of the command. It cannot tell which commands it has missed,
// so it purges after each snapshot that it receives.

// The file in the log's directory that has the state of the purge, and its contents. It is missing if no purge was ever due.
const (
	purgeName = "purge"
	purgeDue  = "due\n"
	purgeDone = "done\n"
)

// purgeSpacing is the pause after a snapshot of a purge. It lets members that are slightly behind fetch the entries
// that are about to go.
const purgeSpacing = 200 * time.Millisecond

// A purge writes the whole state twice, so erasures share one. It begins when none has come for purgeQuiet, or after
// purgeQuietRounds such pauses. Afterwards the member rests for a second for each restBytes of its state, up to maxRest.
const (
	purgeQuiet       = time.Second
	purgeQuietRounds = 3
	restBytes        = 16 << 20
	maxRest          = 10 * time.Second
)

// ErasingFSM is an [FSM] whose state shows that commands have erased data. Releases before v1.4 did not purge after them.
type ErasingFSM interface {
	HasErasures() bool
}

// purgeState says whether a purge is due. It is safe for concurrent use.
type purgeState struct {
	due     atomic.Uint64             // states before this index must leave the files; 0 if no purge is due
	done    atomic.Uint64             // states before this index have left the files
	restEnd atomic.Pointer[time.Time] // no purge begins earlier; nil before the first
	failure atomic.Pointer[error]     // of the latest attempt
	wake    chan struct{}             // capacity 1; nil if nothing purges

	path       string
	mu         sync.Mutex // held while the file changes
	isRecorded bool       // the file says that a purge is due
	isFirst    bool       // there was no file at the start
}

// load reads the file in dir. snapshot is the index of the newest snapshot.
func (p *purgeState) load(dir string, snapshot uint64) error {
	p.path = filepath.Join(dir, purgeName)
	text, err := os.ReadFile(p.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		p.isFirst = true
	case err != nil:
		return datadir.Explain("read", p.path, err)
	case string(text) != purgeDone:
		p.request(snapshot) // a later command is applied again
	}
	return nil
}

// request makes a purge of the states before an index due. It does not block.
func (p *purgeState) request(index uint64) {
	for due := p.due.Load(); due < index && !p.due.CompareAndSwap(due, index); {
		due = p.due.Load()
	}
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// record makes sure that the next start knows of a purge that is due.
func (p *purgeState) record() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.due.Load() == 0 || p.isRecorded {
		return nil
	}
	err := datadir.WriteText(p.path, purgeDue)
	p.isRecorded = err == nil
	return err
}

// finish records that the states before an index are gone, unless a later purge is due.
func (p *purgeState) finish(index uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.due.Load() != index {
		p.done.Store(index)
		return nil
	}
	p.isRecorded = false
	if err := datadir.WriteText(p.path, purgeDone); err != nil {
		return err
	}
	p.done.Store(index)
	p.due.CompareAndSwap(index, 0)
	return nil
}

// restLeft returns how long the member still rests from its last purge. It is not positive afterwards.
func (p *purgeState) restLeft() time.Duration {
	if end := p.restEnd.Load(); end != nil {
		return time.Until(*end)
	}
	return 0
}

// gather waits for further erasures that can share the purge that is due. It returns false if ctx ends first.
func (p *purgeState) gather(ctx context.Context) bool {
	for range purgeQuietRounds {
		due := p.due.Load()
		if !sleep.For(ctx, max(purgeQuiet, p.restLeft())) {
			return false
		}
		if p.due.Load() == due {
			break
		}
	}
	return true
}

// noteResult requests a purge if the result of the command at an index asks for one; see [FSM.Apply].
func (p *purgeState) noteResult(result any, index uint64) {
	if r, ok := result.(interface{ MustPurge() bool }); ok && r.MustPurge() {
		p.request(index)
	}
}

// beforeSnapshot prepares for a snapshot that ends at an index.
func (n *node) beforeSnapshot(index uint64) error {
	isReceived := n.logs.applied != nil && index > n.fsm.applied.Load()
	if last, err := n.logs.LastIndex(); isReceived && (last > 0 || err != nil || n.snaps.last.Load() != nil) {
		n.fsm.purge.request(index)
	}
	return n.fsm.purge.record()
}

// keepPurging carries out each purge that is due, from the end of the start until ctx ends.
func (l *Log) keepPurging(ctx context.Context, n *node) {
	select {
	case <-ctx.Done():
		return
	case <-l.ready:
	}
	p := &l.fsm.purge
	if fsm, ok := l.fsm.fsm.(ErasingFSM); ok && p.isFirst && fsm.HasErasures() {
		p.request(l.fsm.applied.Load())
	}
	for ctx.Err() == nil {
		if p.due.Load() == 0 {
			select {
			case <-ctx.Done():
			case <-p.wake:
			}
			continue
		}
		if !p.gather(ctx) {
			return
		}
		due := p.due.Load()
		switch err := l.purge(ctx, n, due); {
		case err == nil:
			p.failure.Store(nil)
			l.log.Debug("the files no longer have earlier states of the data", "index", due)
		case errors.Is(err, errBehind), errors.Is(err, raft.ErrNothingNewToSnapshot), ctx.Err() != nil:
			sleep.For(ctx, snapshotCheck)
		default:
			p.failure.Store(&err)
			l.log.Warn("cannot remove earlier states of the data from the files, so erased contents may remain there; trying again later", "err", err)
			sleep.For(ctx, repairPause)
		}
	}
}

// purge removes the states before an index from the files. It returns errBehind if it is too early for that.
func (l *Log) purge(ctx context.Context, n *node, index uint64) error {
	if err := l.fsm.checkComplete(); err != nil { // it also waits for the entry that has asked for the purge
		return err
	}
	last, err := n.logs.LastIndex()
	if err != nil {
		return err
	}
	if min(last, l.fsm.applied.Load()) < index {
		return errBehind
	}
	for range keptSnapshots {
		if err := l.snapshotForPurge(ctx, n, index); err != nil {
			return err
		}
	}
	covered, err := n.snaps.removeBefore(index)
	if err != nil {
		return err
	}
	// The entry at the snapshot's index stays, because the library needs a last entry.
	if err := n.logs.file.Trim(min(covered, last) - 1); err != nil {
		return err
	}
	if err := n.logs.file.Scrub(); err != nil {
		return err
	}
	rest := time.Duration(n.snaps.last.Load().size/restBytes) * time.Second
	l.fsm.purge.restEnd.Store(new(time.Now().Add(min(rest, maxRest))))
	return l.fsm.purge.finish(index)
}

// snapshotForPurge takes a snapshot, unless all that are kept end at or after an index.
func (l *Log) snapshotForPurge(ctx context.Context, n *node, index uint64) error {
	if older, err := n.snaps.older(); err != nil || older >= index && !n.snaps.strays.exist() {
		return err
	}
	err := n.snapshot()
	if c := l.runningCluster(); c != nil && err != nil {
		c.commitEmptyBatch(ctx)
		err = n.snapshot()
	}
	if err == nil && !sleep.For(ctx, purgeSpacing) {
		return ctx.Err()
	}
	return err
}

// removeBefore deletes the snapshots that end before an index, including unfinished ones, and the damaged ones that
// a start has set aside. It returns the index up to which all remaining snapshots cover the log.
func (s *snapshotStore) removeBefore(index uint64) (covered uint64, err error) {
	newest := s.last.Load()
	if newest == nil || newest.index < index {
		return 0, fmt.Errorf("no snapshot covers entry %d", index)
	}
	covered = newest.index
	logDir := filepath.Dir(s.dir)
	for _, dir := range []string{s.dir, logDir} {
		files, err := os.ReadDir(dir)
		if err != nil {
			return 0, datadir.Explain("read", dir, err)
		}
		files = slices.DeleteFunc(files, func(file fs.DirEntry) bool {
			name, isSnapshot := parseSnapshotName(strings.TrimSuffix(file.Name(), unfinished))
			if isSnapshot && name.index >= index {
				covered = min(covered, name.index)
				return true
			}
			return !isSnapshot && !strings.HasPrefix(file.Name(), damagedPrefix)
		})
		for _, file := range files {
			path := filepath.Join(dir, file.Name())
			if err := os.RemoveAll(path); err != nil {
				return 0, datadir.Explain("remove", path, err)
			}
		}
	}
	return covered, datadir.SyncDir(s.dir)
}

// AwaitPurge waits until this member's files no longer have the data that earlier commands have erased. It returns an error
// if an attempt has failed, or ctx ends first. It does not wait for the end of a rest, so that the next erasure of a script shares
// the purge. A purge continues in the background until it succeeds, even after a restart.
func (l *Log) AwaitPurge(ctx context.Context) error {
	p := &l.fsm.purge
	index := p.due.Load()
	if rest := p.restLeft(); index != 0 && rest > purgeQuiet {
		return phrase.New("purge-rests", "it has just rewritten its files, and does so again in %{seconds}d s",
			"它刚刚重写过文件，将在 {seconds} 秒后再次重写", int(rest.Seconds()))
	}
	isDone := func() bool {
		due := p.due.Load()
		return index == 0 || due == 0 || due > index && p.done.Load() >= index
	}
	for !isDone() {
		if err := l.PurgeFailure(); err != nil {
			return err
		}
		if !sleep.For(ctx, lookEvery) {
			return phrase.New("purge-running", "it is still rewriting its files", "它仍在重写文件")
		}
	}
	return nil
}

// PurgeFailure returns why erased data may still be in this member's files, or nil unless the latest attempt to remove it has failed.
func (l *Log) PurgeFailure() error {
	if err := l.fsm.purge.failure.Load(); err != nil {
		return *err
	}
	return nil
}
