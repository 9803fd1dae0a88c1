package naming

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// snapshotPart is how much of a snapshot one goroutine decodes, in bytes.
const snapshotPart = 512 << 10

// ReadSnapshot reads a snapshot on all processors, because decoding it takes most of the
// start of a large registry. It holds the snapshot in memory. See
// [registry.ReadSnapshot].
func ReadSnapshot(r io.Reader) (*registry.Snapshot, error) {
	var decoding errgroup.Group
	decoding.SetLimit(runtime.GOMAXPROCS(0))
	var parts []*registry.Snapshot
	err := eachPart(r, func(n int, part []byte) {
		parts = append(parts, &registry.Snapshot{})
		into := parts[n]
		decoding.Go(func() error {
			snap, err := registry.ReadSnapshot(bytes.NewReader(part))
			if err != nil {
				return fmt.Errorf("part %d: %w", n+1, err)
			}
			into.Append(snap)
			return nil
		})
	})
	if err = errors.Join(err, decoding.Wait()); err != nil {
		return nil, err
	}
	whole := &registry.Snapshot{}
	for _, part := range parts {
		whole.Append(part)
	}
	return whole, nil
}

// eachPart splits a text into parts that end with a complete line. f may keep the part.
func eachPart(r io.Reader, f func(n int, part []byte)) error {
	in := bufio.NewReaderSize(r, 64<<10)
	for n := 0; ; n++ {
		part := make([]byte, snapshotPart, snapshotPart+8<<10) // with room for the rest of a line
		size, err := io.ReadFull(in, part)
		part = part[:size]
		if err == nil {
			var line []byte
			if line, err = in.ReadBytes('\n'); err == nil || errors.Is(err, io.EOF) {
				part = append(part, line...)
			}
		}
		if len(part) > 0 {
			f(n, part)
		}
		switch {
		case err == nil:
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return nil
		default:
			return err
		}
	}
}
