package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// silenceFlags are the flags of `rollcall problems silence`.
type silenceFlags struct {
	group, host, kind, problem, duration, daily, zone, message string
}

func silenceCommand(p *program.Process) *cobra.Command {
	var f silenceFlags
	cmd := remote.Command(p, &cobra.Command{
		Use:   "silence [APPLICATION] {--for DURATION | --daily FROM-TO} -m REASON",
		Short: "Mute notifications of problems, once or daily",
		Long: `Mute notifications for one problem, or for an application, a namespace, a host or a kind of problem.
The problems are still listed. When the silence ends, notifications are sent for the problems that
are still open. You can use the wildcard * in all names.

You need write permission for everything that the silence covers. If you specify neither APPLICATION
nor --namespace, the silence covers all namespaces and the server itself. Only administrators may
create such a silence.`,
		Example: `  rollcall problems silence orders --for 2h -m 'moving to new hosts'
  rollcall problems silence --namespace test --daily 22:00-06:00 -m 'stopped at night'
  rollcall problems silence --host 10.0.3.7 --for 30m -m 'kernel update'`,
		Args: program.NonEmptyArgs(0, 1),
	}, f.run)
	flags := cmd.Flags()
	flags.StringVarP(&f.group, "group", "g", "", "Only problems in this `group`.")
	flags.StringVar(&f.host, "host", "", "Only problems that are limited to the instances or the cluster member at this `address`.")
	flags.StringVar(&f.kind, "kind", "", "Only problems of this `kind`, such as service-degraded or member-*.")
	flags.StringVar(&f.problem, "problem", "", "Only the open problem with this `ID`, unless it gets more severe. \"rollcall problems --json\" has the IDs.")
	flags.StringVar(&f.duration, "for", "", "How long the silence lasts: a `duration` such as 30m or 2d.")
	flags.StringVar(&f.daily, "daily", "", "Silence only during this `time` of each day, such as 22:00-06:00. Without --for, the silence never expires.")
	flags.StringVar(&f.zone, "zone", "", "The time `zone` of --daily, such as Asia/Shanghai or +08:00 (default: this machine's zone).")
	flags.StringVarP(&f.message, "message", "m", "", "The `reason`, which is shown with each silenced problem.")
	return remote.Guard(cmd, remote.FlagNamespace, "group", "problem") // an empty value would silence more
}

func (f *silenceFlags) run(ctx context.Context, c *remote.Client, args []string) error {
	if f.message == "" {
		return errors.New("a reason is required; add -m REASON")
	}
	form := remote.Query("namespace", givenNamespace(c), "group", f.group, "host", f.host, "kind", f.kind, "for", f.duration, "reason", f.message)
	if f.problem != "" {
		if len(args) > 0 || f.group+f.host+f.kind != "" { // a server of v1.4 would silence all that these select
			return program.Usagef("--problem takes no APPLICATION, --group, --host or --kind")
		}
		form.Set("problem", f.problem)
		form.Del("namespace")
	}
	if len(args) > 0 {
		form.Set("application", args[0])
		form.Set("namespace", c.NamespaceID())
	}
	if f.daily != "" || f.zone != "" {
		form.Set("daily", f.daily)
		form.Set("zone", cmp.Or(f.zone, localZone()))
	}
	var s opsv1.Silence
	if err := c.Submit(ctx, http.MethodPost, "/silences", form, &s); err != nil {
		return err
	}
	if s.Covers == 0 { // it is stored anyway, because it may be meant for something that starts later
		warnOfUnknownScope(ctx, c, opsv1.SilenceScope{Namespace: s.Namespace, Group: s.Group, Application: s.Application})
	}
	return c.Show(s, func(w io.Writer) {
		fmt.Fprintf(w, "silence %d: %s, %s\n", s.ID, table.Printable(describeScope(&s.SilenceScope)), describeTime(&s))
		if s.Active {
			fmt.Fprintf(w, "open problems that the silence covers: %d\n", s.Covers)
		} else {
			fmt.Fprintf(w, "the silence is not active now; open problems that it covers in its time: %d\n", s.Covers)
		}
		fmt.Fprintf(w, "to end the silence: %s\n", c.Hint("problems unsilence", nil, strconv.FormatInt(s.ID, 10)))
	})
}

// localZone returns the name of this machine's time zone, which follows summer time, or else its offset.
func localZone() string {
	name, isSet := os.LookupEnv("TZ")
	if !isSet {
		link, _ := os.Readlink("/etc/localtime") // without it, the offset is used
		_, name, _ = strings.Cut(link, "zoneinfo/")
	}
	return zoneOrOffset(name, time.Now())
}

// zoneOrOffset returns the name of a zone if it has the offsets of now's location, in winter and in summer.
// Otherwise it returns the offset of now. The name can be wrong: a file that is mounted over /etc/localtime
// replaces the target of that link, and not its name.
func zoneOrOffset(name string, now time.Time) string {
	const layout = "-07:00"
	zone, err := time.LoadLocation(name)
	if err != nil || name == "" {
		return now.Format(layout)
	}
	for _, at := range []time.Time{now, now.AddDate(0, 6, 0)} {
		if at.In(zone).Format(layout) != at.Format(layout) {
			return now.Format(layout)
		}
	}
	return name
}

