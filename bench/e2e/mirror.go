package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/tools/bench/fleet"
	proc "github.com/rollcall-registry/rollcall/internal/tools/bench/process"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/workload"
)

const (
	// mirrorChanges is the number of measured changes, one after another.
	mirrorChanges = 50
	// mirrorTimeout limits the time for copying all instances, and for one change.
	mirrorTimeout = 10 * time.Minute
)

// measureMirror mirrors a large registry to an empty one. It measures the time for all instances,
// the time until a later change is copied, and the processor time without changes.
func measureMirror(ctx context.Context, b *suite) ([]table, error) {
	from, err := b.newServer(ctx)
	if err != nil {
		return nil, err
	}
	defer from.end()
	to, err := b.newServer(ctx)
	if err != nil {
		return nil, err
	}
	defer to.end()
	f := &fleet.Fleet{Name: "mirrored", Group: group, Services: b.instances / 10, Size: 10, Owners: 1}
	progress("mirror: registering %d instances", f.Len())
	release, err := workload.Hold(ctx, from.target, target.GRPC, f)
	if err != nil {
		return nil, err
	}
	defer release(ctx)

	progress("mirror: copying them")
	begun := time.Now()
	m, err := b.startMirror(ctx, from, to)
	if err != nil {
		return nil, err
	}
	defer m.end()
	if err := m.awaitCopies(ctx, f); err != nil {
		return nil, err
	}
	took := time.Since(begun)
	copied, err := m.usage()
	if err != nil {
		return nil, err
	}
	progress("mirror: changing %d services", mirrorChanges)
	times, err := timeChanges(ctx, from, to)
	if err != nil {
		return nil, err
	}
	progress("mirror: no changes for %v", b.hold)
	before, err := m.usage()
	if err != nil {
		return nil, err
	}
	select {
	case <-time.After(b.hold):
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	after, err := m.usage()
	if err != nil {
		return nil, err
	}
	idle := (after.CPU - before.CPU).Seconds() / b.hold.Seconds()
	return []table{{
		name: "mirror",
		head: []string{"Registry", "all copied after", "CPU of the mirror", "a change follows after, median", "slowest", "CPU without changes", "Memory"},
		rows: [][]string{{
			fmt.Sprintf("%s instances of %s services", thousands(float64(f.Len())), thousands(float64(f.Services))),
			fmt.Sprintf("%.1f s", took.Seconds()), fmt.Sprintf("%.1f s", copied.CPU.Seconds()),
			fmt.Sprintf("%.0f ms", median(times)), fmt.Sprintf("%.0f ms", slices.Max(times)),
			percent(idle), mebibytes(after.Resident),
		}},
	}}, nil
}

// mirrorProcess is a running `rollcall mirror`.
type mirrorProcess struct {
	cmd    *exec.Cmd
	status string // the URL of its state
}

func (b *suite) startMirror(ctx context.Context, from, to *process) (*mirrorProcess, error) {
	cmd := exec.CommandContext(ctx, b.server, "mirror", "--from", from.address, "--server", to.address, "--status-listen", "127.0.0.1:0")
	stderr, err := cmd.StderrPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	m := &mirrorProcess{cmd: cmd}
	lines := bufio.NewScanner(stderr)
	for m.status == "" && lines.Scan() {
		if _, rest, ok := strings.Cut(lines.Text(), "status` asks "); ok {
			address, _, _ := strings.Cut(rest, " ")
			m.status = "http://" + address + "/status"
		}
	}
	if m.status == "" {
		m.end()
		return nil, errors.New("the mirror ended before it was ready")
	}
	go func() {
		for lines.Scan() {
			progress("mirror: %s", lines.Text())
		}
	}()
	return m, nil
}

func (m *mirrorProcess) usage() (proc.Usage, error) { return proc.Read(m.cmd.Process.Pid) }

func (m *mirrorProcess) end() {
	_ = m.cmd.Process.Kill()
	_ = m.cmd.Wait()
}

// awaitCopies waits until the other registry has accepted copies of all instances.
func (m *mirrorProcess) awaitCopies(ctx context.Context, f *fleet.Fleet) error {
	ctx, cancel := context.WithTimeout(ctx, mirrorTimeout)
	defer cancel()
	again := time.NewTicker(time.Second) // not more often, since each answer counts all copies
	defer again.Stop()
	for {
		copies, pending, err := m.copies(ctx)
		if err != nil {
			return err
		}
		if copies == f.Len() && pending == 0 {
			return nil
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return fmt.Errorf("%d of %d instances are copied, %d of them not accepted: %w", copies, f.Len(), pending, context.Cause(ctx))
		}
	}
}

func (m *mirrorProcess) copies(ctx context.Context) (copies, pending int, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, m.status, nil)
	if err != nil {
		return 0, 0, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, 0, err
	}
	defer resp.Body.Close()
	var state struct {
		Sides []struct{ Copies, Pending int }
	}
	if err := json.NewDecoder(resp.Body).Decode(&state); err != nil {
		return 0, 0, err
	}
	for _, side := range state.Sides {
		copies, pending = copies+side.Copies, pending+side.Pending
	}
	return copies, pending, nil
}

// timeChanges registers instances of new services, one after another, and returns how many
// milliseconds each takes to arrive in the other registry.
func timeChanges(ctx context.Context, from, to *process) ([]float64, error) {
	source, err := from.target.Dial(ctx, target.GRPC)
	if err != nil {
		return nil, err
	}
	defer source.Close()
	copied, err := to.target.Dial(ctx, target.GRPC)
	if err != nil {
		return nil, err
	}
	defer copied.Close()
	f := &fleet.Fleet{Name: "later", Group: group, Services: mirrorChanges, Size: 1, Owners: 1}
	var times []float64
	for _, instance := range f.All() {
		begun := time.Now()
		if err := source.Register(instance); err != nil {
			return nil, err
		}
		for n := 0; n == 0; {
			if n, err = copied.Count(instance.Service); err != nil {
				return nil, err
			}
			if n == 0 && time.Since(begun) > mirrorTimeout {
				return nil, errors.New("a change has not arrived")
			}
			time.Sleep(time.Millisecond)
		}
		times = append(times, time.Since(begun).Seconds()*1e3)
	}
	return times, nil
}
