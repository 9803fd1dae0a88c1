package history

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"os"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// scan selects the records to visit and their order.
type scan struct {
	after, before uint64 // sequence numbers, neither included
	since, until  int64  // wall milliseconds, both included
	backwards     bool   // newest first
	budget        int64  // bytes of segments after which to stop
	// visit returns false to stop. line is valid during the call.
	visit func(line []byte, h head) bool
	// wants, if set, returns false for the index of a frame that need not be read.
	wants func(*index) bool

	splitter lineSplitter
	frames   frameReader
}

// scanned is the result of a scan.
type scanned struct {
	stopped bool   // stopped by visit or by the budget, so there may be more records
	last    uint64 // the last record that was read
	damaged int    // lines that were skipped
	bytes   int64  // of segments
}

// part is a part of the history: a segment, or records in memory.
type part struct {
	segment *segment
	path    string // of the segment
	size    int64
	data    []byte
	first   uint64
	last    uint64
	times   span

	isCompressed bool
	outline      *outline // of a segment that is not compressed
}

// scan visits the records in memory and in segments. It does not visit records that are
// emitted during the scan.
func (l *Log) scan(ctx context.Context, s scan) (scanned, error) {
	parts, retained := l.capture()
	defer l.release(retained...)
	s.splitter.backwards = s.backwards
	if s.backwards {
		slices.Reverse(parts)
	}
	var end scanned
	for i := range parts {
		p := &parts[i]
		if !s.covers(p.first, p.last) || !p.times.overlaps(s.since, s.until) {
			continue
		}
		if err := l.scanPart(ctx, &s, p, &end); err != nil {
			return end, err
		}
		if end.stopped {
			break
		}
	}
	return end, nil
}

// covers reports whether the scan includes one of the sequence numbers from first to last.
func (s *scan) covers(first, last uint64) bool { return last > s.after && first < s.before }

// capture returns the parts of the history, oldest first, and the chunks that it holds for
// them. Records that are also in memory are left out of the segments.
func (l *Log) capture() (parts []part, retained []*chunk) {
	l.mu.Lock()
	defer l.mu.Unlock()
	oldest, ok := l.mem.first()
	if !ok {
		oldest = l.next
	}
	for _, s := range l.segments {
		if s.first >= oldest {
			break
		}
		if !s.isCompressed && s.outline == nil {
			s.outline = &outline{}
		}
		parts = append(parts, part{
			segment: s, path: s.path, size: s.size, isCompressed: s.isCompressed, outline: s.outline,
			first: s.first, last: min(s.last, oldest-1), times: s.times,
		})
	}
	if l.cfg.Dir != "" && ok && l.mem.chunks[0].earlier > l.settled() { // dropped from memory; the writer has not recorded the loss yet
		gap := l.lostBefore(l.mem.chunks[0])
		parts = append(parts, part{data: gap.data, first: gap.first, last: gap.last, times: gap.times})
	}
	for _, c := range l.mem.chunks {
		if c.first != 0 {
			c.users++
			retained = append(retained, c)
			parts = append(parts, part{data: c.buf, first: c.first, last: c.last, times: c.times})
		}
	}
	return parts, retained
}

func (l *Log) scanPart(ctx context.Context, s *scan, p *part, end *scanned) error {
	if p.segment == nil {
		s.block(p, p.data, &lineStats{}, end)
		return ctx.Err()
	}
	f, err := os.Open(p.path)
	if errors.Is(err, fs.ErrNotExist) && !p.isCompressed { // compressed in the meantime
		p.path = compressedPath(l.cfg.Dir, p.first)
		p.isCompressed = true
		f, err = os.Open(p.path)
	}
	if errors.Is(err, fs.ErrNotExist) { // deleted by prune in the meantime
		return nil
	}
	if err != nil {
		return datadir.Explain("open", p.path, err)
	}
	defer f.Close()
	var seen lineStats
	complete := true
	content := blocks(f, p.size, blockBytes, s.backwards)
	if p.isCompressed {
		content = s.wantedFrames(f, p, &seen, end)
	} else if s.wants != nil {
		content = s.wantedBlocks(f, p, &seen, end)
	}
	for block, err := range content {
		if err != nil {
			return datadir.Explain("read", p.path, err)
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		end.bytes += int64(len(block))
		complete = !s.block(p, block, &seen, end)
		if !complete {
			break
		}
		if end.bytes >= s.budget && end.last != 0 {
			end.stopped = true
			complete = false
			break
		}
	}
	end.damaged += seen.damaged
	l.saveLineStats(p.segment, seen, complete)
	return nil
}

// wantedFrames yields the lines of the frames that may have records for the scan.
func (s *scan) wantedFrames(file io.ReaderAt, p *part, seen *lineStats, end *scanned) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		frames, damaged, err := s.frames.list(file, s.wants)
		if err != nil {
			yield(nil, err)
			return
		}
		seen.damaged += damaged
		for f := range s.unskipped(frames, p, seen, end) {
			lines, isWhole, err := s.frames.lines(file, f)
			if !isWhole {
				seen.damaged++
			}
			if !yield(lines, err) {
				return
			}
		}
	}
}

// unskipped yields the frames that must be read, in the order of the scan.
func (s *scan) unskipped(frames []frame, p *part, seen *lineStats, end *scanned) iter.Seq[*frame] {
	return func(yield func(*frame) bool) {
		if s.backwards {
			slices.Reverse(frames)
		}
		for i := range frames {
			f := &frames[i]
			if f.times.known { // a frame without records is read to count its damage
				seen.times.add(f.times.min)
				seen.times.add(f.times.max)
				if s.skip(f, p, end) {
					continue
				}
			}
			if !yield(f) {
				return
			}
		}
	}
}

// skip reports whether a frame has no records for the scan, and then moves the cursor past it.
func (s *scan) skip(f *frame, p *part, end *scanned) bool {
	last := min(f.last, p.last) // later records are read from memory
	switch {
	case f.first > last || !s.covers(f.first, last):
	case f.isWanted && f.times.overlaps(s.since, s.until):
		return false
	case s.backwards:
		end.last = max(f.first, s.after+1)
	default:
		end.last = min(last, s.before-1)
	}
	return true
}

// block visits the lines of a block. done reports that the rest of the part need not be
// read.
func (s *scan) block(p *part, block []byte, seen *lineStats, end *scanned) (done bool) {
	for line := range s.splitter.lines(block) {
		h, ok := seen.checkLine(line)
		if !ok || h.seq > p.last {
			continue
		}
		below := h.seq <= s.after
		above := h.seq >= s.before
		switch {
		case below && s.backwards, above && !s.backwards: // all further records are out of range, too
			return true
		case below, above:
			continue
		}
		end.last = h.seq
		if h.at >= s.since && h.at <= s.until && !s.visit(line, h) {
			end.stopped = true
			return true
		}
	}
	return false
}

// saveLineStats adds what a scan found out about a segment: its number of damaged lines,
// which is logged if it has grown, and its time range if the scan read the complete segment.
// The times of damaged records are unknown, so no query may skip their segment by its range.
func (l *Log) saveLineStats(s *segment, seen lineStats, complete bool) {
	l.mu.Lock()
	if complete && seen.damaged == 0 && !s.times.known {
		s.times = seen.times
	}
	path := s.path
	worse := seen.damaged > s.damaged
	s.damaged = max(s.damaged, seen.damaged)
	l.mu.Unlock()
	if worse {
		l.log.Warn("damaged lines of the history are skipped", "file", path, "lines", seen.damaged)
	}
}
