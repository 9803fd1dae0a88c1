package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// SettingsCommand returns `rollcall settings`.
func SettingsCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "settings",
		Short: "Show Rollcall's settings in force for backups, sites and notifications",
		Long: `Show the settings that every leader of the cluster acts on, and the values with which the
member at --server was started. A new value comes into force when all voters have it.`,
		Example: `  rollcall settings
  rollcall settings apply 3f2a91`,
	}
	apply := &cobra.Command{
		Use:   "apply [ID]",
		Short: "Put the settings of one member into force, or confirm the current data",
		Long: `Put the settings of one member into force without waiting for the others, for example
while a voter is down. The beginning of its ID is enough. Without an ID, the command takes
the settings of the server that is asked.

A forgotten flag looks like a change, so --yes is required to turn off backups, to remove
a recipient or a target, and to change a setting of sites. It also confirms backups
without encryption, and that backups or notifications were turned off.

The command also explains conflicts between the data and its backups: newer backups, a
clone that writes backups, a folder that is no longer mounted, or backups that block
restore-if-empty. Read that preview first: it names the configurations that running
applications would lose. --yes keeps this server's data, and writes its backups under a
new ID. No backup is removed.`,
		Example: "  rollcall settings apply\n  rollcall settings apply --yes",
		Args:    program.Args(0, 1),
	}
	yes := apply.Flags().Bool("yes", false, "Confirm risky changes of settings, and keep this server's data if it conflicts with the backups.")
	remote.Command(p, apply, func(ctx context.Context, c *remote.Client, args []string) error {
		return applySettings(ctx, c, args, *yes)
	})
	return remote.ListCommand(p, cmd, "Show the settings in force", listSettings, remote.Guard(apply))
}

func listSettings(ctx context.Context, c *remote.Client) error {
	var all opsv1.Settings
	if err := c.Get(ctx, "/settings", nil, &all); err != nil {
		return err
	}
	return c.Show(all, func(w io.Writer) {
		table.Row(w, "SETTING", "IN FORCE", "THIS SERVER")
		for _, s := range all.Settings {
			own := "the same"
			if s.Differs || s.Own != s.InForce { // nacos-generation may be unset without being a difference
				own = s.Own
			}
			table.Row(w, s.Name, s.InForce, own)
		}
		if !all.Recorded {
			fmt.Fprintln(c.Notes, "no settings are recorded yet, so the table has the values of this server; "+
				"the leader of a new cluster records them when all members have answered, or after 10 s")
		}
	})
}

func applySettings(ctx context.Context, c *remote.Client, args []string, confirmed bool) (err error) {
	id := ""
	if len(args) > 0 {
		if strings.TrimSpace(args[0]) == "" {
			return program.Usagef("the ID of the member is empty; `rollcall members` lists the IDs")
		}
		if id, err = findMember(ctx, c, args[0]); err != nil {
			return err
		}
	}
	var changed opsv1.Settings
	query := remote.Query("member", id, "confirm", strconv.FormatBool(confirmed))
	if err := c.Submit(ctx, http.MethodPost, "/settings/apply", query, &changed); err != nil {
		if refused, ok := errors.AsType[*remote.StatusError](err); ok && refused.Status == http.StatusConflict {
			return fmt.Errorf("%w; if that is intended, add --yes", err)
		}
		return err
	}
	return c.Show(changed, func(w io.Writer) {
		for _, s := range changed.Settings {
			fmt.Fprintln(w, table.Printable(fmt.Sprintf("%s is now %s, and was %s", s.Name, s.Own, s.InForce)))
		}
		if changed.BackupID != "" {
			fmt.Fprintln(w, "before this confirmation, the server reported:")
		}
		for line := range strings.Lines(changed.Doubt) {
			fmt.Fprintln(w, table.Printable(strings.TrimSpace(line)))
		}
		switch {
		case changed.BackupID != "":
			fmt.Fprintln(w, table.Printable("confirmed the current data; its backups now use the cluster ID "+changed.BackupID))
		case changed.Doubt != "":
			fmt.Fprintln(w, "to keep this server's data, run the command again with --yes")
		case len(changed.Settings) > 0:
		case confirmed:
			fmt.Fprintln(w, "confirmed the settings in force; no value has changed")
		default:
			fmt.Fprintln(w, "these settings are in force already")
		}
	})
}

// describeNotInForce names the values of a member that leaders do not act on.
func describeNotInForce(m *opsv1.Member) string {
	var parts []string
	for _, s := range m.NotInForce {
		part := fmt.Sprintf("%s is %s, but %s is in force", s.Name, s.Own, s.InForce)
		parts = append(parts, table.Printable(part))
	}
	return strings.Join(parts, "; ")
}

const notInForceAdvice = "A new value comes into force when all voters have it, or with `rollcall settings apply`. Otherwise give this member the value in force."

// awaitsOthers reports whether a member has values that are not in force, but no problem about its
// settings yet.
func awaitsOthers(m *opsv1.Member) bool {
	return len(m.NotInForce) > 0 && !slices.ContainsFunc(m.Problems, func(p opsv1.MemberProblem) bool { return p.Kind == opsv1.ProblemSettings })
}
