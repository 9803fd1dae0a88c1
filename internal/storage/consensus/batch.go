package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// The kinds of log entries in a cluster. The extensions of an entry hold its kind and
// its time on the [logClock]. Entries of a standalone server have no extensions and
// hold one command each.
const (
	kindBatch  = 'b' // commands of one member, see [appendBatch]
	kindMember = 'm' // a [Member] that was added or changed
)

const (
	// maxBatchCommands and maxBatchBytes limit one entry. A single command may be
	// larger than maxBatchBytes, up to [MaxCommand].
	maxBatchCommands = 512
	maxBatchBytes    = 256 << 10
)

// batchLength returns how many of n commands fit into one batch; size returns the length of each.
func batchLength(n int, size func(i int) int) int {
	n = min(n, maxBatchCommands)
	sum := 0
	for i := range n {
		sum += size(i)
		if i > 0 && sum > maxBatchBytes {
			return i
		}
	}
	return n
}

// batchHead identifies a batch: a member numbers its batches from 1 after each
// start.
type batchHead struct {
	member string
	epoch  uint64 // of the member
	seq    uint64
}

var errBatch = errors.New("a batch of commands cannot be read")

// appendBatch encodes a batch: the head, then each command with its length.
func appendBatch(b []byte, h batchHead, commands [][]byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(h.member)))
	b = append(b, h.member...)
	b = binary.AppendUvarint(b, h.epoch)
	b = binary.AppendUvarint(b, h.seq)
	for _, c := range commands {
		b = binary.AppendUvarint(b, uint64(len(c)))
		b = append(b, c...)
	}
	return b
}

// readBatch decodes what [appendBatch] wrote. The commands share memory with data.
func readBatch(data []byte) (h batchHead, commands [][]byte, err error) {
	r := batchReader{rest: data}
	h.member = string(r.bytes())
	h.epoch = r.number()
	h.seq = r.number()
	for len(r.rest) > 0 && !r.failed {
		commands = append(commands, r.bytes())
	}
	if r.failed {
		return h, nil, fmt.Errorf("%w: it ends inside a field", errBatch)
	}
	return h, commands, nil
}

// batchReader decodes numbers and byte strings. After the first error all reads return
// zero values.
type batchReader struct {
	rest   []byte
	failed bool
}

func (r *batchReader) number() uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.failed = true
		r.rest = nil
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *batchReader) signed() int64 {
	n, size := binary.Varint(r.rest)
	if size <= 0 {
		r.failed = true
		r.rest = nil
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *batchReader) octet() byte {
	if len(r.rest) == 0 {
		r.failed = true
		return 0
	}
	b := r.rest[0]
	r.rest = r.rest[1:]
	return b
}

func (r *batchReader) bytes() []byte {
	n := r.number()
	if n > uint64(len(r.rest)) {
		r.failed = true
		r.rest = nil
		return nil
	}
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}

// extensionsOf returns the extensions of an entry.
func extensionsOf(kind byte, millis int64) []byte {
	return binary.AppendVarint([]byte{kind}, millis)
}

// readExtensions returns the kind and the time of an entry. The entry must have
// extensions.
func readExtensions(b []byte) (kind byte, millis int64) {
	millis, _ = binary.Varint(b[1:])
	return b[0], millis
}