func describeScope(s *opsv1.SilenceScope) string {
	if s.Problem != "" {
		return "problem " + s.Problem
	}
	var parts []string
	for _, field := range [][2]string{{"application", s.Application}, {"namespace", s.Namespace}, {"group", s.Group}, {"host", s.Host}, {"kind", s.Kind}} {
		if field[1] != "" {
			parts = append(parts, field[0]+" "+field[1])
		}
	}
	return strings.Join(parts, ", ")
}

func describeTime(s *opsv1.Silence) string {
	var parts []string
	if s.Daily != "" {
		parts = append(parts, "daily "+s.Daily+" ("+s.Zone+")")
	}
	if s.Until != 0 {
		parts = append(parts, "until "+time.UnixMilli(s.Until).UTC().Format(time.RFC3339))
	}
	return table.Printable(strings.Join(parts, " "))
}

func silencesCommand(p *program.Process) *cobra.Command {
	return remote.Command(p, &cobra.Command{
		Use:     "silences",
		Short:   "List the silences",
		Long:    `List the silences that have not ended, and how many open problems each of them covers.`,
		Example: `  rollcall problems silences`,
		Args:    program.Args(0, 0),
	}, func(ctx context.Context, c *remote.Client, _ []string) error {
		var list opsv1.Silences
		if err := c.Get(ctx, "/silences", nil, &list); err != nil {
			return err
		}
		return c.Show(list, func(w io.Writer) {
			if len(list.Silences) == 0 {
				fmt.Fprintln(w, "no silences")
				return
			}
			table.Row(w, "ID", "SCOPE", "TIME", "COVERS", "BY", "REASON")
			for i := range list.Silences {
				s := &list.Silences[i]
				covers := strconv.Itoa(s.Covers)
				if !s.Active {
					covers = "inactive"
				}
				table.Row(w, strconv.FormatInt(s.ID, 10), describeScope(&s.SilenceScope), describeTime(s), covers, s.By, s.Reason)
			}
		})
	})
}

func unsilenceCommand(p *program.Process) *cobra.Command {
	return remote.Command(p, &cobra.Command{
		Use:     "unsilence ID",
		Short:   "End a silence",
		Long:    `End a silence now. Notifications are then sent for the open problems that it covered.`,
		Example: `  rollcall problems unsilence 3`,
		Args:    program.Args(1, 1),
	}, func(ctx context.Context, c *remote.Client, args []string) error {
		if _, err := strconv.ParseUint(args[0], 10, 63); err != nil {
			return fmt.Errorf("%q is not the number of a silence; `rollcall problems silences` lists them", args[0])
		}
		var remaining opsv1.Silences
		if err := c.Submit(ctx, http.MethodDelete, "/silences/"+args[0], nil, &remaining); err != nil {
			return err
		}
		return c.Show(remaining, func(w io.Writer) { fmt.Fprintf(w, "ended silence %s\n", args[0]) })
	})
}

func resolveCommand(p *program.Process) *cobra.Command {
	var group, message string
	cmd := remote.Command(p, &cobra.Command{
		Use:   "resolve NAME",
		Short: "Close a problem because the state is intentional",
		Long: `Close a problem because the state is intentional, for example after you have scaled an application
down. Rollcall stops expecting the missing processes to return. For a configuration, Rollcall stops
suspecting the version of causing failures. A later failure opens a new problem.

NAME is an application, a service, a configuration or a problem ID. You need write permission for
the affected services and the suspected configuration.

If a renewed certificate has lost a name or an intermediate on purpose, an administrator gives its
setting as NAME, such as tls.cert. That closes the problem at all members that have it.`,
		Example: `  rollcall problems resolve orders -m 'scaled down to 2'
  rollcall problems resolve --namespace prod orders.yaml`,
		Args: program.Args(1, 1),
	}, func(ctx context.Context, c *remote.Client, args []string) error {
		var resolved opsv1.Resolved
		form := remote.Query("problem", args[0], "namespace", c.NamespaceID(), "group", group, "reason", message)
		if err := c.Submit(ctx, http.MethodPost, "/problems/resolve", form, &resolved); err != nil {
			return err
		}
		return c.Show(resolved, func(w io.Writer) {
			if len(resolved.Applications)+len(resolved.Versions) == 0 {
				for _, id := range resolved.Problems {
					fmt.Fprintf(w, "resolved %s\n", table.Printable(id))
				}
			}
			for _, name := range resolved.Applications {
				fmt.Fprintf(w, "resolved %s: its missing processes are no longer expected back\n", table.Printable(name))
			}
			for _, v := range resolved.Versions {
				fmt.Fprintf(w, "resolved %s: version %d is no longer suspected\n", table.Printable(v.DataID), v.Version)
			}
		})
	})
	cmd.Flags().StringVarP(&group, "group", "g", "", "The `group`, if several groups have a problem with this name.")
	cmd.Flags().StringVarP(&message, "message", "m", "", "The `reason`, which is recorded in the history.")
	return cmd
}
