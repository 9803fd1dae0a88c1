package table

import (
	"fmt"
	"io"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// PrintProblem prints a problem with its cause and advice. now is the server's time in milliseconds.
func PrintProblem(w io.Writer, p *opsv1.Problem, now int64) {
	age := time.Duration(max(now-p.Since, 0)) * time.Millisecond
	fmt.Fprintf(w, "%s for %v: %s\n", p.Severity, age.Round(time.Second), Printable(p.Summary))
	for _, line := range []string{p.Cause, p.Advice, p.Command} {
		if line != "" {
			fmt.Fprintf(w, "  %s\n", Printable(line))
		}
	}
}
