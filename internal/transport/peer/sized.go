package peer

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
)

// sized returns a frame for [readSized]: the length of the parts in two bytes, and the parts. They must be shorter than 64 KiB.
func sized(parts ...[]byte) []byte {
	frame := slices.Concat(append([][]byte{{0, 0}}, parts...)...)
	binary.BigEndian.PutUint16(frame, uint16(len(frame)-2))
	return frame
}

// readSized returns the content of a frame, unless it has more than limit bytes.
func readSized(r io.Reader, limit uint16) ([]byte, error) {
	var size [2]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint16(size[:])
	if n > limit {
		return nil, fmt.Errorf("a message of another member has %d bytes, more than the limit of %d", n, limit)
	}
	body := make([]byte, n)
	_, err := io.ReadFull(r, body)
	return body, err
}
