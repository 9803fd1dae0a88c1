package table

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// maxNamedServices limits the services that are printed for an application.
const maxNamedServices = 3

// PrintProblem prints a problem with its cause and advice. now is the server's time in milliseconds.
// The sentences have the display names of namespaces in a pipe, too. The command has the ID.
func (o *Output) PrintProblem(w io.Writer, p *opsv1.Problem, now int64) {
	age := time.Duration(max(now-p.Since, 0)) * time.Millisecond
	state := ""
	switch {
	case p.Recovering && p.Relapsed:
		state += ", unstable"
	case p.Recovering:
		state += ", recovering"
	}
	if p.Silence != nil {
		state += ", silenced"
	}
	fmt.Fprintf(w, "%s for %v%s: %s\n", p.Severity, age.Round(time.Second), state, Printable(o.Names.In(p.Summary)))
	for _, line := range []string{DescribeSilence(p.Silence), o.Names.In(p.Cause), o.Names.In(p.Advice), p.Command} {
		if line != "" {
			fmt.Fprintf(w, "  %s\n", Printable(line))
		}
	}
}

// PrintIncident is like [Output.PrintProblem], and names the first services of an application.
func (o *Output) PrintIncident(w io.Writer, incident *opsv1.Incident, now int64) {
	o.PrintProblem(w, &incident.Problem, now)
	var names []string
	for _, s := range incident.Services[:min(len(incident.Services), maxNamedServices)] {
		names = append(names, s.Service)
	}
	if len(names) == 0 {
		return
	}
	line := strings.Join(names, ", ")
	if more := incident.TotalServices - len(names); more > 0 {
		line += fmt.Sprintf(" and %d more", more)
	}
	fmt.Fprintf(w, "  Services: %s.\n", Printable(line))
}

// DescribeSilence returns a sentence about the silence of a problem, or "" for nil.
func DescribeSilence(s *opsv1.ProblemSilence) string {
	if s == nil {
		return ""
	}
	until := time.UnixMilli(s.Until).UTC().Format(time.RFC3339)
	switch {
	case s.Ended:
		return fmt.Sprintf("Silence %d has ended, but the problem is not sent while it recovers.", s.ID)
	case s.ID == 0:
		return fmt.Sprintf("Silenced until %s: %s.", until, s.Reason)
	case s.By == "":
		return fmt.Sprintf("Silenced until %s (silence %d): %s", until, s.ID, s.Reason)
	}
	return fmt.Sprintf("Silenced until %s (silence %d by %s): %s", until, s.ID, s.By, s.Reason)
}
