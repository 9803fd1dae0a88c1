// Package argcheck checks command lines for likely mistakes: the empty value of a variable that is not set,
// a flag with two values, and a time without a zone.
//
// A mistake gives a note on standard error, and the command runs. It is refused only for a flag that its
// command has passed to [Refuse], because the command would remove data for good or end a protection,
// and an empty value also for one passed to [NonEmpty].
// The package names no command and no flag; each command marks its own.
//
// # Design
//
// Scripts also pass such values on purpose: templates have empty values, and wrappers put
// defaults before their arguments. A refusal would stop a deployment or a nightly backup. The scripts
// of the last release, which test/released runs, must keep their exit codes.
//
//   - An empty server or namespace is refused, because the command would succeed in another place. The commands
//     of stop hooks take an empty namespace: it is Nacos's ID of the default one, and they change only instances that exist.
//   - Other empty flags keep their released meaning. Otherwise a stop hook could miss the instance that was
//     registered before an upgrade.
//   - An empty setting counts as missing, because templates are full of empty keys. It is refused if it would
//     end a protection. Empty recipients and restore sources are always refused, because they usually come
//     from a failed shell command.
//   - A time without a zone is UTC, because scripts depend on that. If the local zone differs, commands print
//     a note. A rollback refuses, because clients act on its result at once. A restore refuses in every zone.
//   - Input that cannot work is always an error, such as a truncated dump or a misspelt filter.
package argcheck

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/rollcall-registry/rollcall/internal/cli/program"
)

// The annotations of flags.
const (
	targetKey = "rollcall-target"
	filledKey = "rollcall-filled"
	refuseKey = "rollcall-refuse"
	timeKey   = "rollcall-time"
	zoneKey   = "rollcall-zone"
)

// Target marks flags that select what a command acts on. An empty value gives a note, even after [NonEmpty].
func Target(flags *pflag.FlagSet, names ...string) { mark(flags, targetKey, names) }

// NonEmpty marks flags for which an empty value is an error.
func NonEmpty(flags *pflag.FlagSet, names ...string) { mark(flags, filledKey, names) }

// Refuse marks flags for which an empty value or a second value is an error.
func Refuse(flags *pflag.FlagSet, names ...string) { mark(flags, refuseKey, names) }

// mark annotates flags, which must exist.
func mark(flags *pflag.FlagSet, key string, names []string) {
	for _, name := range names {
		f := flags.Lookup(name)
		if f.Annotations == nil {
			f.Annotations = make(map[string][]string)
		}
		f.Annotations[key] = nil
	}
}

func isMarked(f *pflag.Flag, key string) bool {
	_, ok := f.Annotations[key]
	return ok
}

// Check writes notes about the parsed command line of cmd, and returns an error for the first mistake that
// is refused.
func Check(p *program.Process, cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if err == nil {
			err = cmp.Or(checkValue(p.Stderr, f), checkTime(p, cmd, f))
		}
	})
	return err
}

func checkValue(notes io.Writer, f *pflag.Flag) error {
	refuses := isMarked(f, refuseKey)
	text, _ := f.Value.(*textValue)
	isRepeated := text != nil && text.replaced != nil
	switch {
	case refuses && isRepeated:
		return fmt.Errorf("--%s is given twice, as %q and as %q; remove one of them", f.Name, *text.replaced, text.String())
	case (refuses || isMarked(f, filledKey) && !isMarked(f, targetKey)) && IsEmpty(f):
		return EmptyError(f.Name)
	case isRepeated:
		fmt.Fprintf(notes, "note: --%s is given twice; the last value applies: %q\n", f.Name, text.String())
	case isMarked(f, targetKey) && IsEmpty(f):
		fmt.Fprintf(notes, "note: --%s is empty, perhaps because a variable is not set\n", f.Name)
	}
	return nil
}

// IsEmpty reports whether a flag is on the command line with an empty value.
func IsEmpty(f *pflag.Flag) bool {
	value := f.Value.String()
	if list, ok := f.Value.(pflag.SliceValue); ok {
		value = strings.Join(list.GetSlice(), "")
	}
	return f.Changed && strings.TrimSpace(value) == ""
}

// EmptyError returns the refusal of an empty flag.
func EmptyError(name string) error {
	return program.Usagef("--%s is empty, perhaps because a variable is not set; give a value, or omit the flag", name)
}

// textValue is the value of a flag that takes one text. It remembers a value that a later one has replaced.
type textValue struct {
	pflag.Value
	given    bool
	replaced *string
}

func (v *textValue) Set(text string) error {
	if v.given && v.String() != text {
		v.replaced = new(v.String())
	}
	v.given = true
	return v.Value.Set(text)
}

// Prepare lets [Check] see repeated flags of cmd and its subcommands. It must precede the parsing.
func Prepare(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "string" {
			f.Value = &textValue{Value: f.Value}
		}
	})
	for _, sub := range cmd.Commands() {
		Prepare(sub)
	}
}
