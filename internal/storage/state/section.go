package state

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/rollcall-registry/rollcall/internal/base/longline"
)

const bufferSize = 64 << 10

// lineEnd ends each line of a named section.
const lineEnd = "}\n"

// lineStart returns the beginning of each line of a named section.
func lineStart(section string) string { return `{"` + section + `":` }

// writeSection calls write with a writer that wraps each line as {"SECTION":LINE}. Lines are
// not wrapped if section is empty.
func writeSection(w io.Writer, section string, write func(io.Writer) error) error {
	if section == "" {
		return write(w)
	}
	wrapped := &sectionWriter{w: bufio.NewWriterSize(w, bufferSize), start: lineStart(section)}
	if err := write(wrapped); err != nil {
		return err
	}
	if wrapped.inLine {
		return fmt.Errorf("the snapshot of %s does not end with a line break", section)
	}
	return wrapped.w.Flush()
}

type sectionWriter struct {
	w      *bufio.Writer
	start  string
	inLine bool
}

func (s *sectionWriter) Write(p []byte) (int, error) {
	var err error // a bufio.Writer keeps its first error
	for line := range bytes.Lines(p) {
		if !s.inLine {
			_, _ = s.w.WriteString(s.start)
		}
		text, ended := bytes.CutSuffix(line, []byte("\n"))
		if _, err = s.w.Write(text); ended {
			_, err = s.w.WriteString(lineEnd)
		}
		s.inLine = !ended
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// readSection returns the unwrapped lines of the section that begins at the position of r.
// found is false if another section begins there. The unnamed section is all the rest.
func readSection(r *bufio.Reader, section string) (lines io.Reader, found bool) {
	if section == "" {
		return r, true
	}
	s := &sectionReader{r: r, section: section, start: lineStart(section)}
	return s, s.continues()
}

type sectionReader struct {
	r              *bufio.Reader
	section, start string
	line           []byte // reused for each line
	unread         []byte // the rest of line
}

// continues reports whether the next line belongs to the section. An error of the reader is left
// to whoever reads the next section.
func (s *sectionReader) continues() bool {
	next, _ := s.r.Peek(len(s.start))
	return string(next) == s.start
}

func (s *sectionReader) Read(p []byte) (int, error) {
	if len(s.unread) == 0 {
		if !s.continues() {
			return 0, io.EOF
		}
		var err error
		s.line, err = longline.Append(s.line[:0], s.r)
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		text, whole := bytes.CutSuffix(s.line[len(s.start):], []byte(lineEnd))
		if !whole {
			return 0, fmt.Errorf("a line of the section %s is incomplete", s.section)
		}
		s.unread = append(text, '\n')
	}
	n := copy(p, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}
