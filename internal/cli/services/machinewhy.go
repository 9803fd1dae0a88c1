package services

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// machineChanges is the number of latest changes that why shows for a machine.
const machineChanges = 10

// machineExplanation is the JSON output of `rollcall why IP`.
type machineExplanation struct {
	Processes   []machineProcess    `json:"processes"`
	Problems    []opsv1.Incident    `json:"problems"`
	Maintenance []opsv1.Maintenance `json:"maintenance"`
	Mismatches  []mismatch          `json:"addressMismatches,omitempty"`
	historyAnswer
}

// explain prints what runs on the machine, what keeps it out of traffic, and its latest changes. It fails if no
// process is registered there.
func (m *machine) explain(ctx context.Context, c *remote.Client) error {
	processes, problems, now, err := m.survey(ctx, c)
	if err != nil {
		return err
	}
	marks, err := m.marks(ctx, c)
	if err != nil {
		return err
	}
	mismatches, err := m.mismatches(ctx, c, processes)
	if err != nil {
		fmt.Fprintf(c.Notes, "it is unknown whether clients have registered other addresses than their own: %q\n", err)
	}
	q := remote.Query("namespace", m.namespace, "ip", m.host, "port", m.port)
	changes, isCut, err := lastRows(ctx, c, []*feed{{read: eventPage, client: c, query: q}}, machineChanges)
	if err != nil {
		return err
	}
	linkStates(changes)
	linkFetches(ctx, c, changes)
	isRunning := slices.ContainsFunc(processes, func(p machineProcess) bool { return p.State != opsv1.InstanceMissing })
	answer := machineExplanation{append([]machineProcess{}, processes...), append([]opsv1.Incident{}, problems...), marks, mismatches, historyAnswerOf(changes)}
	answer.Truncated = isCut
	err = c.Show(answer, func(w io.Writer) {
		for i := range problems {
			c.PrintIncident(w, &problems[i], now)
			fmt.Fprintln(w)
		}
		if !isRunning {
			fmt.Fprintln(w, m.nothingRegistered(c))
		}
		for i := range marks {
			fmt.Fprintln(w, describeMark(c, &marks[i], "is"))
		}
		machineProcessRows(w, processes)
		printMismatches(w, c, mismatches)
		if len(changes) > 0 {
			fmt.Fprintln(w)
			entryRows(w, changes, historyColumns(c, &historyFlags{}, changes))
		}
		if isCut {
			fmt.Fprintf(w, "and older changes; see `%s`\n", c.Hint("history", []string{"--ip", m.host}))
		}
	})
	if err != nil || isRunning {
		return err
	}
	m.noteElsewhere(ctx, c)
	return program.ErrReported
}

// marks returns the marks of maintenance that cover the address or a part of it.
func (m *machine) marks(ctx context.Context, c *remote.Client) ([]opsv1.Maintenance, error) {
	all, err := fetchMaintenance(ctx, c)
	if err != nil {
		return nil, err
	}
	noteLeaderless(c, all.Leaderless)
	marks := []opsv1.Maintenance{}
	for _, mark := range all.Maintenance {
		if isInNetwork(&mark, m.host) || m.has(mark.IP) && (m.port == "" || mark.Port == 0 || slices.Contains(mark.Ports, int32(m.number))) {
			marks = append(marks, mark)
		}
	}
	return marks, nil
}

func machineProcessRows(w io.Writer, processes []machineProcess) {
	if len(processes) > 0 {
		table.Row(w, "PROCESS", "APPLICATION", "NAMESPACE", "STATE", "SERVICES", "REMARKS")
	}
	for i := range processes {
		p := &processes[i]
		table.Row(w, processAddress(&p.ApplicationProcess), serviceName{p.Group, p.Application}.String(), p.Namespace, p.State,
			fmt.Sprintf("%d/%d", p.Available, p.Services), causeOf(&p.ApplicationProcess))
	}
}
