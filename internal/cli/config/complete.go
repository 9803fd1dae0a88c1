package config

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

// completeName completes the first operand with names of configurations, and the others with
// files if the command takes any.
func completeName(p *program.Process, files bool) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 && files {
			return nil, cobra.ShellCompDirectiveDefault
		} else if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		group, _ := cmd.Flags().GetString("group") // all commands have the flag
		return completeKeys(p, cmd, filter{group: group, deleted: cmd.Name() == "rollback" || cmd.Name() == "history"}, typed, func(key opsv1.ConfigKey) string {
			if group != "" || key.Group == remote.DefaultGroup && (typed == "" || !strings.HasPrefix(typed, key.Group)) {
				return key.DataID
			}
			return key.Group + "/" + key.DataID
		})
	}
}

func completeGroups(p *program.Process) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return completeKeys(p, cmd, filter{}, typed, func(key opsv1.ConfigKey) string { return key.Group })
	}
}

func completeKeys(p *program.Process, cmd *cobra.Command, f filter, typed string, word func(opsv1.ConfigKey) string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return remote.Complete(p, cmd, typed, func(ctx context.Context, c *remote.Client) (words []string, err error) {
		c.Notes = io.Discard
		found, err := (&session{Client: c, process: p}).list(ctx, f)
		for i := range found {
			words = append(words, word(found[i].ConfigKey))
		}
		return slices.Compact(words), err
	})
}

// completeFolder completes the only operand with folders.
func completeFolder(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveFilterDirs
}
