// Package processtest runs `rollcall serve` in processes of their own, for tests that kill or pause
// servers. A process runs a given binary, or else the test binary, whose TestMain must then call
// [Main] first.
package processtest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cli"
)

// asProgram is the environment variable that makes a test binary act as rollcall.
const asProgram = "RUN_ROLLCALL_INSTEAD_OF_TESTS"

// Main runs rollcall and exits, if this process was started by [Process.Start]. Otherwise it returns.
func Main() {
	if os.Getenv(asProgram) == "" {
		return
	}
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	go func() { // ends the server with a test that could not clean up
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(1)
	}()
	os.Exit(cli.Run(context.Background(), cli.Process{
		Args: os.Args[1:], Environ: os.Environ(), Stdin: strings.NewReader(""), Stdout: os.Stdout, Stderr: os.Stderr, Signals: signals,
	}))
}

// Process is a server that can be stopped and started again. The exported fields apply to the next
// start. A Process is not safe for concurrent use.
type Process struct {
	Binary string   // empty for the test binary
	Flags  []string // of the command serve
	Env    []string // extra variables; inherited ROLLCALL_* and GOGC are dropped

	t      testing.TB
	log    string // the file with the output of all runs
	begin  int    // where the output of this run begins
	cmd    *exec.Cmd
	exited chan struct{} // closed when cmd has ended with err
	err    error
}

// New returns a process that does not run yet. It is killed at the end of the test, and its output
// is logged if the test has failed.
func New(t testing.TB, flags ...string) *Process {
	t.Helper()
	p := &Process{Flags: flags, t: t, log: filepath.Join(t.TempDir(), "log")}
	t.Cleanup(func() {
		p.Stop(syscall.SIGKILL)
		if t.Failed() {
			t.Logf("output of the server with %q:\n%s", p.Flags, p.Output())
		}
	})
	return p
}

// Start starts the server and does not wait for it.
func (p *Process) Start() {
	p.t.Helper()
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		p.t.Fatal(err)
	}
	defer log.Close()
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ROLLCALL_") || strings.HasPrefix(v, "GOGC=") })
	binary := p.Binary
	if binary == "" {
		env = append(env, asProgram+"=1")
		binary = os.Args[0]
	}
	cmd := exec.Command(binary, append([]string{"serve"}, p.Flags...)...)
	cmd.Env = append(env, p.Env...)
	cmd.Stdout = log
	cmd.Stderr = log
	p.begin = len(p.Output())
	if _, err := cmd.StdinPipe(); err != nil { // stays open until Wait, see Main
		p.t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	p.cmd = cmd
	p.exited = make(chan struct{})
	go func() {
		p.err = cmd.Wait()
		close(p.exited)
	}()
}

// patience bounds the wait for a start. Only a fault uses it up.
const patience = 3 * time.Minute

// Ready waits until the server is ready and returns its first address for clients. It returns an
// error if the server ends before.
func (p *Process) Ready() (address string, err error) {
	line := regexp.MustCompile(`(?m)^ready https?=([^\s,]+).*\n`)
	look := time.NewTicker(10 * time.Millisecond)
	defer look.Stop()
	for limit := time.After(patience); ; {
		if m := line.FindSubmatch(p.Output()[p.begin:]); m != nil {
			return string(m[1]), nil
		}
		select {
		case <-p.exited:
			return "", fmt.Errorf("the server ended before it was ready: %v", p.cmd.ProcessState)
		case <-limit:
			return "", fmt.Errorf("the server is not ready after %v", patience)
		case <-look.C:
		}
	}
}

// Await is like [Process.Ready], but fails the test.
func (p *Process) Await() (address string) {
	p.t.Helper()
	address, err := p.Ready()
	if err != nil {
		p.t.Fatal(err)
	}
	return address
}

// Signal sends a signal to the server.
func (p *Process) Signal(s os.Signal) {
	p.t.Helper()
	if err := p.cmd.Process.Signal(s); err != nil {
		p.t.Fatal(err)
	}
}

// Stop ends the server with a signal and waits for it. Unless the signal is SIGKILL, the server
// must exit with code 0. Stop does nothing if the server was not started.
func (p *Process) Stop(s syscall.Signal) {
	p.t.Helper()
	if p.cmd == nil {
		return
	}
	_ = p.cmd.Process.Signal(s) // fails if the server has ended by itself
	<-p.exited
	p.cmd = nil
	if p.err != nil && s != syscall.SIGKILL {
		p.t.Errorf("the server ended with %v", p.err)
	}
}

// Output returns what all runs of the server have written so far.
func (p *Process) Output() []byte {
	text, _ := os.ReadFile(p.log) // missing before the first start
	return text
}

// HasLogged reports whether the output contains a text.
func (p *Process) HasLogged(text string) bool { return bytes.Contains(p.Output(), []byte(text)) }
