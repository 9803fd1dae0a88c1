package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
)

// The kinds of log entries in a cluster. The extensions of an entry hold its kind and
// its time on the [logClock]. Entries of a standalone server have no extensions and
// hold one command each.
const (
	kindBatch  = 'b' // commands of one member, see [encodeBatch]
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

// encodeBatch encodes a batch: the head, then each command with its length.
func encodeBatch(h batchHead, commands [][]byte) []byte {
	size := len(h.member) + 3*binary.MaxVarintLen64
	for _, c := range commands {
		size += binary.MaxVarintLen32 + len(c)
	}
	b := make([]byte, 0, size)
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

// readBatch decodes what [encodeBatch] wrote. The commands share memory with data.
func readBatch(data []byte) (h batchHead, commands [][]byte, err error) {
	r := logfile.Fields{Rest: data}
	h.member = string(r.Bytes())
	h.epoch = r.Number()
	h.seq = r.Number()
	for len(r.Rest) > 0 && !r.Failed {
		commands = append(commands, r.Bytes())
	}
	if r.Failed {
		return h, nil, fmt.Errorf("%w: a field is truncated", errBatch)
	}
	return h, commands, nil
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
