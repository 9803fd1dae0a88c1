package services

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/argcheck"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// PastCommand returns `rollcall past`.
func PastCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "past [SERVICE]",
		Short: "Compare the registry at a past time with its current state",
		Long: `Compare the registry at a past time with its current state. With a service, the command shows which
instances were added, removed or changed, and by whom. To list each change, use "rollcall history".

--at accepts a duration such as 15m (15 minutes ago), a time such as 2006-01-02T15:04:05Z, or a Unix
time in milliseconds. The history is kept for a week by default. If --at is too early, the error
shows the earliest available time.`,
		Example: `  rollcall past --at 1h --different
  rollcall past --at 2026-01-02T15:04:05Z orders`,
		Args:              program.Args(0, 1),
		ValidArgsFunction: program.Completer(p, completeService),
	}
	flags := cmd.Flags()
	at := flags.String("at", "1h", "The time to compare with, such as 2026-01-02T15:04:05Z, or 15m for 15 minutes ago.")
	program.AcceptAs(flags, "time", "at")
	argcheck.Time(flags, "at")
	different := flags.Bool("different", false, "Show only what has changed.")
	group := addGroupFlag(cmd)
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		s, err := group.service(args)
		if err != nil {
			return err
		}
		if s.name != "" {
			if err := c.RefuseAllNamespaces(); err != nil {
				return err
			}
		}
		q := remote.Query("namespace", c.Within(), "group", s.group, "service", s.name, "at", *at)
		if *different {
			q.Set("different", "true")
		}
		return showPast(ctx, c, s, q)
	})
}

// fetchPast returns all pages of an answer. The server reads the history for each page, so it is asked for
// as much as it gives. Later pages ask for the same time as the first one.
func fetchPast(ctx context.Context, c *remote.Client, q url.Values) (opsv1.Past, error) {
	all := opsv1.Past{Services: []opsv1.PastService{}}
	q.Set("all", "true")
	for offset := 0; ; {
		q.Set("offset", strconv.Itoa(offset))
		var page opsv1.Past
		if err := c.Get(ctx, "/past", q, &page); err != nil {
			return all, err
		}
		c.NoteUnanswered(page.Unanswered)
		c.NoteDamage(page.Damaged)
		rows, total := len(page.Services), page.Total
		if q.Has("service") {
			rows, total = len(page.Instances), page.TotalInstances
			if offset > 0 {
				page.Services = nil // each page has the service
			}
		}
		page.Services = append(all.Services, page.Services...)
		page.Instances = append(all.Instances, page.Instances...)
		all = page
		offset += rows
		if rows == 0 || offset >= total {
			return all, nil
		}
		q.Set("at", strconv.FormatInt(all.At, 10))
	}
}

func showPast(ctx context.Context, c *remote.Client, s serviceName, q url.Values) error {
	all, err := fetchPast(ctx, c, q)
	if err != nil {
		return err
	}
	err = c.Show(all, func(w io.Writer) {
		fmt.Fprintf(w, "showing the state at %s; the history begins at %s\n", c.Time(all.At), c.Time(all.From))
		if all.Lost > 0 {
			fmt.Fprintf(w, "%d later changes are missing from the history, so this comparison may be incomplete\n", all.Lost)
		}
		fmt.Fprintln(w)
		switch {
		case q["service"] != nil && len(all.Instances) > 0:
			pastInstances(w, all.Instances)
		case q["service"] == nil && len(all.Services) > 0:
			pastServices(w, all.Services)
		case q["different"] != nil:
			fmt.Fprintln(w, "no differences")
		default:
			fmt.Fprintln(w, "nothing was registered at that time, and nothing is registered now")
		}
	})
	if err != nil || len(all.Services)+len(all.Instances) > 0 || q["different"] != nil {
		return err
	}
	noteIfUnknown(ctx, c, s)
	return nil
}

func pastServices(w io.Writer, list []opsv1.PastService) {
	table.Row(w, "SERVICE", "NAMESPACE", "THEN", "NOW", "ADDED", "REMOVED", "CHANGED", "REMARKS")
	for i := range list {
		s := &list[i]
		remark := ""
		if s.Difference == opsv1.Added || s.Difference == opsv1.Removed {
			remark = "service " + string(s.Difference)
		}
		table.Row(w, nameOf(s.Service), s.Namespace, strconv.Itoa(s.Then), strconv.Itoa(s.Now),
			strconv.Itoa(s.Added), strconv.Itoa(s.Removed), strconv.Itoa(s.Changed), remark)
	}
}

func pastInstances(w io.Writer, list []opsv1.PastInstance) {
	table.Row(w, "INSTANCE", "CLUSTER", "THEN", "NOW", "SINCE THEN", "AT", "WHY")
	for i := range list {
		at := ""
		why := ""
		if e := list[i].Event; e != nil {
			at = table.Stamp(e.Time)
			why = plainCause(e.Cause.Text)
		}
		table.Row(w, table.HostPort(list[i].IP, list[i].Port), list[i].Cluster, pastState(list[i].Then), pastState(list[i].Now),
			string(list[i].Difference), at, why)
	}
}

// pastState describes an instance at a time; nil if it was not there.
func pastState(i *opsv1.ChangedInstance) string {
	if i == nil {
		return "-"
	}
	text := health(i.Healthy)
	if i.Enabled != nil && !*i.Enabled {
		text += ", disabled"
	}
	if i.Weight != nil && *i.Weight != 1 {
		text += ", weight " + weight(*i.Weight)
	}
	return text
}
