package history

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// A segment is cut into at least minFrames frames, so that damage costs a small part of it. Frames below
// minFrameBytes would hardly shrink. A query decompresses up to maxFrameBytes for one record.
const (
	minFrames     = 32
	minFrameBytes = 16 << 10
	maxFrameBytes = 128 << 10
)

// maxFramePause limits the pause after each frame.
const maxFramePause = time.Millisecond

// returnTime is how long after a restart the clients may still be returning. They fill several segments, and
// need the processors more than the compression does.
const returnTime = 2 * upkeepInterval

// compressNext compresses one full segment.
// After an error the segment stays as it is, and the next upkeep tries again.
func (w *writer) compressNext() {
	s := w.nextUncompressed()
	if s == nil {
		return
	}
	path := compressedPath(w.cfg.Dir, s.first)
	size, err := compressFile(s.path, path, s.size, w.afterFrame)
	s.compressionFailed = err != nil
	signal(w.compressible)
	switch {
	case errors.Is(err, fs.ErrNotExist): // the file has expired, or an operator has deleted it
		w.forget(s)
	case err != nil:
		w.log.Warn("a history file cannot be compressed, so the history may not reach as far back", "file", s.path, "err", err)
	default:
		w.mu.Lock()
		defer w.mu.Unlock()
		s.path = path
		s.size = size
		s.isCompressed = true
		s.outline = nil
	}
}

// afterFrame lets more urgent work go first. It writes the records that are due, and pauses for as long as the frame took,
// up to maxFramePause. Without that pause, a server with one core would look for new requests only every 10 ms.
// The records of a trail wait, because [writer.prune] compresses its small files in the middle of a flush.
func (w *writer) afterFrame(took time.Duration) {
	if !w.isTrail && w.isFlushDue() {
		w.tryFlush()
	}
	time.Sleep(min(took, maxFramePause))
}

// isFlushDue reports whether a batch of records is complete. It is false after a failed write, which [Log.runWriter] retries.
func (w *writer) isFlushDue() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.unflushed == 0 || w.stats.Failing {
		return false
	}
	return w.unflushed >= w.cfg.FlushBytes || time.Since(w.lastFlush) >= w.cfg.FlushInterval
}

// nextUncompressed returns the oldest full segment that waits for its compression, or nil.
func (w *writer) nextUncompressed() *segment {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.segments[:max(len(w.segments)-1, 0)] {
		if !s.isCompressed && !s.compressionFailed && !w.canWait(s) {
			return s
		}
	}
	return nil
}

// canWait reports whether the compression of a segment is left to a later upkeep, because returning clients have
// filled it. No segment waits if its size could cause the deletion of older records. The caller holds mu.
func (w *writer) canWait(s *segment) bool {
	if time.Since(w.restartedAt) >= returnTime || s.touched.Before(w.restartedAt) {
		return false
	}
	return w.diskBytes()+2*w.cfg.SegmentBytes <= w.cfg.TotalBytes
}

// retryCompressions lets the segments whose compression has failed wait for another one.
func (w *writer) retryCompressions() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.segments {
		s.compressionFailed = false
	}
	signal(w.compressible)
}

// compressFile replaces a file by the frames of its first bytes. The original is deleted last, so it is
// the one that counts if a crash leaves both.
func compressFile(original, path string, length int64, afterFrame func(took time.Duration)) (size int64, err error) {
	info, err := os.Stat(original)
	if err != nil {
		return 0, err
	}
	err = datadir.WriteFile(path, func(out io.Writer) (err error) {
		size, err = writeFrames(out, original, min(length, info.Size()), afterFrame)
		return err
	})
	if err != nil {
		return 0, err
	}
	err = os.Chtimes(path, time.Time{}, info.ModTime()) // the age of the segment
	if err == nil {
		err = os.Remove(original)
	}
	if err != nil {
		return 0, errors.Join(err, os.Remove(path))
	}
	return size, nil
}

func writeFrames(out io.Writer, original string, length int64, afterFrame func(took time.Duration)) (size int64, err error) {
	in, err := os.Open(original)
	if err != nil {
		return 0, err
	}
	defer in.Close()
	encoder, err := newFrameEncoder()
	if err != nil {
		return 0, err
	}
	rest := length
	for lines, err := range blocks(in, length, min(max(length/minFrames, minFrameBytes), maxFrameBytes), false) {
		if err != nil {
			return 0, err
		}
		began := time.Now()
		rest -= int64(len(lines))
		encoded, err := encoder.encode(lines, rest > 0)
		if err != nil {
			return 0, err
		}
		if _, err := out.Write(encoded); err != nil {
			return 0, err
		}
		size += int64(len(encoded))
		afterFrame(time.Since(began))
	}
	return size, nil
}
