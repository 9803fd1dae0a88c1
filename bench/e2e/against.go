package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
)

// otherServer parses a value of -against, NAME=host:port, and finds the process of the server.
func otherServer(text string) (*target.Target, error) {
	name, address, ok := strings.Cut(text, "=")
	if !ok || name == "" {
		return nil, errors.New("write NAME=host:port")
	}
	t, err := target.New(name, address, "")
	if err != nil {
		return nil, err
	}
	if !t.Loopback() {
		return nil, errors.New("the server must run on this machine")
	}
	if t.PID, err = t.Process(); err == nil && t.PID == 0 {
		err = errors.New("no process of this user listens there")
	}
	return t, err
}

// pinOthers moves the servers of -against to the core of our server.
func (b *suite) pinOthers(ctx context.Context) error {
	if b.serverCPU == "" {
		return nil
	}
	for _, t := range b.against {
		out, err := exec.CommandContext(ctx, "taskset", "-a", "-p", "-c", b.serverCPU, strconv.Itoa(t.PID)).CombinedOutput()
		if err != nil {
			return fmt.Errorf("pin %s to core %s (set by -server-cpu): %w: %s", t.Name, b.serverCPU, err, out)
		}
	}
	return nil
}

// beside returns our server, followed by those of -against.
func (b *suite) beside(ours *process) []*process {
	servers := []*process{ours}
	for _, t := range b.against {
		servers = append(servers, &process{target: t})
	}
	return servers
}

// measureOthers gives the same calls to our server and to those of -against in turn.
func (b *suite) measureOthers(ctx context.Context, ours *process) (table, error) {
	t := table{name: "requests beside other servers", head: []string{"Request", "via", "Server", "Requests/s", "Server CPU"}}
	for _, p := range protocols() {
		for _, c := range b.requests(p) {
			if b.request != "" && c.Workload != b.request {
				continue
			}
			results, err := b.run(ctx, c, b.rounds, b.beside(ours)...)
			if err != nil {
				return t, err
			}
			for i := range results {
				r := &results[i]
				t.rows = append(t.rows, []string{r.Title(), string(p), r.Server, thousands(r.PerSecond()), cpuOf(r)})
			}
		}
	}
	return t, nil
}
