package history

import (
	"errors"
	"io/fs"
	"os"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// Open reads the directory and prepares the history for records. floor is the sequence
// number of the snapshot from which the registry will be restored, or 0 without a snapshot;
// see [Log.SetRecoveryFloor].
//
// Open removes an incomplete last line. The error is [datadir.ErrNewer], or names the file
// that cannot be read or written.
func (l *Log) Open(floor uint64) error {
	ending, err := l.openSegments()
	if err != nil {
		return err
	}
	copied, err := l.openTrails()
	if err != nil {
		return err
	}
	l.mu.Lock()
	l.floor = floor
	last := max(ending.seq, floor, copied)
	how := phrase.New("started-after-stop", "after an orderly stop", "正常停止之后")
	switch {
	case last == 0:
		how = phrase.New("started-first", "first start", "首次启动")
	case !ending.isClean || ending.seq < last:
		how = phrase.New("started-after-crash", "after a crash", "崩溃之后")
		last += crashSeqGap
		l.crashed = true
	}
	l.next = last + 1
	l.onDisk = last
	l.mu.Unlock()
	l.note(Started, how)
	return nil
}

// ending describes the end of the newest segment.
type ending struct {
	seq     uint64
	isClean bool // the last record is of kind [Stopped]
}

func (l *Log) openSegments() (ending, error) {
	if l.cfg.Dir == "" {
		return ending{}, nil
	}
	if _, err := os.Stat(l.cfg.Dir); l.isTrail && errors.Is(err, fs.ErrNotExist) {
		return ending{}, nil
	}
	if err := datadir.MakeDir(l.cfg.Dir); err != nil {
		return ending{}, err
	}
	segments, err := listSegments(l.cfg.Dir)
	if err != nil {
		return ending{}, err
	}
	for _, s := range segments {
		if err := s.readHeader(); err != nil {
			return ending{}, err
		}
	}
	var end ending
	for len(segments) > 0 {
		newest := segments[len(segments)-1]
		found, err := l.repairEnd(newest)
		if err != nil {
			return ending{}, err
		}
		end = ending{seq: max(end.seq, found.seq), isClean: found.isClean}
		if newest.size > 0 {
			break
		}
		// The server crashed before the first line was complete.
		if err := os.Remove(newest.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return ending{}, datadir.Explain("remove", newest.path, err)
		}
		segments = segments[:len(segments)-1]
	}
	l.mu.Lock()
	l.segments = segments
	l.mu.Unlock()
	return end, nil
}

// repairEnd reads the newest segment, removes an incomplete last line, and sets the
// segment's sequence numbers, times and number of damaged lines.
func (l *Log) repairEnd(s *segment) (ending, error) {
	if s.isCompressed { // the file after it was lost
		return compressedEnd(s)
	}
	f, err := os.OpenFile(s.path, os.O_RDWR, 0)
	if err != nil {
		return ending{}, datadir.Explain("open", s.path, err)
	}
	defer f.Close()
	end := ending{seq: s.first - 1}
	check := func(line []byte) {
		h, ok := s.checkLine(line)
		if !ok {
			return
		}
		end = ending{seq: h.seq}
		if string(h.kind) == string(Stopped) {
			end.isClean = true
		}
	}
	var complete int64
	var splitter lineSplitter
	var tail []byte
	for block, err := range blocks(f, s.size, blockBytes, false) {
		if err != nil {
			return ending{}, datadir.Explain("read", s.path, err)
		}
		whole := cutFront(block)
		for line := range splitter.lines(whole) {
			check(line)
		}
		complete += int64(len(whole))
		tail = block[len(whole):]
	}
	if err := l.repairTail(f, s, complete, tail, check); err != nil {
		return ending{}, err
	}
	s.last = max(end.seq, s.first-1)
	if s.damaged > 0 {
		l.log.Warn("damaged lines of the history are skipped", "file", s.path, "lines", s.damaged)
	}
	return end, nil
}

// compressedEnd finds and sets the last sequence number of a compressed segment.
func compressedEnd(s *segment) (ending, error) {
	file, err := os.Open(s.path)
	if err != nil {
		return ending{}, datadir.Explain("open", s.path, err)
	}
	defer file.Close()
	frames, _, err := new(frameReader).list(file, nil)
	s.last = s.first
	for _, f := range frames {
		s.last = max(s.last, f.last)
	}
	return ending{seq: s.last}, datadir.Explain("read", s.path, err)
}

// repairTail handles the text after the last newline. If it is a complete line, it appends
// the missing newline; otherwise it removes the text.
func (l *Log) repairTail(f *os.File, s *segment, complete int64, tail []byte, check func([]byte)) error {
	if len(tail) == 0 {
		return nil
	}
	if intact(tail) {
		if _, err := f.WriteAt([]byte{'\n'}, s.size); err != nil {
			return datadir.Explain("mend", s.path, err)
		}
		check(tail)
		s.size++
		return nil
	}
	if err := f.Truncate(complete); err != nil {
		return datadir.Explain("mend", s.path, err)
	}
	l.log.Warn("the history ended in an incomplete line, which was removed", "file", s.path, "bytes", s.size-complete)
	s.size = complete
	return nil
}

var _ registry.Sink = (*Log)(nil)
