package main

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/rollcall-registry/rollcall/internal/tools/bench/fleet"
	proc "github.com/rollcall-registry/rollcall/internal/tools/bench/process"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
)

// starts is the number of measured starts per row and number of cores.
const starts = 9

// fillConns is the number of concurrent registrations of persistent instances. The server writes
// concurrent registrations to its log together.
const fillConns = 512

// measureStart measures the time from the start of the process to the answer to a first query:
// without data, and with a large registry of persistent instances after SIGTERM and after SIGKILL.
func measureStart(ctx context.Context, b *suite) ([]table, error) {
	t := table{name: "start", head: []string{"Data", "one core", "both cores", "Memory"}}
	empty, err := os.MkdirTemp(b.dir, "empty-")
	if err != nil {
		return nil, err
	}
	row, err := b.startRow(ctx, "nothing", empty, nil, syscall.SIGTERM)
	if err != nil {
		return nil, err
	}
	t.rows = append(t.rows, row)

	full, err := os.MkdirTemp(b.dir, "full-")
	if err != nil {
		return nil, err
	}
	f := durable(b.instances)
	if err := b.fillDurable(ctx, full, f); err != nil {
		return nil, err
	}
	title := thousands(float64(f.Len())) + " persistent instances"
	for _, stop := range []struct {
		title  string
		signal syscall.Signal
	}{{", stopped", syscall.SIGTERM}, {", killed", syscall.SIGKILL}} {
		row, err := b.startRow(ctx, title+stop.title, full, f, stop.signal)
		if err != nil {
			return nil, err
		}
		t.rows = append(t.rows, row)
	}
	return []table{t}, nil
}

// fillDurable registers persistent instances and kills the server, so that the next start reads
// them from the log.
func (b *suite) fillDurable(ctx context.Context, dir string, f *fleet.Fleet) error {
	server, err := b.startServer(ctx, dir)
	if err != nil {
		return err
	}
	defer server.end()
	progress("start: registering %d persistent instances", f.Len())
	_, err = registerAll(ctx, server, f, fillConns)
	return err
}

// startRow measures repeated starts with a data directory, on one core and on all. signal stops the
// server each time. f contains the instances of the directory; nil means none.
func (b *suite) startRow(ctx context.Context, title, dir string, f *fleet.Fleet, signal syscall.Signal) ([]string, error) {
	row := []string{title}
	var resident int64
	for _, cpu := range []string{b.serverCPU, ""} {
		var times []float64
		for range starts {
			progress("start: %s", title)
			took, used, err := b.timeStart(ctx, dir, cpu, f, signal)
			if err != nil {
				return nil, err
			}
			times, resident = append(times, took.Seconds()*1e3), used.Resident
		}
		row = append(row, fmt.Sprintf("%.0f ms", median(times)))
	}
	return append(row, mebibytes(resident)), nil
}

func (b *suite) timeStart(ctx context.Context, dir, cpu string, f *fleet.Fleet, signal syscall.Signal) (took time.Duration, used proc.Usage, err error) {
	on := *b
	on.serverCPU = cpu
	begun := time.Now()
	server, err := on.startServer(ctx, dir)
	if err != nil {
		return 0, used, err
	}
	defer server.end()
	if err := firstAnswer(ctx, server, f); err != nil {
		return 0, used, err
	}
	took = time.Since(begun)
	if used, err = server.usage(); err != nil {
		return 0, used, err
	}
	return took, used, server.stop(signal)
}

// firstAnswer queries a service of f and checks the number of its instances.
func firstAnswer(ctx context.Context, server *process, f *fleet.Fleet) error {
	want := f
	if f == nil {
		want = &fleet.Fleet{Name: "none", Group: group, Services: 1, Owners: 1}
	}
	session, err := server.target.Dial(ctx, target.HTTP)
	if err != nil {
		return err
	}
	defer session.Close()
	have, err := session.Count(want.Service(want.Services / 2))
	if err == nil && have != want.Size {
		err = fmt.Errorf("the first answer has %d instances, not %d", have, want.Size)
	}
	return err
}
