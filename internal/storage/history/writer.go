package history

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

const (
	// retryInterval is the pause after a write that failed.
	retryInterval = time.Second
	// upkeepInterval is how often segments are checked for age and presence.
	upkeepInterval = time.Minute
	// repeatLogInterval is the minimum time between two log lines about the same lasting
	// problem: writes that fail, or old segments that recovery still needs.
	repeatLogInterval = time.Minute
	// syncBytes is the number of bytes that are written to a segment between two syncs. The
	// durable log cannot write during a sync, so many short ones are better than a long one.
	syncBytes = 1 << 20
)

// fileSystem opens segments for writing. Tests replace it to simulate a full or slow disk.
type fileSystem interface {
	create(path string) (segmentFile, error) // truncates an existing file
	open(path string) (segmentFile, error)   // the file must exist
}

// segmentFile is written at increasing offsets. A failed write is repeated at the same
// offset.
type segmentFile interface {
	WriteAt(b []byte, off int64) (int, error)
	Sync() error
	Close() error
}

type osFiles struct{}

func (osFiles) create(path string) (segmentFile, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
}

func (osFiles) open(path string) (segmentFile, error) {
	return os.OpenFile(path, os.O_WRONLY, 0)
}

// writer writes chunks to segments. Only the goroutine of Run uses it.
type writer struct {
	*Log
	file          segmentFile // of the active segment; nil until the next write opens it
	unsynced      int         // bytes written to file since its last sync
	active        *segment    // receives the records; nil if the next write begins a segment
	lastFlush     time.Time
	restartedAt   time.Time // when Run began; zero if it found no open segment
	errorLoggedAt time.Time // when a failed write was last logged
	pinLoggedAt   time.Time // when logPinned last logged
}

// Run writes emitted records to disk until ctx ends. It then writes and syncs the remaining
// records and returns the error of this last attempt; earlier errors are logged, counted and
// retried. End ctx only after everything that emits events has stopped.
func (l *Log) Run(ctx context.Context) error {
	var trails errgroup.Group
	for _, trail := range l.trails {
		trails.Go(func() error { return trail.runWriter(ctx) })
	}
	return errors.Join(l.runWriter(ctx), trails.Wait())
}

func (l *Log) runWriter(ctx context.Context) error {
	if l.cfg.Dir == "" {
		<-ctx.Done()
		return nil
	}
	w := &writer{Log: l, active: l.openSegment()}
	if w.active != nil {
		w.restartedAt = time.Now()
	}
	signal(l.compressible)
	upkeep := time.NewTicker(upkeepInterval)
	defer upkeep.Stop()
	wake := l.wake
	var retry <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return w.finish()
		case <-upkeep.C:
			w.upkeep()
			continue
		case <-l.compressible:
			w.compressNext()
			continue
		case <-wake:
			w.waitForBatch(ctx)
		case <-retry:
		}
		wake = l.wake
		retry = nil
		if !w.tryFlush() {
			wake = nil
			retry = time.After(retryInterval)
		}
	}
}

// waitForBatch waits until FlushInterval has passed since the last flush or FlushBytes are
// waiting. A record after a quiet time is therefore written at once, so that it survives a
// kill of the process.
func (w *writer) waitForBatch(ctx context.Context) {
	wait := w.cfg.FlushInterval - time.Since(w.lastFlush)
	if wait <= 0 {
		return
	}
	select {
	case <-ctx.Done():
	case <-w.full:
	case <-time.After(wait):
	}
}

// finish writes the remaining records, the last one of kind [Stopped], and closes the file.
func (w *writer) finish() error {
	if !w.isTrail {
		w.note(Stopped, phrase.Phrase{})
	}
	if err := w.flush(); err != nil {
		return err
	}
	return w.closeFile()
}

// tryFlush calls flush, and counts and logs its error. It reports whether flush succeeded.
func (w *writer) tryFlush() bool {
	err := w.flush()
	w.lastFlush = time.Now()
	w.mu.Lock()
	was := w.stats.Failing
	w.stats.Failing = err != nil
	if err != nil {
		w.stats.WriteErrors++
	}
	w.mu.Unlock()
	switch {
	case err != nil && time.Since(w.errorLoggedAt) >= repeatLogInterval:
		w.errorLoggedAt = time.Now()
		w.log.Error("the history cannot be written; it is kept in memory", "err", err)
	case err == nil && was:
		w.errorLoggedAt = time.Time{}
		w.log.Info("the history can be written again")
	}
	return err == nil
}

// flush writes all waiting records.
func (w *writer) flush() error {
	for {
		p, ok := w.nextPiece()
		if !ok {
			return nil
		}
		err := w.write(p)
		w.release(p.chunk)
		if err != nil {
			return err
		}
	}
}

// piece holds the records of one write to a segment.
type piece struct {
	chunk *chunk // held; nil for a record of kind Lost
	data  []byte
	first uint64 // sequence numbers, including those of lost records
	last  uint64
	times span
	count uint64 // number of records from the chunk
	lost  uint64 // number of records that a record of kind Lost reports
}

// nextPiece returns the oldest records that are not on disk. ok is false if there are none.
// If the oldest ones were dropped from memory, the piece is a record of kind [Lost] that
// reports them. Pass the chunk of the piece to release after use.
func (l *Log) nextPiece() (p piece, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unflushed = 0
	for _, c := range l.mem.chunks {
		if c.first == 0 || c.last <= l.onDisk {
			continue
		}
		if c.earlier > l.settled() {
			return l.lostBefore(c), true
		}
		c.users++
		return piece{chunk: c, data: c.buf[c.written:], first: l.onDisk + 1, last: c.last, times: c.times, count: c.earlier + c.count - l.settled()}, true
	}
	return piece{}, false
}

