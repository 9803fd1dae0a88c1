package history

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/gzip"
)

// A compressed segment is a series of frames. Each frame is a gzip member (RFC 1952) with whole lines, so zcat reads
// the file, and damage ends with its frame. The extra field of the member has a summary of the lines:
//
//	frameMagic | size, text size, first, last, earliest, latest (8 bytes each) | index | CRC-32C | compressed lines
const (
	// frameMagic is the gzip header up to the summary: an extra field of 1,080 bytes, with the subfield "RC" of 1,076.
	frameMagic = "\x1f\x8b\x08\x04\x00\x00\x00\x00\x04\xff" + "\x38\x04" + "RC\x34\x04"
	// frameSequelAt is the place of gzip's hint at the compression level, which no reader needs. It has the value
	// frameSequel if another frame follows. Files of v0.7.0 lack that mark.
	frameSequelAt   = 8
	frameSequel     = 0
	gzipHeaderBytes = 12 // up to the content of the extra field
	frameIndexAt    = len(frameMagic) + 6*8
	frameChecksumAt = frameIndexAt + len(index{})
	frameHeadBytes  = frameChecksumAt + 4
)

// frame describes a frame of a file.
type frame struct {
	offset, size int64
	textSize     int64  // of the lines
	first, last  uint64 // sequence numbers; 0 if no record is intact
	times        span
	hasSequel    bool // another frame was written after it
	isWanted     bool // the index has passed the reader's test
}

// frameEncoder compresses lines. It reuses its memory.
type frameEncoder struct {
	zipper *gzip.Writer
	out    bytes.Buffer
}

func newFrameEncoder() (*frameEncoder, error) {
	zipper, err := gzip.NewWriterLevel(nil, gzip.BestSpeed)
	return &frameEncoder{zipper: zipper}, err
}

// encode returns a frame, which is valid until the next call. Damaged lines stay as they are.
func (e *frameEncoder) encode(lines []byte, hasSequel bool) ([]byte, error) {
	e.out.Reset()
	e.zipper.Reset(&e.out)
	e.zipper.Extra = make([]byte, frameHeadBytes-gzipHeaderBytes) // room for the summary, which needs the size
	_, err := e.zipper.Write(lines)
	if err := errors.Join(err, e.zipper.Close()); err != nil {
		return nil, err
	}
	encoded := e.out.Bytes()
	f, terms, _ := summarize(lines)
	head := append(encoded[:0], frameMagic...)
	if hasSequel {
		head[frameSequelAt] = frameSequel
	}
	for _, n := range []uint64{uint64(len(encoded)), uint64(len(lines)), f.first, f.last, uint64(f.times.min), uint64(f.times.max)} {
		head = binary.LittleEndian.AppendUint64(head, n)
	}
	head = append(head, terms[:]...)
	binary.LittleEndian.PutUint32(encoded[frameChecksumAt:], crc32.Checksum(head, castagnoli))
	return encoded, nil
}

// summarize returns the sequence numbers, the times and the terms of lines, and the number of damaged ones.
func summarize(lines []byte) (f frame, terms index, damaged int) {
	var splitter lineSplitter
	var seen lineStats
	for line := range splitter.lines(lines) {
		h, ok := seen.checkLine(line)
		if !ok {
			continue
		}
		if f.first == 0 {
			f.first = h.seq
		}
		f.last = h.seq
		terms.addRecord(line, h)
	}
	f.times = seen.times
	return f, terms, seen.damaged
}

// parseFrameHead reads the summary of a frame. ok is false if the summary is damaged.
func parseFrameHead(head []byte) (f frame, ok bool) {
	if len(head) < frameHeadBytes || binary.LittleEndian.Uint32(head[frameChecksumAt:]) != crc32.Checksum(head[:frameChecksumAt], castagnoli) {
		return frame{}, false
	}
	number := func(n int) uint64 { return binary.LittleEndian.Uint64(head[len(frameMagic)+8*n:]) }
	f = frame{size: int64(number(0)), textSize: int64(number(1)), first: number(2), last: number(3)}
	f.hasSequel = head[frameSequelAt] == frameSequel
	f.times = span{min: int64(number(4)), max: int64(number(5)), known: f.last != 0}
	return f, f.size > int64(frameHeadBytes) && f.size <= maxBacklog && f.textSize <= maxBacklog
}

// frameReader reads compressed segments. It reuses its memory.
type frameReader struct {
	head     [frameHeadBytes]byte
	unzipper gzip.Reader
	zipped   bytes.Buffer
	text     bytes.Buffer
}

// list returns the frames of a file, and the number of damaged places between and after them. A nil test wants
// all frames.
func (r *frameReader) list(file io.ReaderAt, test func(*index) bool) (frames []frame, damaged int, err error) {
	isInDamage := false
	for offset := int64(0); ; {
		n, err := file.ReadAt(r.head[:], offset)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, 0, err
		}
		if n == 0 {
			if !isInDamage && isCutShort(file, frames) {
				damaged++
			}
			return frames, damaged, nil
		}
		f, ok := parseFrameHead(r.head[:n])
		if !ok {
			if !isInDamage {
				damaged++
			}
			isInDamage = true
			offset += int64(nextCandidate(r.head[:n]))
			continue
		}
		isInDamage = false
		f.offset = offset
		f.isWanted = test == nil || test((*index)(r.head[frameIndexAt:]))
		frames = append(frames, f)
		offset += f.size
	}
}

// isCutShort reports whether a file with these frames has lost its end.
func isCutShort(file io.ReaderAt, frames []frame) bool {
	if len(frames) == 0 {
		return true
	}
	last := &frames[len(frames)-1]
	n, _ := file.ReadAt(make([]byte, 1), last.offset+last.size-1) // a byte that cannot be read is lost too
	return n == 0 || last.hasSequel
}

// nextCandidate returns the first place after the start of b at which a frame may begin.
func nextCandidate(b []byte) int {
	if at := bytes.IndexByte(b[1:], frameMagic[0]); at >= 0 {
		return at + 1
	}
	return len(b)
}

// lines returns the lines of a frame, which are valid until the next call. Of a damaged frame it returns as much
// as it can decompress; the checksums of the lines tell which of them are right.
func (r *frameReader) lines(file io.ReaderAt, f *frame) (lines []byte, isWhole bool, err error) {
	r.zipped.Reset()
	if _, err := r.zipped.ReadFrom(io.NewSectionReader(file, f.offset, f.size)); err != nil {
		return nil, false, err
	}
	r.text.Reset()
	r.text.Grow(maxFrameBytes + bytes.MinRead)
	damage := r.unzipper.Reset(&r.zipped)
	if damage == nil {
		_, damage = r.text.ReadFrom(io.LimitReader(&r.unzipper, f.textSize+1))
	}
	return r.text.Bytes(), damage == nil && int64(r.text.Len()) == f.textSize, nil
}
