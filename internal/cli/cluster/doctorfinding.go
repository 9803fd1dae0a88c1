package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/cli/program"
)

// The results of a finding.
const (
	resultOK      = "ok"
	resultAction  = "action"  // something should be done
	resultNote    = "note"    // the state may be intended
	resultUnknown = "unknown" // the check got no answer
)

// finding is one result of a check, in the form that `rollcall doctor --json` prints.
type finding struct {
	Check  string `json:"check"`
	Result string `json:"result"`
	Text   string `json:"text"`
	Advice string `json:"advice,omitempty"`

	isSummary bool
	command   string // the end of Advice, which the text output puts on its own line
}

// summary marks a finding that is printed only if the server reports no problem for its check.
func summary(f finding) finding {
	f.isSummary = true
	return f
}

func fine(format string, args ...any) finding {
	return summary(finding{Result: resultOK, Text: fmt.Sprintf(format, args...)})
}

func unknown(format string, args ...any) finding {
	return finding{Result: resultUnknown, Text: fmt.Sprintf(format, args...)}
}

func note(advice, format string, args ...any) finding {
	return finding{Result: resultNote, Text: fmt.Sprintf(format, args...), Advice: advice}
}

func action(advice, format string, args ...any) finding {
	return finding{Result: resultAction, Text: fmt.Sprintf(format, args...), Advice: advice}
}

// probe examines what the server's problems do not cover. Findings without a result are left out.
type probe func(context.Context) []finding

// one adapts a probe that has one finding.
func one(run func(context.Context) finding) probe {
	return func(ctx context.Context) []finding { return []finding{run(ctx)} }
}

// fixed returns the probe of a check that consists only of the server's problems.
func fixed(summaries ...finding) probe {
	return func(context.Context) []finding { return slices.Clone(summaries) }
}

func printFindings(w io.Writer, findings []finding) {
	for _, f := range findings {
		fmt.Fprintf(w, "%-8s %s: %s\n", f.Result, f.Check, f.Text)
		advice := strings.TrimSpace(strings.TrimSuffix(f.Advice, f.command))
		for _, line := range []string{advice, f.command} {
			if line != "" {
				fmt.Fprintf(w, "         %s\n", line)
			}
		}
	}
}

// exitError returns the error for the exit code 1 if a finding needs action.
func exitError(findings []finding) error {
	if slices.ContainsFunc(findings, func(f finding) bool { return f.Result == resultAction }) {
		return program.ErrReported
	}
	return nil
}