// lostBefore returns a record of kind [Lost] that reports the unwritten records before c as missing. The caller holds mu.
func (l *Log) lostBefore(c *chunk) piece {
	return lostPiece(l.onDisk+1, c.first-1, c.earlier-l.settled())
}

// lostPiece returns a record of kind [Lost] for a number of records from first to last.
func lostPiece(first, last, lost uint64) piece {
	now := time.Now().UnixMilli()
	e := registry.Event{Kind: Lost, At: command.Instant{Wall: now}}
	p := piece{first: first, last: last, lost: lost}
	p.data = appendRecord(nil, last, &e, p.lost)
	p.times.add(now)
	return p
}

// release ends the use of chunks by a reader. Nil chunks are ignored.
func (l *Log) release(chunks ...*chunk) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range chunks {
		if c != nil {
			c.users--
		}
	}
}

// write appends p to the active segment. It begins a new segment if there is none or if the
// active one is full or too old.
func (w *writer) write(p piece) error {
	if w.active != nil && w.needsSegment(w.active, len(p.data)) {
		if err := w.rotate(); err != nil {
			return err
		}
	}
	if err := w.openFile(p.first); err != nil {
		return err
	}
	if _, err := w.file.WriteAt(p.data, w.active.size); err != nil {
		w.abandonFile()
		return datadir.Explain("write", w.active.path, err)
	}
	w.markWritten(p)
	if p.lost > 0 {
		w.log.Error("history entries were dropped, because they could not be written to disk in time", "records", p.lost)
		signal(w.wanted)
	}
	w.unsynced += len(p.data)
	if w.unsynced < syncBytes {
		return nil
	}
	w.unsynced = 0
	return datadir.Explain("sync", w.active.path, w.file.Sync())
}

// needsSegment reports whether the next n bytes belong in a new segment, because s is too
// old or would become too large. A segment without records takes a record of any size.
func (w *writer) needsSegment(s *segment, n int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.last < s.first {
		return false
	}
	return time.Since(s.begun) > w.cfg.MaxAge/8 || s.size+int64(n) > w.cfg.SegmentBytes
}

// markWritten updates the active segment, the chunk and the metrics after p was written.
func (w *writer) markWritten(p piece) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.active
	s.size += int64(len(p.data))
	s.last = p.last
	s.touched = time.Now()
	s.times.add(p.times.min)
	s.times.add(p.times.max)
	if p.chunk != nil {
		p.chunk.written += len(p.data)
	}
	w.onDisk = p.last
	w.stats.Lost += p.lost
	w.stats.Written += p.count
	w.mem.trim(w.doneUpTo())
}

// openFile opens the file of the active segment if it is closed. If there is no active segment
// or its file was deleted, it begins a new one, whose first record is first.
func (w *writer) openFile(first uint64) error {
	if w.active != nil && w.file == nil {
		f, err := w.files.open(w.active.path)
		switch {
		case err == nil:
			w.file = f
		case errors.Is(err, fs.ErrNotExist):
			w.forget(w.active)
			w.active = nil
		default:
			return datadir.Explain("open", w.active.path, err)
		}
	}
	if w.active != nil {
		return nil
	}
	return w.beginSegment(first)
}

// beginSegment creates a segment and makes it the active one. A file of the same name is left
// from an earlier attempt and has no records, so it is overwritten.
func (w *writer) beginSegment(first uint64) error {
	if w.isTrail {
		if err := errors.Join(datadir.MakeDir(filepath.Dir(w.cfg.Dir)), datadir.MakeDir(w.cfg.Dir)); err != nil {
			return err
		}
	}
	now := time.Now()
	s := &segment{path: segmentPath(w.cfg.Dir, first), first: first, last: first - 1, begun: now, touched: now}
	header := header(now)
	f, err := w.files.create(s.path)
	if err != nil {
		return datadir.Explain("create", s.path, err)
	}
	if _, err := f.WriteAt(header, 0); err != nil {
		return errors.Join(datadir.Explain("write", s.path, err), f.Close(), os.Remove(s.path))
	}
	s.size = int64(len(header))
	w.file = f
	w.active = s
	w.mu.Lock()
	w.segments = append(w.segments, s)
	w.mu.Unlock()
	w.prune(now)
	signal(w.compressible)
	return nil
}

// rotate syncs and closes the active segment, so that a loss of power affects only the
// records of the next one.
func (w *writer) rotate() error {
	if w.file == nil { // a failed write may have left part of a line, which would count as damage
		if err := os.Truncate(w.active.path, w.active.size); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return datadir.Explain("truncate", w.active.path, err)
		}
	}
	if err := w.closeFile(); err != nil {
		return err
	}
	w.active = nil
	return nil
}

func (w *writer) closeFile() error {
	if w.file == nil {
		return nil
	}
	f := w.file
	w.file = nil
	w.unsynced = 0
	return datadir.Explain("sync", w.active.path, errors.Join(f.Sync(), f.Close(), datadir.SyncDir(w.cfg.Dir)))
}

// abandonFile closes the file after a failed write, so that the next attempt opens it again.
// The error of Close is ignored because the write error was already reported.
func (w *writer) abandonFile() {
	_ = w.file.Close()
	w.file = nil
	w.unsynced = 0
}

// openSegment returns the segment to which records can be appended, or nil.
func (l *Log) openSegment() *segment {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.segments) == 0 || l.segments[len(l.segments)-1].isCompressed {
		return nil
	}
	return l.segments[len(l.segments)-1]
}
