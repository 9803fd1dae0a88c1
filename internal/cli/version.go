package cli

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version of this program",
		Args:  cobra.NoArgs,
		Run: func(cmd *cobra.Command, _ []string) {
			fmt.Fprintln(cmd.OutOrStdout(), versionText())
		},
	}
}

// commit is what a released program was built from, which the linker sets (-ldflags -X).
var commit = ""

// versionText describes this build: its version, commit, toolchain and platform.
func versionText() string {
	source := commit
	if source == "" {
		source = recordedCommit()
	}
	if source != "" {
		source = ", commit " + source
	}
	return fmt.Sprintf("rollcall %s%s, %s %s/%s", rollcall.Version(), source, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// recordedCommit is the commit that the Go toolchain recorded; empty if it found none.
func recordedCommit() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	revision := ""
	changes := ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision" && len(s.Value) >= 12:
			revision = s.Value[:12]
		case s.Key == "vcs.modified" && s.Value == "true":
			changes = " with changes"
		}
	}
	return revision + changes
}
