package datadir

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// Kind identifies the content of a stream and the version of its encoding.
type Kind struct {
	Name    string // 1 to 64 bytes, such as "backup"
	Version uint16
}

// chunk is the usual size of a frame, in bytes.
const chunk = 64 << 10

// WriteStream writes a checksummed stream to w: head as JSON, then the output of body, then
// an end mark. For a file, call it within [WriteFile].
func WriteStream(w io.Writer, kind Kind, head any, body func(io.Writer) error) error {
	frames, err := newFrameWriter(w, kind)
	if err != nil {
		return err
	}
	first, err := json.Marshal(head)
	if err != nil {
		return err
	}
	if err := frames.frame(first); err != nil {
		return err
	}
	buf := bufio.NewWriterSize(frames, chunk)
	if err := body(buf); err != nil {
		return err
	}
	if err := buf.Flush(); err != nil {
		return err
	}
	return frames.finish()
}

// ReadStream decodes the head of a stream of [WriteStream] into head, a pointer, and
// returns a reader for the body. It returns an error if the stream has another name than
// kind, and [ErrNewer] if its version is newer. The reader returns only verified data, and
// [io.EOF] only after the end mark, so a caller that reaches it has the complete content.
// Truncated and corrupted streams return an error whose text can follow a file name.
// ReadStream buffers r and allocates up to 16 MiB.
func ReadStream(r io.Reader, kind Kind, head any) (body io.Reader, err error) {
	frames, err := newFrameReader(r, kind)
	if err != nil {
		return nil, err
	}
	first, err := frames.next()
	if errors.Is(err, io.EOF) {
		return nil, errors.New("it has no header")
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(first, head); err != nil {
		return nil, fmt.Errorf("its header: %w", err)
	}
	return frames, nil
}
