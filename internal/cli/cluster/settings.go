package cluster

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/confirm"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// SettingsCommand returns `rollcall settings`.
func SettingsCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "settings",
		Short: "Show the active settings for backups, sites and notifications",
		Long: `Show the cluster-wide settings. ACTIVE is the value that the cluster uses. THIS SERVER is the value
that the member at --server was started with. A new value becomes active when all voting members
have that value.`,
		Example: `  rollcall settings
  rollcall settings apply 3f2a91`,
	}
	apply := &cobra.Command{
		Use:   "apply [ID]",
		Short: "Activate one member's settings, or resolve a conflict with the backups",
		Long: `Activate one member's settings for the whole cluster, without waiting for the other members. This is
useful while a member is down. You may shorten the ID to its first characters. Without an ID, the
command uses the member at --server.

A forgotten flag could cause the following changes, so the command objects to them:
  - turning off backups, their encryption, or notifications
  - removing a backup recipient or a notification target
  - changing a site setting

The command also reports these conflicts between the server's data and its backups:
  - The backups are newer than the data.
  - A clone of the server also writes backups.
  - The backup folder is no longer mounted.
  - The backups would block --restore-if-empty.

The command shows which configurations running applications would lose. With --only data, it
resolves the conflict: the server keeps its own data, and writes future backups under a new cluster
ID. No backup is deleted. If the backups were newer, running applications get the outdated
configurations.`,
		Example: "  rollcall settings apply\n  rollcall settings apply --only data",
		Args:    program.Args(0, 1),
	}
	consent := remote.NewConsent(p, apply, "settings apply")
	only := apply.Flags().String("only", "", "The `subject` to confirm: settings or data.")
	argcheck.Refuse(apply.Flags(), "only")
	remote.Command(p, apply, func(ctx context.Context, c *remote.Client, args []string) error {
		return applySettings(ctx, c, args, consent, *only)
	})
	return remote.ListCommand(p, cmd, "Show the active settings", listSettings, remote.Guard(apply))
}

func listSettings(ctx context.Context, c *remote.Client) error {
	var all opsv1.Settings
	if err := c.Get(ctx, "/settings", nil, &all); err != nil {
		return err
	}
	return c.Show(all, func(w io.Writer) {
		table.Row(w, "SETTING", "ACTIVE", "THIS SERVER")
		for _, s := range all.Settings {
			own := "the same"
			if s.Differs || s.Own != s.InForce { // nacos-generation may be unset without being a difference
				own = s.Own
			}
			table.Row(w, s.Name, s.InForce, own)
		}
		if !all.Recorded {
			fmt.Fprintln(c.Notes, "the cluster has no active settings yet, so the table shows this server's values. "+
				"A new cluster activates its settings when all members have responded, or after 10 s")
		}
	})
}

func applySettings(ctx context.Context, c *remote.Client, args []string, consent *remote.Consent, only string) (err error) {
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
	send := func(dryRun bool) error {
		changed = opsv1.Settings{}
		form := remote.Query("member", id, "dryRun", strconv.FormatBool(dryRun), "only", only)
		return c.Submit(ctx, http.MethodPost, "/settings/apply", consent.AddTo(form, "confirm"), &changed)
	}
	err = consent.Change(func(confirm.Accepted) error {
		refusal := send(false)
		if len(remote.ObjectionsOf(refusal)) > 0 && send(true) == nil && changed.Doubt != "" {
			writeDoubt(c.Notes, &changed)
			if only == "" {
				fmt.Fprintln(c.Notes, keepDataAdvice)
			}
		}
		return refusal
	})
	if err != nil {
		return err
	}
	return c.Show(changed, func(w io.Writer) {
		for _, s := range changed.Settings {
			fmt.Fprintln(w, table.Printable(fmt.Sprintf("%s is now %s, and was %s", s.Name, s.Own, s.InForce)))
		}
		if changed.BackupID != "" {
			fmt.Fprintln(w, "before this confirmation, the server reported:")
		}
		writeDoubt(w, &changed)
		switch {
		case changed.BackupID != "":
			fmt.Fprintln(w, table.Printable("confirmed the current data; its backups now use the cluster ID "+changed.BackupID))
		case changed.Doubt != "":
			fmt.Fprintln(w, keepDataAdvice)
		case only == "data":
			fmt.Fprintln(w, "the data is in no conflict with the backups, so nothing was changed")
		case len(changed.Settings) > 0:
		case len(changed.Objections) > 0:
			fmt.Fprintln(w, "confirmed the active settings; no value has changed")
		default:
			fmt.Fprintln(w, "these settings are already active")
		}
	})
}

const keepDataAdvice = "to keep this server's data, run `rollcall settings apply --only data`"

func writeDoubt(w io.Writer, settings *opsv1.Settings) {
	for line := range strings.Lines(settings.Doubt) {
		fmt.Fprintln(w, table.Printable(strings.TrimSpace(line)))
	}
}

// describeNotInForce names the values of a member that leaders do not act on.
func describeNotInForce(m *opsv1.Member) string {
	var parts []string
	for _, s := range m.NotInForce {
		part := fmt.Sprintf("%s is %s, but the active value is %s", s.Name, s.Own, s.InForce)
		parts = append(parts, table.Printable(part))
	}
	return strings.Join(parts, "; ")
}

const notInForceAdvice = "To activate the new value, set it on all voting members or run `rollcall settings apply`. " +
	"To keep the active value, correct this member's settings."

// awaitsOthers reports whether a member has values that are not in force, but no problem about its
// settings yet.
func awaitsOthers(m *opsv1.Member) bool {
	return len(m.NotInForce) > 0 && !slices.ContainsFunc(m.Problems, func(p opsv1.MemberProblem) bool { return p.Kind == opsv1.ProblemSettings })
}
