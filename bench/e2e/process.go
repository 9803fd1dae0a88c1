package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	proc "github.com/rollcall-registry/rollcall/internal/tools/bench/process"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
)

// process is a server that runs as a child.
type process struct {
	cmd     *exec.Cmd
	address string // HTTP address
	target  *target.Target
	token   string        // of a login; empty if the server needs none
	log     chan struct{} // closed when the child's standard error has ended
}

// startTimeout is how long a server may take until it is ready.
const startTimeout = 5 * time.Minute

// startServer starts the measured binary with a data directory.
func (b *suite) startServer(ctx context.Context, dataDir string, args ...string) (*process, error) {
	return b.start(ctx, "rollcall", b.serverCPU, b.server, append(b.serveArgs(dataDir), args...)...)
}

// serveArgs returns the arguments with which every Rollcall server starts.
func (b *suite) serveArgs(dataDir string) []string {
	return []string{"serve", "--listen", net.JoinHostPort(b.host, "0"), "--udp-host", b.host, "--data-dir", dataDir, "--log-level", "error"}
}

// newServer starts the measured binary with a new data directory.
func (b *suite) newServer(ctx context.Context) (*process, error) {
	dir, err := os.MkdirTemp(b.dir, "data-")
	if err != nil {
		return nil, err
	}
	return b.startServer(ctx, dir)
}

// startNothing starts a server without logic on an HTTP or gRPC stack. It answers each request with
// one of several copies of body.
func (b *suite) startNothing(ctx context.Context, stack string, body []byte, copies int) (*process, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	file := filepath.Join(b.dir, "body-"+strconv.Itoa(len(body)))
	if err := os.WriteFile(file, body, 0o600); err != nil {
		return nil, err
	}
	p, err := b.start(ctx, stack, b.serverCPU, self, "-role", "nothing", "-stack", stack, "-body", file, "-copies", strconv.Itoa(copies))
	if err == nil {
		p.target.Yardstick = true
	}
	return p, err
}

// command returns a command that runs on the core cpu, or on all if cpu is empty. It is killed when
// ctx ends.
func command(ctx context.Context, cpu, program string, args ...string) *exec.Cmd {
	if _, err := exec.LookPath("taskset"); cpu != "" && err == nil {
		args = append([]string{"-c", cpu, program}, args...)
		program = "taskset"
	} else if os.Getenv(pinned) != "" {
		// the child would inherit the core of this process; allow all cores
		args = append([]string{"-c", "0-1023", program}, args...)
		program = "taskset"
	}
	return exec.CommandContext(ctx, program, args...)
}

// start starts a [command] and returns when it is ready.
func (b *suite) start(ctx context.Context, name, cpu, program string, args ...string) (*process, error) {
	cmd := command(ctx, cpu, program, args...)
	stderr, err := cmd.StderrPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &process{cmd: cmd, log: make(chan struct{})}
	timer := time.AfterFunc(startTimeout, func() { _ = cmd.Process.Kill() })
	defer timer.Stop()
	lines := bufio.NewReader(stderr)
	p.address, err = readyAddress(lines)
	if err == nil {
		// all servers have HTTP and gRPC on the same port
		p.target, err = target.New(name, p.address, p.address)
	}
	if err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	p.target.PID = cmd.Process.Pid
	go func() {
		defer close(p.log)
		_, _ = io.Copy(os.Stderr, lines)
	}()
	return p, nil
}

// readyAddress reads the log of a server up to its ready line, and returns the first address in
// that line.
func readyAddress(lines *bufio.Reader) (string, error) {
	for {
		line, err := lines.ReadString('\n')
		if err != nil {
			return "", fmt.Errorf("the server ended before it was ready: %q", line)
		}
		if _, rest, ok := strings.Cut(line, "http="); ok && strings.HasPrefix(line, "ready") {
			address, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
			address, _, _ = strings.Cut(address, ",")
			return address, nil
		}
	}
}

// stop ends the server with a signal and waits for it.
func (p *process) stop(signal syscall.Signal) error {
	if err := p.cmd.Process.Signal(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-p.log
	err := p.cmd.Wait()
	var exit *exec.ExitError
	if signal == syscall.SIGKILL && errors.As(err, &exit) {
		return nil
	}
	return err
}

// end kills the server, for defer.
func (p *process) end() { _ = p.stop(syscall.SIGKILL) }

// usage returns the resource usage of the server.
func (p *process) usage() (proc.Usage, error) { return proc.Read(p.cmd.Process.Pid) }
