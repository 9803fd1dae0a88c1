package program

import (
	"slices"

	"github.com/spf13/cobra"
)

// CompleteFlag sets the shell completion of a flag of cmd, if a shell has asked for completions. Cobra
// keeps these functions in a global map, and with them all commands, for as long as the process runs.
func (p *Process) CompleteFlag(cmd *cobra.Command, flag string, complete cobra.CompletionFunc) {
	if slices.Contains(p.Args, cobra.ShellCompRequestCmd) || slices.Contains(p.Args, cobra.ShellCompNoDescRequestCmd) {
		_ = cmd.RegisterFlagCompletionFunc(flag, complete) // fails only for an unknown flag
	}
}
