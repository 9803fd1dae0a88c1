package services

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// maxMismatches limits the lines about differing addresses, because behind NAT every instance has one.
const maxMismatches = 10

// mismatch is a registered address whose clients have other addresses; see [opsv1.Candidate.RegisteredFrom].
type mismatch struct {
	IP             string   `json:"ip"`
	Port           int32    `json:"port"`
	RegisteredFrom []string `json:"registeredFrom"`
}

// appendMismatches adds the mismatches of candidates to a list that has one element for each IP:PORT.
func appendMismatches(list []mismatch, candidates []opsv1.Candidate) []mismatch {
	for i := range candidates {
		c := &candidates[i]
		if len(c.RegisteredFrom) == 0 {
			continue
		}
		at := slices.IndexFunc(list, func(m mismatch) bool { return m.IP == c.IP && m.Port == c.Port })
		if at < 0 {
			at = len(list)
			list = append(list, mismatch{IP: c.IP, Port: c.Port})
		}
		from := slices.Concat(list[at].RegisteredFrom, c.RegisteredFrom)
		slices.Sort(from)
		list[at].RegisteredFrom = slices.Compact(from)
	}
	return list
}

// printMismatches prints a paragraph with both addresses of each mismatch and a link to the manual, if there are any.
func printMismatches(w io.Writer, c *remote.Client, list []mismatch) {
	if len(list) == 0 {
		return
	}
	fmt.Fprintln(w)
	for _, m := range list[:min(len(list), maxMismatches)] {
		line := fmt.Sprintf("%s was registered from a different address: %s.", table.HostPort(m.IP, m.Port), strings.Join(m.RegisteredFrom, ", "))
		fmt.Fprintln(w, table.Printable(line))
	}
	if more := len(list) - maxMismatches; more > 0 {
		fmt.Fprintf(w, "and %d more; --json lists them\n", more)
	}
	fmt.Fprintf(w, "That is normal behind NAT or a proxy. If calls fail, see %s#some-calls-fail\n", c.Server().JoinPath("/docs/troubleshooting.md"))
}

// mismatches returns the mismatches of the machine's processes. It asks about only one service for each port of a
// process, because a Dubbo process may have hundreds, and each question searches the history.
func (m *machine) mismatches(ctx context.Context, c *remote.Client, processes []machineProcess) (list []mismatch, err error) {
	if len(processes) == 0 {
		return nil, nil
	}
	instances, err := m.addresses(ctx, c, func(ip string, _ int32) bool { return m.has(ip) })
	if err != nil {
		return nil, err
	}
	for n := range processes {
		for _, port := range processes[n].Ports {
			i := processes[n].instanceAt(port, instances)
			if i == nil {
				continue
			}
			var e opsv1.Explanation
			q := remote.Query("namespace", i.Namespace, "group", i.Group, "service", i.Service.Service, "ip", i.IP, "port", strconv.Itoa(int(port)))
			if err := c.Get(ctx, "/explain", q, &e); err != nil {
				return nil, err
			}
			list = appendMismatches(list, e.Candidates)
		}
	}
	return list, nil
}

// instanceAt returns one of the machine's instances at a port of the process, or nil. It prefers the service that has
// the application's name, because applications on different hosts may register the same bridge address and port.
func (p *machineProcess) instanceAt(port int32, instances []opsv1.ClientInstance) (found *opsv1.ClientInstance) {
	for n := range instances {
		i := &instances[n]
		if i.Port == port && i.Namespace == p.Namespace && (found == nil || i.Group == p.Group && i.Service.Service == p.Application) {
			found = i
		}
	}
	return found
}
