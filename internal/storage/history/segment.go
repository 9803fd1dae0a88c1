package history

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// The name of a segment is history-<first sequence number, 20 digits>.ndjson.
const (
	segmentPrefix = "history-"
	segmentSuffix = ".ndjson"
	// compressedSuffix differs from what gzip appends, so that the archives of an operator are left alone.
	compressedSuffix = ".indexed.ndjson.gz"
)

// formatVersion is in the header of every segment. Segments with a higher version are
// refused.
const formatVersion = 1

// blockBytes is the number of bytes that are read from a segment at once.
const blockBytes = 256 << 10

// segment describes one file of the history. Only the newest segment of a history grows; the
// others are compressed once, and later deleted.
type segment struct {
	path      string
	first     uint64 // lower bound of the sequence numbers, from the file name
	last      uint64 // upper bound of the sequence numbers
	size      int64  // bytes that are complete lines or frames
	begun     time.Time
	touched   time.Time
	lineStats // zero until the segment was written or read by this process

	outline           *outline // nil before the first scan, and after the compression
	isCompressed      bool
	compressionFailed bool // only the writer uses it
}

// lineStats holds the time range of the intact records and the number of damaged lines.
type lineStats struct {
	times   span
	damaged int
}

// checkLine verifies a line and records its time, or counts its damage. ok is false if it is
// not a record.
func (s *lineStats) checkLine(line []byte) (h head, ok bool) {
	if !intact(line) {
		s.damaged++
		return head{}, false
	}
	if h, ok = parseHead(line); ok {
		s.times.add(h.at)
	}
	return h, ok
}

func segmentPath(dir string, first uint64) string {
	return filepath.Join(dir, fmt.Sprintf("%s%020d%s", segmentPrefix, first, segmentSuffix))
}

func compressedPath(dir string, first uint64) string {
	return strings.TrimSuffix(segmentPath(dir, first), segmentSuffix) + compressedSuffix
}

// listSegments returns the segments of dir, oldest first. It derives last from the name of
// the next segment, and leaves it 0 for the newest one. It removes the result of an interrupted compression.
func listSegments(dir string) ([]*segment, error) {
	entries, err := os.ReadDir(dir) // sorted, and so are the numbers in the names
	if err != nil {
		return nil, datadir.Explain("list", dir, err)
	}
	var found []*segment
	for _, entry := range entries {
		digits, isSegment := strings.CutPrefix(entry.Name(), segmentPrefix)
		digits, isCompressed := strings.CutSuffix(digits, compressedSuffix)
		digits, isPlain := strings.CutSuffix(digits, segmentSuffix)
		first, err := strconv.ParseUint(digits, 10, 64)
		if !isSegment || isPlain == isCompressed || err != nil {
			continue
		}
		info, err := os.Stat(filepath.Join(dir, entry.Name())) // it may be a link, see datadir.Open
		if err != nil {
			return nil, datadir.Explain("list", dir, err)
		}
		if !info.Mode().IsRegular() {
			continue
		}
		if n := len(found); n > 0 && found[n-1].first == first && found[n-1].isCompressed { // that name sorts before its original
			if err := os.Remove(found[n-1].path); err != nil {
				return nil, datadir.Explain("remove", found[n-1].path, err)
			}
			found = found[:n-1]
		}
		if n := len(found); n > 0 {
			found[n-1].last = first - 1
		}
		found = append(found, &segment{
			path: filepath.Join(dir, entry.Name()), first: first, size: info.Size(), isCompressed: isCompressed,
			begun: anchored(info.ModTime()), touched: anchored(info.ModTime()),
		})
	}
	return found, nil
}

// anchored returns a time from the disk with a reading of the monotonic clock, so that later steps of the
// wall clock do not change its age. A time in the future becomes the present.
func anchored(t time.Time) time.Time {
	now := time.Now()
	return now.Add(-max(now.Sub(t), 0))
}

// headerStart begins every header. No record begins with it.
const headerStart = `{"rollcall":"history",`

// header returns the first line of a segment.
func header(begun time.Time) []byte {
	b := fmt.Appendf(nil, `%s"format":%d,"begun":%q`, headerStart, formatVersion, begun.UTC().Format(time.RFC3339))
	return appendSeal(b, 0)
}

// readHeader reads when the segment was begun. It returns an error if the format is newer
// than this program knows, but not if the header is damaged: each line has its own
// checksum, and the header counts as one damaged line.
func (s *segment) readHeader() error {
	if s.isCompressed {
		return nil // its format was checked before the compression
	}
	f, err := os.Open(s.path)
	if err != nil {
		return datadir.Explain("open", s.path, err)
	}
	defer f.Close()
	buf := make([]byte, 256)
	n, err := f.ReadAt(buf, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return datadir.Explain("read", s.path, err)
	}
	line, _, _ := bytes.Cut(buf[:n], []byte{'\n'})
	if !bytes.HasPrefix(line, []byte(headerStart)) || !intact(line) {
		return nil
	}
	for header := range fieldsOf(string(line)) {
		switch header.key {
		case "format":
			if header.integer() > formatVersion {
				return fmt.Errorf("%w: %s has format %s and this version understands up to %d",
					datadir.ErrNewer, s.path, header.raw, formatVersion)
			}
		case "begun":
			if t, err := time.Parse(time.RFC3339, header.text); err == nil {
				s.begun = anchored(t)
			}
		}
	}
	return nil
}

// blocks yields the first size bytes of f in blocks of complete lines, the last block first
// if backwards is set. A block has at most n bytes, unless a single line is longer, and is
// only valid until the next one. Text after the last newline is part of the last block.
func blocks(f io.ReaderAt, size, n int64, backwards bool) iter.Seq2[[]byte, error] {
	cut := cutFront
	if backwards {
		cut = cutBack
	}
	return func(yield func([]byte, error) bool) {
		buf := make([]byte, min(size, n))
		low, high := int64(0), size // the range that is still to be yielded
		for low < high {
			n := min(high-low, int64(len(buf)))
			at := low
			if backwards {
				at = high - n
			}
			if _, err := f.ReadAt(buf[:n], at); err != nil {
				yield(nil, err)
				return
			}
			block := buf[:n]
			if n < high-low {
				block = cut(block)
				if len(block) == 0 { // one line is longer than buf
					buf = make([]byte, 2*len(buf))
					continue
				}
			}
			if !yield(block, nil) {
				return
			}
			if backwards {
				high -= int64(len(block))
			} else {
				low += int64(len(block))
			}
		}
	}
}

// cutFront returns b up to its last newline.
func cutFront(b []byte) []byte { return b[:bytes.LastIndexByte(b, '\n')+1] }

// cutBack returns b after its first newline. The text before that newline belongs to a line
// that begins before b.
func cutBack(b []byte) []byte {
	i := bytes.IndexByte(b, '\n')
	if i < 0 {
		return nil
	}
	return b[i+1:]
}
