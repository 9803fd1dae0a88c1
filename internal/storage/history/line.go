package history

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"iter"
	"slices"
	"strconv"
)

// Every line, header or record, is a JSON object that ends with its checksum:
//
//	{"q":17,"t":1764556800123,"k":"registered",…,"z":"1c291ca3"}
//
// The checksum is the CRC-32C of everything before its member, in hex.
const (
	sealKey  = `,"z":"`
	sealEnd  = `"}`
	sealSize = len(sealKey) + 8 + len(sealEnd)
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendSeal appends the checksum and the closing brace to the line that begins at
// b[start:].
func appendSeal(b []byte, start int) []byte {
	var sum [4]byte
	binary.BigEndian.PutUint32(sum[:], crc32.Checksum(b[start:], castagnoli))
	b = append(b, sealKey...)
	b = hex.AppendEncode(b, sum[:])
	return append(b, sealEnd+"\n"...)
}

// intact reports whether the checksum of line, without its newline, is correct.
func intact(line []byte) bool {
	body := len(line) - sealSize
	if body < 0 || string(line[body:body+len(sealKey)]) != sealKey || string(line[len(line)-len(sealEnd):]) != sealEnd {
		return false
	}
	var sum [4]byte
	if _, err := hex.Decode(sum[:], line[body+len(sealKey):len(line)-len(sealEnd)]); err != nil {
		return false
	}
	return binary.BigEndian.Uint32(sum[:]) == crc32.Checksum(line[:body], castagnoli)
}

// head holds the first three members of a record.
type head struct {
	seq  uint64
	at   int64  // milliseconds since the Unix epoch
	kind []byte // part of the line, as JSON text without its quotes
}

// parseHead parses the head of a record. ok is false if line is not a record, such as the
// header of a segment.
func parseHead(line []byte) (h head, ok bool) {
	rest, ok := bytes.CutPrefix(line, []byte(`{"`+fieldSeq+`":`))
	if !ok {
		return head{}, false
	}
	seq, rest, ok := bytes.Cut(rest, []byte(`,"`+fieldTime+`":`))
	if !ok {
		return head{}, false
	}
	at, rest, ok := bytes.Cut(rest, []byte(`,"`+fieldKind+`":"`))
	if !ok {
		return head{}, false
	}
	kind, _, ok := bytes.Cut(rest, []byte{'"'})
	if !ok {
		return head{}, false
	}
	var errSeq, errAt error
	h.seq, errSeq = strconv.ParseUint(string(seq), 10, 64)
	h.at, errAt = strconv.ParseInt(string(at), 10, 64)
	h.kind = kind
	return h, errSeq == nil && errAt == nil
}

// lineSplitter splits blocks into lines. It reuses memory between blocks, so each reader needs its
// own.
type lineSplitter struct {
	backwards bool
	starts    []int
}

// lines yields the lines of block without their newlines, in reverse order if backwards is
// set. The last line need not end in a newline.
func (l *lineSplitter) lines(block []byte) iter.Seq[[]byte] {
	if l.backwards {
		return func(yield func([]byte) bool) { l.linesBackwards(block, yield) }
	}
	return func(yield func([]byte) bool) {
		for len(block) > 0 {
			line, rest, _ := bytes.Cut(block, []byte{'\n'})
			if !yield(line) {
				return
			}
			block = rest
		}
	}
}

// linesBackwards yields the lines in reverse order. It first finds all lines from the
// front, because that search is faster.
func (l *lineSplitter) linesBackwards(block []byte, yield func([]byte) bool) {
	l.starts = l.starts[:0]
	for at := 0; at < len(block); {
		l.starts = append(l.starts, at)
		n := bytes.IndexByte(block[at:], '\n')
		if n < 0 {
			break
		}
		at += n + 1
	}
	end := len(block)
	for _, start := range slices.Backward(l.starts) {
		if !yield(bytes.TrimSuffix(block[start:end], []byte{'\n'})) {
			return
		}
		end = start
	}
}
