package program

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestHelpShowsBooleanFlagsWithoutValue(t *testing.T) {
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	flags.Bool("json", false, "Print JSON.")
	flags.Int("limit", 0, "Print this many.")
	flags.BoolP("wait", "w", true, "Wait for callers.")
	var help strings.Builder
	writeFlags(&help, flags)
	const want = `
Flags:
      --json        Print JSON.
      --limit int   Print this many.
  -w, --wait        Wait for callers. (default true)
`
	if help.String() != want {
		t.Errorf("help:%s\nwant:%s", help.String(), want)
	}
}
