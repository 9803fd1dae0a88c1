package remote

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/cmdline"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/secretmask"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// maxObjections limits the body of a refusal that may list objections, in bytes.
const maxObjections = 32 << 20

// Consent has the objections that the user of a command accepts, by flags or at the terminal.
type Consent struct {
	process    *program.Process
	cmd        *cobra.Command
	shorthands []shorthand
	accepted   confirm.Accepted
}

// NewConsent adds --accept to a command, and those of its [shorthands] that it has not defined itself. name has the
// words after "rollcall".
func NewConsent(p *program.Process, cmd *cobra.Command, name string) *Consent {
	c := &Consent{process: p, cmd: cmd}
	cmd.Flags().StringArrayVar((*[]string)(&c.accepted), "accept", nil,
		"Go on despite an `objection`, given as 'KIND SUBJECT' with * as a wildcard. May be repeated.")
	for _, s := range shorthands() {
		if s.command != name {
			continue
		}
		c.shorthands = append(c.shorthands, s)
		if cmd.Flags().Lookup(s.flag) == nil {
			cmd.Flags().Bool(s.flag, false, "")
		}
		f := cmd.Flags().Lookup(s.flag)
		kinds := strings.Join(confirm.Accepted{}.With(s.kinds...), ", ")
		f.Usage = strings.TrimSpace(f.Usage + " Accept every objection of these kinds: " + kinds + ".")
	}
	return c
}

// Accepted returns what the user has accepted so far. Its values are those of the parameter accept.
func (c *Consent) Accepted() confirm.Accepted {
	accepted := slices.Clone(c.accepted)
	for _, s := range c.shorthands {
		if isSet, _ := c.cmd.Flags().GetBool(s.flag); isSet {
			accepted = accepted.With(s.kinds...)
		}
	}
	return accepted
}

// AddTo sets the parameter accept of a request. If the user has given a shorthand, it also sets the route's own, because
// a member of v1.4 knows only that.
func (c *Consent) AddTo(form url.Values, routeShorthand string) url.Values {
	form["accept"] = c.Accepted()
	for _, s := range c.shorthands {
		if isSet, _ := c.cmd.Flags().GetBool(s.flag); isSet {
			form.Set(routeShorthand, "true")
		}
	}
	return form
}

// Change calls change, which fails with objections if accepted lacks any: those of a server, or of [confirm.Check].
// On a terminal, it then shows them, asks, and calls change again with exactly these added. Otherwise the error
// has the objections, and the command that accepts them.
func (c *Consent) Change(change func(accepted confirm.Accepted) error) error {
	if err := c.accepted.Validate(); err != nil {
		return &program.UsageError{Err: err}
	}
	for {
		err := change(c.Accepted())
		open := ObjectionsOf(err)
		if len(open) == 0 {
			return err
		}
		if !c.process.CanAsk() {
			return &ObjectedError{Objections: open, wayOut: c.wayOut(open)}
		}
		if err := c.ask(open); err != nil {
			return err
		}
	}
}

func (c *Consent) ask(open []confirm.Objection) error {
	fmt.Fprintf(c.process.Stderr, "%s\n", strings.Join(objectionLines(open), "\n"))
	answer, err := c.process.Ask("Go on? [y/N] ")
	if err != nil {
		return err
	}
	answer = strings.ToLower(strings.TrimSpace(answer))
	if answer != "y" && answer != "yes" {
		return &ObjectedError{Objections: open}
	}
	for _, o := range open {
		c.accepted = append(c.accepted, o.Acceptance())
	}
	return nil
}

// Preview prints the objections of a dry run that the user has not accepted, with the command that makes the change.
func (c *Consent) Preview(found []confirm.Objection) {
	open := c.Accepted().Open(found)
	if len(open) == 0 {
		return
	}
	lines := append(objectionLines(open), c.wayOut(open)...)
	fmt.Fprintf(c.process.Stderr, "warning: the change would be refused:\n  %s\n", strings.Join(lines, "\n  "))
}

// wayOut returns the lines that say how to accept exactly these objections.
func (c *Consent) wayOut(open []confirm.Objection) []string {
	var flags []string
	seen := map[string]bool{}
	for _, o := range open {
		if acceptance := o.Acceptance(); !seen[acceptance] {
			seen[acceptance] = true
			flags = append(flags, "--accept", acceptance)
		}
	}
	args := c.process.Args
	end := slices.Index(args, "--")
	if end < 0 {
		end = len(args)
	}
	before := slices.DeleteFunc(slices.Clone(args[:end]), func(arg string) bool { return arg == "--dry-run" })
	// The log of a pipeline must not get a password, and a pasted command must not get another line.
	masks := secretmask.New()
	isUnsafe := func(arg string) bool { // an acceptance has no secret, even if it names token:ci
		return table.Printable(arg) != arg || masks.HasSecret(arg) && !slices.Contains(c.accepted, arg)
	}
	if slices.ContainsFunc(args, isUnsafe) {
		return []string{"To accept that, repeat the command with:", "  " + cmdline.Join(flags...)}
	}
	return []string{"To accept that, run:", "  rollcall " + cmdline.Join(slices.Concat(before, flags, args[end:])...)}
}

func objectionLines(list []confirm.Objection) (lines []string) {
	for _, o := range list {
		lines = append(lines, "- "+table.Printable(o.Why.Text))
	}
	return lines
}

// ObjectedError is the error of [Consent.Change] for objections that the user has declined, or could not be asked about.
type ObjectedError struct {
	Objections []confirm.Objection
	// Outcome replaces "nothing was changed". A command sets it if it has already done a part of its work.
	Outcome string
	wayOut  []string // nil if the user has declined
}

func (e *ObjectedError) Error() string {
	outcome := cmp.Or(e.Outcome, "nothing was changed")
	if e.wayOut == nil {
		return cmp.Or(e.Outcome, outcome+", because the answer was not yes")
	}
	return outcome + ":\n" + strings.Join(append(objectionLines(e.Objections), e.wayOut...), "\n")
}

// ObjectionsOf returns the objections in an error of a server or of [confirm.Check].
func ObjectionsOf(err error) []confirm.Objection {
	if own, ok := errors.AsType[*confirm.Objections](err); ok {
		return own.List
	}
	var body opsv1.Error
	if refused, ok := errors.AsType[*StatusError](err); !ok || json.Unmarshal([]byte(refused.text), &body) != nil {
		return nil
	}
	return Objections(body.Objections)
}

// Objections returns the objections of an answer, so that a command can check them together with its own.
func Objections(list []opsv1.Objection) (found []confirm.Objection) {
	for _, o := range list {
		found = append(found, confirm.Objection{Kind: confirm.Kind(o.Kind), Subject: o.Subject, Why: phrase.Plain(o.Text)})
	}
	return found
}
