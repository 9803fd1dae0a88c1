//go:build integration

package released

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/rollcall-registry/rollcall/internal/cli"
)

var update = flag.Bool("update", false, "write today's names to testdata, for a release")

func TestReleasedNamesExist(t *testing.T) {
	p := loadProgram(t)
	compare(t, "released.txt", goAPI(t, p), commands(t), settings(t), chartValues(t), instruments(t, p))
	compare(t, "json.txt", publicJSON(t, p), webhooks(t, p), commandJSON(t, p))
	compare(t, "parameters.txt", operatorAPI(t, p))
	compare(t, "codes.txt", codes(t, p))
}

// compare reports each line of a file in testdata that is in none of today's lists.
func compare(t *testing.T, file string, lists ...[]string) {
	t.Helper()
	today := slices.Concat(lists...)
	slices.Sort(today)
	today = slices.Compact(today)
	path := filepath.Join("testdata", file)
	if *update {
		if err := os.WriteFile(path, []byte(strings.Join(today, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	released, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(released)) {
		line = strings.TrimSuffix(line, "\n")
		if _, there := slices.BinarySearch(today, line); !there && !keepsChoices(today, line) {
			t.Errorf("the last release has this, and users may depend on it:\n\t%s%s", line, closest(today, line))
		}
	}
}

// keepsChoices reports whether line has a flag with choices, such as on|off, that today accepts them all.
func keepsChoices(today []string, line string) bool {
	flagName := line[:strings.LastIndexByte(line, ' ')+1]
	i, _ := slices.BinarySearch(today, flagName)
	if !strings.HasPrefix(line, "command ") || !strings.Contains(line, "|") || i == len(today) || !strings.HasPrefix(today[i], flagName) {
		return false
	}
	choices := strings.Split(today[i][len(flagName):], "|")
	return !slices.ContainsFunc(strings.Split(line[len(flagName):], "|"), func(choice string) bool { return !slices.Contains(choices, choice) })
}

func TestKeepsChoices(t *testing.T) {
	for choices, want := range map[string]bool{"on|anonymous|off": true, "on|anonymous": false, "string": false} {
		if got := keepsChoices([]string{"command serve --auth " + choices}, "command serve --auth on|off"); got != want {
			t.Errorf("on|off has become %s: got %t, want %t", choices, got, want)
		}
	}
}

// closest returns today's declaration with the same name for an error message, or an empty text.
func closest(today []string, line string) string {
	words := strings.Fields(line)
	nameWords := 3
	switch words[0] {
	case "parameter":
		nameWords = 5
	case "call":
		nameWords = 4
	}
	for n := len(words) - 1; n >= nameWords; n-- {
		prefix := strings.Join(words[:n], " ") + " "
		if i, _ := slices.BinarySearch(today, prefix); i < len(today) && strings.HasPrefix(today[i], prefix) {
			return "\ntoday:\n\t" + today[i]
		}
	}
	return ""
}

// commands returns a line for each command, flag and alias.
func commands(t *testing.T) []string {
	t.Helper()
	root, err := cli.Commands()
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		name := "command " + cmd.CommandPath()
		lines = append(lines, name)
		for _, alias := range cmd.Aliases {
			lines = append(lines, name+" alias "+alias)
		}
		flags := func(f *pflag.Flag) {
			lines = append(lines, name+" --"+f.Name+" "+f.Value.Type())
			if f.Shorthand != "" {
				lines = append(lines, name+" -"+f.Shorthand+" is --"+f.Name)
			}
		}
		cmd.NonInheritedFlags().VisitAll(flags)
		cmd.InheritedFlags().VisitAll(flags)
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(root)
	return lines
}

var settingLines = regexp.MustCompile("(?m)^### (\\S+)$|^- Set by: `([^`]+)`, `([^`]+)`")

// settings returns a line for each setting of the server, with its key, flag and variable. They
// come from the reference page, which another test compares with the configuration.
func settings(t *testing.T) []string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "settings.md"))
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, found := range settingLines.FindAllStringSubmatch(string(page), -1) {
		if found[1] != "" {
			lines = append(lines, "setting "+found[1])
		} else {
			lines[len(lines)-1] += " " + found[2] + " " + found[3]
		}
	}
	return lines
}
