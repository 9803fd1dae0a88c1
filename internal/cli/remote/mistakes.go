package remote

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
)

// Guard marks a command that removes data for good or ends a protection, and returns it. The command
// refuses mistakes in the flags that choose the server, and in the named flags. [Command] must have
// completed it.
func Guard(cmd *cobra.Command, flags ...string) *cobra.Command {
	argcheck.Refuse(cmd.Flags(), FlagServer, flagFile)
	argcheck.Refuse(cmd.Flags(), flags...)
	return cmd
}

// noteEmptyFlags says which server and namespace apply in place of empty flags.
func (c *Client) noteEmptyFlags(flags *pflag.FlagSet) {
	if argcheck.IsEmpty(flags.Lookup(FlagServer)) {
		fmt.Fprintf(c.Notes, "note: --%s is empty; the default server is %s\n", FlagServer, c.Server())
	}
	if argcheck.IsEmpty(flags.Lookup(FlagNamespace)) {
		fmt.Fprintf(c.Notes, "note: --%s is empty; the default namespace is %s\n", FlagNamespace, c.NamespaceID())
	}
}
