package program

import (
	"fmt"
	"io"
	"time"
)

// progressInterval is the time between two lines about long work.
const progressInterval = 2 * time.Second

// Progress prints how far some work is. Work that is done quickly prints nothing. A Progress is
// not safe for concurrent use.
type Progress struct {
	out  io.Writer
	last time.Time // when the work began, or the last line was printed
}

// NewProgress returns a Progress for work that begins now.
func NewProgress(out io.Writer) *Progress { return &Progress{out: out, last: time.Now()} }

// Printf prints a line, unless the previous line or the start was less than two seconds ago.
func (p *Progress) Printf(format string, args ...any) {
	if time.Since(p.last) < progressInterval {
		return
	}
	p.last = time.Now()
	fmt.Fprintln(p.out, fmt.Sprintf(format, args...))
}
