package main

import (
	"context"
	"fmt"

	"github.com/rollcall-registry/rollcall/internal/tools/bench/report"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/workload"
)

// measureMemory registers many ephemeral instances and sends heartbeats for them, like clients. It
// measures the memory and processor time of the server.
func measureMemory(ctx context.Context, b *suite) ([]table, error) {
	sizes := table{name: "memory", head: []string{"Registry", "via", "empty", "just filled", "after a snapshot", "an instance", "Server CPU"}}
	for _, c := range []workload.Config{
		{Workload: "fill", Protocol: target.HTTP},
		{Workload: "fill", Protocol: target.HTTP, Distinct: true},
		{Workload: "fill", Protocol: target.GRPC},
	} {
		c.Services, c.Duration = b.instances/10, b.fullTime
		title := fmt.Sprintf("%s instances, 10 a service", thousands(float64(b.instances)))
		if c.Distinct {
			title += ", no two with equal metadata"
		}
		r, err := b.runOnNewServer(ctx, c)
		if err != nil {
			return nil, err
		}
		row := append([]string{title, string(c.Protocol)}, memoryOf(r)...)
		sizes.rows = append(sizes.rows, append(row, percent(r.Process.CPUSeconds/r.Seconds)))
	}
	return []table{sizes}, nil
}

func percent(share float64) string { return fmt.Sprintf("%.2f %%", 100*share) }

// runOnNewServer runs a workload on a new server.
func (b *suite) runOnNewServer(ctx context.Context, c workload.Config) (*report.Result, error) {
	server, err := b.newServer(ctx)
	if err != nil {
		return nil, err
	}
	defer server.end()
	return b.one(ctx, c, server)
}

// memoryOf returns the memory figures of the workload fill.
func memoryOf(r *report.Result) []string {
	figures := map[string]float64{}
	for _, f := range r.Figures {
		figures[f.Name] = f.Value
	}
	return []string{
		mebibytes(int64(figures["memory before"])), mebibytes(int64(figures["memory just filled"])),
		mebibytes(int64(figures["memory at the end"])), fmt.Sprintf("%.0f B", figures["memory an instance"]),
	}
}
