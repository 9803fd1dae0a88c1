package program

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// helpWidth is where help wraps its lines, in columns.
const helpWidth = 110

// sectionKey is the annotation of a flag that has the title of its section in the help.
const sectionKey = "rollcall-section"

// ownSection is the section of flags that have no other.
const ownSection = "Flags"

// SetSection lists flags under a title of their own in the help. Flags that do not exist are
// skipped.
func SetSection(flags *pflag.FlagSet, title string, names ...string) {
	for _, name := range names {
		_ = flags.SetAnnotation(name, sectionKey, []string{title}) // fails only for an unknown flag
	}
}

// Section returns the title under which the help lists a flag.
func Section(f *pflag.Flag) string {
	if title := f.Annotations[sectionKey]; len(title) > 0 {
		return title[0]
	}
	return ownSection
}

// Usage prints the part of a help page that follows the description: the forms of the
// command, its subcommands by group, examples, and its flags by section.
func Usage(cmd *cobra.Command) error {
	var b strings.Builder
	b.WriteString("Usage:\n")
	if cmd.Runnable() {
		fmt.Fprintf(&b, "  %s\n", cmd.UseLine())
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&b, "  %s COMMAND\n", cmd.CommandPath())
	}
	for _, group := range append(slices.Clone(cmd.Groups()), &cobra.Group{Title: "Commands:"}) {
		title := "\n" + group.Title + "\n"
		for _, sub := range cmd.Commands() {
			if sub.GroupID == group.ID && !sub.Hidden {
				fmt.Fprintf(&b, "%s  %-*s %s\n", title, sub.NamePadding(), sub.Name(), sub.Short)
				title = ""
			}
		}
	}
	if cmd.HasExample() {
		fmt.Fprintf(&b, "\nExamples:\n%s\n", cmd.Example)
	}
	writeFlags(&b, cmd.Flags())
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&b, "\nRun \"%s COMMAND --help\" for more information about a command.\n", cmd.CommandPath())
	}
	_, err := io.WriteString(cmd.OutOrStderr(), b.String())
	return err
}

// writeFlags writes the visible flags by section, the command's own first.
func writeFlags(w io.Writer, flags *pflag.FlagSet) {
	titles := []string{ownSection}
	sections := map[string]*pflag.FlagSet{}
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" {
			return
		}
		title := Section(f)
		if sections[title] == nil {
			sections[title] = &pflag.FlagSet{}
			if title != ownSection {
				titles = append(titles, title)
			}
		}
		sections[title].AddFlag(forHelp(f))
	})
	for _, title := range titles {
		if section := sections[title]; section != nil {
			fmt.Fprintf(w, "\n%s:\n%s", title, section.FlagUsagesWrapped(helpWidth))
		}
	}
}

// forHelp returns the flag as the help lists it. The library appends "[=true|false]" to the name
// of a value that has the method IsBoolFlag, so a copy of the flag hides that method.
func forHelp(f *pflag.Flag) *pflag.Flag {
	if f.Value.Type() != "bool" {
		return f
	}
	plain := *f
	plain.Value = struct{ pflag.Value }{f.Value}
	return &plain
}
