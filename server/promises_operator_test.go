package server_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli"
)

// scriptMark is the output of the script of `rollcall drain ADDRESS -- SCRIPT`.
const scriptMark = "deploying"

// commandRun is one run of a rollcall command against the servers of a cell.
type commandRun struct {
	hold time.Duration // of its rollout, if that may outlast the usual limit

	cell *cell
	// script is called when the command's script prints scriptMark. The command waits for it.
	script func()
	// onPromotion is called when a rollout reports its promotion. It may be nil.
	onPromotion func()
	code        int
	took        time.Duration

	mu     sync.Mutex
	output strings.Builder
}

func (c *cell) command(args ...string) *commandRun {
	run := &commandRun{cell: c}
	run.execute(args...)
	return run
}

func (r *commandRun) execute(args ...string) { r.executeUntil(r.cell.ctx, args...) }

// executeUntil interrupts the command when ctx ends.
func (r *commandRun) executeUntil(ctx context.Context, args ...string) {
	c := r.cell
	var servers []string
	for _, m := range c.members {
		servers = append(servers, m.cfg.Advertise)
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute+r.hold)
	defer cancel()
	c.logf("$ rollcall %s", strings.Join(args, " "))
	began := time.Now()
	r.code = cli.Run(ctx, cli.Process{
		Args: args, Environ: []string{"ROLLCALL_SERVER=" + strings.Join(servers, ",")},
		Stdin: strings.NewReader(""), Stdout: r, Stderr: r, Dial: c.dial,
	})
	r.took = time.Since(began)
}

// rollOut rolls a content of ordersConfig out in one step.
func (c *cell) rollOut(percent int, hold time.Duration, content string) *commandRun {
	run := &commandRun{cell: c}
	run.rollOut(percent, hold, content)
	return run
}

// rollOut runs the command, or a script that lets the server do the same and reports in the command's words.
func (r *commandRun) rollOut(percent int, hold time.Duration, content string) {
	c := r.cell
	if !c.serverRollsOut {
		r.execute("config", "rollout", "--steps", fmt.Sprint(percent, "%"), "--hold", hold.String(), ordersConfig, c.file(content))
		return
	}
	began := time.Now()
	m := c.members[len(c.members)-1]
	state := m.startRollout(percent, hold, content)
	for (state.State == opsv1.RolloutRunning || state.State == opsv1.RolloutUnknown) && time.Since(began) < 10*time.Minute {
		time.Sleep(time.Second / 2)
		state = m.rollout()
	}
	r.code, r.took = 1, time.Since(began)
	switch state.State {
	case opsv1.RolloutPromoted:
		r.code = 0
		fmt.Fprintln(r, "the server has promoted version", state.Version)
	case opsv1.RolloutAborted:
		fmt.Fprintln(r, "the server has rolled back:", state.Reason)
	default:
		fmt.Fprintf(r, "the rollout is %s: %s\n", state.State, state.Reason)
	}
}

// Write implements [io.Writer] for both outputs of the command.
func (r *commandRun) Write(text []byte) (int, error) {
	line := string(bytes.TrimSpace(text))
	r.cell.logf("  %s", line)
	if line == scriptMark {
		r.script()
	}
	if r.onPromotion != nil && strings.Contains(line, " promoted ") {
		r.onPromotion()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.output.Write(text)
}

func (r *commandRun) wantSuccess(limit time.Duration) {
	r.cell.t.Helper()
	r.wantExit(0, limit)
}

func (r *commandRun) wantFailure(limit time.Duration, text string) {
	r.cell.t.Helper()
	r.wantExit(1, limit)
	r.wantOutput(text)
}

func (r *commandRun) wantOutput(text string) {
	r.cell.t.Helper()
	if !strings.Contains(r.output.String(), text) {
		r.cell.t.Errorf("the command has not printed %q", text)
	}
}

func (r *commandRun) wantExit(code int, limit time.Duration) {
	r.cell.t.Helper()
	if r.code != code || r.took > limit+pollSlack {
		r.cell.t.Fatalf("the command has exited with %d after %v, want %d within %v", r.code, r.took.Round(time.Second), code, limit)
	}
}

// dial opens an HTTP connection to a member.
func (c *cell) dial(_ context.Context, network, address string) (net.Conn, error) {
	for _, m := range c.members {
		if ports := m.ports.Load(); ports != nil && m.cfg.Advertise == address {
			near, far := net.Pipe()
			go ports.HTTP().ServeConn(ports.ctx, far, nil) // ends with the ports
			return near, nil
		}
	}
	return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
}

// call returns the answer to an HTTP request from a member that never restarts.
func (c *cell) call(method, path string) []byte {
	c.t.Helper()
	return c.members[len(c.members)-1].call(http.StatusOK, method, path, "")
}

// call returns the answer to an HTTP request, which must have a status.
func (m *cellMember) call(status int, method, path, content string) []byte {
	c := m.cell
	c.t.Helper()
	request, err := http.NewRequestWithContext(c.ctx, method, "http://"+m.cfg.Advertise+path, strings.NewReader(content))
	if err != nil {
		c.t.Fatal(err)
	}
	transport := &http.Transport{DialContext: c.dial, DisableCompression: true}
	defer transport.CloseIdleConnections()
	answer, err := transport.RoundTrip(request)
	if err != nil {
		c.t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != status {
		c.t.Fatalf("%s %s: %s, %s, %v", method, path, answer.Status, body, err)
	}
	return body
}

func (c *cell) get(path string, answer any) {
	c.t.Helper()
	if err := json.Unmarshal(c.call("GET", path), answer); err != nil {
		c.t.Fatal(err)
	}
}

// lookUp returns the IP addresses that callers get for a service, and whether each is healthy.
func (c *cell) lookUp(service string) map[string]bool {
	var list struct {
		Hosts []struct {
			IP      string
			Healthy bool
		}
	}
	c.get("/nacos/v1/ns/instance/list?serviceName="+service, &list)
	isHealthy := map[string]bool{}
	for _, host := range list.Hosts {
		isHealthy[host.IP] = host.Healthy
	}
	return isHealthy
}

// problems returns the open problems of the providers and their configuration.
func (c *cell) problems() []opsv1.Problem {
	var answer opsv1.Problems
	c.get("/rollcall/v1/problems", &answer)
	return slices.DeleteFunc(answer.Problems, func(p opsv1.Problem) bool { return p.Application != ordersService && p.Config == nil })
}
