package services

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// MaintenanceCommand returns `rollcall maintenance`.
func MaintenanceCommand(p *program.Process) *cobra.Command {
	return remote.Command(p, &cobra.Command{
		Use:   "maintenance",
		Short: "List everything that is out of traffic",
		Long: `List everything that is out of traffic: networks, machines and processes in maintenance, drains,
and instances that are disabled or have the weight 0. The list covers all namespaces unless you
specify one. For each entry, it shows the command that restores traffic.

"not registered" means that an instance is absent, and will be out of traffic if it returns.`,
		Example: `  rollcall maintenance`,
		Args:    program.Args(0, 0),
	}, listMaintenance)
}

func fetchMaintenance(ctx context.Context, c *remote.Client) (all opsv1.MaintenanceList, err error) {
	err = c.Get(ctx, "/maintenance", remote.Query("namespace", cmp.Or(c.Namespace, "*")), &all)
	return all, err
}

func listMaintenance(ctx context.Context, c *remote.Client, _ []string) error {
	all, err := fetchMaintenance(ctx, c)
	if err != nil {
		return err
	}
	noteLeaderless(c, all.Leaderless)
	if len(all.Maintenance)+len(all.OutOfTraffic) == 0 && c.Namespace != "" {
		c.NoteMatchesElsewhere(ctx, func(everywhere *remote.Client) []string {
			found, _ := fetchMaintenance(ctx, everywhere) // they are only a hint
			return namespacesOf(trafficRows(c, &found), func(row trafficRow) string { return row.namespace })
		})
	}
	rows := trafficRows(c, &all)
	if err := c.Show(all, func(w io.Writer) { printTraffic(w, rows, all.OutOfTraffic != nil) }); err != nil {
		return err
	}
	if all.Omitted > 0 {
		fmt.Fprintf(c.Notes, "warning: the list omits %d more instances; narrow it with --namespace\n", all.Omitted)
	}
	return nil
}

// trafficRow is an entry in the list of all that is out of traffic.
type trafficRow struct {
	address, ports, namespace string
	since, until              int64
	author, reason            string
	end                       string // the command that ends it
}

func trafficRows(c *remote.Client, all *opsv1.MaintenanceList) (rows []trafficRow) {
	for i := range all.Maintenance {
		m := &all.Maintenance[i]
		row := trafficRow{
			address: addressOfMark(m), ports: strings.Trim(fmt.Sprint(m.Ports), "[]"), namespace: m.Namespace, since: m.Since, until: m.Until,
			author: m.Author, reason: strings.TrimSuffix("maintenance: "+m.Reason, ": "), end: undrainHint(c, m),
		}
		if m.Forbidden {
			row.end += "  # " + whomToAsk(m)
		}
		rows = append(rows, row)
	}
	for i := range all.OutOfTraffic {
		e := &all.OutOfTraffic[i]
		if len(e.Instances) == 0 {
			continue
		}
		first := e.Instances[0]
		row := trafficRow{
			address: table.HostPort(first.IP, first.Port), ports: fmt.Sprint(first.Port), namespace: first.Namespace, since: e.Since, until: e.Until,
			author: e.Author, reason: e.State + ": " + nameOf(first.Service) + andMore(len(e.Instances)-1), end: endHint(c, e),
		}
		if e.Absent {
			row.reason += " (not registered)"
		}
		if e.ByClient {
			row.author = "its client"
		}
		rows = append(rows, row)
	}
	return rows
}

// printTraffic prints the list. isComplete is false for a server that lists only maintenance.
func printTraffic(w io.Writer, rows []trafficRow, isComplete bool) {
	switch {
	case len(rows) == 0 && isComplete:
		fmt.Fprintln(w, "nothing is in maintenance or otherwise out of traffic")
		return
	case len(rows) == 0:
		fmt.Fprintln(w, "nothing is in maintenance")
		return
	}
	stamp := func(millis int64) string {
		if millis == 0 {
			return "-"
		}
		return table.Stamp(millis)
	}
	table.Row(w, "ADDRESS", "PORTS", "NAMESPACE", "SINCE", "UNTIL", "AUTHOR", "REASON")
	for _, row := range rows {
		table.Row(w, row.address, cmp.Or(row.ports, "all"), cmp.Or(row.namespace, "*"), stamp(row.since), stamp(row.until), cmp.Or(row.author, "-"), row.reason)
	}
	fmt.Fprintln(w, "\nTo restore traffic (one command for each row):")
	for _, row := range rows {
		fmt.Fprintln(w, "  "+row.end)
	}
}

// endHint returns the command that ends an entry.
func endHint(c *remote.Client, e *opsv1.OutOfTraffic) string {
	first := e.Instances[0]
	flags := []string{"--namespace", first.Namespace}
	address := table.HostPort(first.IP, first.Port)
	if len(e.Instances) > 1 {
		return c.Hint(e.Action, flags, address)
	}
	if first.Cluster != rollcall.DefaultCluster {
		flags = append(flags, "--cluster", first.Cluster)
	}
	operands := []string{nameOf(first.Service), address}
	if e.Action == "weight" {
		operands = append(operands, "1")
	}
	return c.Hint(e.Action, flags, operands...)
}

func addressOfMark(m *opsv1.Maintenance) string {
	if m.Port == 0 {
		return m.IP
	}
	return table.HostPort(m.IP, m.Port)
}

func staysInMaintenance(c *remote.Client, m *opsv1.Maintenance) string {
	return describeMark(c, m, "stays")
}

// describeMark names a mark, and the command that ends it.
func describeMark(c *remote.Client, m *opsv1.Maintenance, verb string) string {
	text := table.Printable(addressOfMark(m) + " " + verb + " in maintenance" + detailsOfMark(m))
	if m.Namespace == "" && c.Within() != "" {
		text += " in all namespaces"
	}
	if m.Forbidden {
		return text + ". You have no permission to end this maintenance; " + whomToAsk(m)
	}
	return text + "; to end the maintenance: " + undrainHint(c, m)
}

// whomToAsk returns the advice for a user who may not end a mark.
func whomToAsk(m *opsv1.Maintenance) string {
	if m.Namespace == "" {
		return "ask a user who may write all services of all namespaces"
	}
	return "ask a user who may write all services of namespace " + table.Printable(m.Namespace)
}

// detailsOfMark returns the namespace, the author and the reason of a mark, with a leading space.
func detailsOfMark(m *opsv1.Maintenance) (text string) {
	if m.Namespace != "" {
		text += " in namespace " + m.Namespace
	}
	switch {
	case m.Author != "" && m.Reason != "":
		text += fmt.Sprintf(" (started by %s: %q)", m.Author, m.Reason)
	case m.Author != "":
		text += fmt.Sprintf(" (started by %s)", m.Author)
	case m.Reason != "":
		text += fmt.Sprintf(" (%q)", m.Reason)
	}
	return text
}

// undrainHint returns the command that ends a mark.
func undrainHint(c *remote.Client, m *opsv1.Maintenance) string {
	var flags []string
	if m.Namespace != "" || c.Within() != "" {
		flags = []string{"--namespace", cmp.Or(m.Namespace, remote.AllNamespaces)}
	}
	return c.Hint("undrain", flags, addressOfMark(m))
}

// noteLeaderless warns that an answer comes from a member without a leader.
func noteLeaderless(c *remote.Client, isLeaderless bool) {
	if isLeaderless {
		fmt.Fprintf(c.Notes, "warning: %s has no leader, so this list may be outdated; ask another member\n", c.Server())
	}
}
