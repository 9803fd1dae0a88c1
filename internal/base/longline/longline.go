// Package longline reads lines of any length into a buffer that the caller reuses.
package longline

import (
	"bufio"
	"errors"
)

// Append is like r.ReadBytes('\n'), but appends the line to buf.
func Append(buf []byte, r *bufio.Reader) ([]byte, error) {
	for {
		part, err := r.ReadSlice('\n')
		buf = append(buf, part...)
		if !errors.Is(err, bufio.ErrBufferFull) {
			return buf, err
		}
	}
}
