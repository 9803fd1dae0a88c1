//go:build unix

package compat

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/listtest"
)

// orderTimeout limits one call of an SDK. The timeouts of the SDKs are shorter.
const orderTimeout = 2 * time.Minute

// readyTimeout limits the start of a driver. Several JVMs that start together are slow.
const readyTimeout = 3 * time.Minute

// client is a running driver.
type client struct {
	t    *testing.T
	name string
	cmd  *exec.Cmd
	in   io.WriteCloser
	sdk  string // name and version as reported by the driver

	mu          sync.Mutex
	lastID      int
	answers     map[int]line
	changes     []change            // in the order of the SDK's calls
	record      *listtest.Judge     // gets the changes too; nil outside a lab
	contents    map[string][]string // what the listener of each configuration got, in order
	output      []string            // the last lines that are not part of the protocol
	outputLines int                 // the number of such lines
	ready       bool
	stopped     bool
}

// change is a list that an SDK passed to a listener.
type change struct {
	at      time.Time
	service string
	hosts   []Instance
}

// outputKept is how many lines of the SDK's output are logged after a failure.
const outputKept = 40

// startClient runs a driver against a server or a proxy until the test ends, and
// waits until it is ready. addr may name several servers, separated by commas.
func startClient(t *testing.T, name string, command []string, addr, namespace string, env ...string) *client {
	t.Helper()
	last := strings.LastIndexByte(addr, ':')
	host, port := addr[:last], addr[last+1:]
	args := append(slices.Clone(command[1:]), host, port, namespace)
	c := &client{
		t: t, name: name, cmd: exec.Command(command[0], args...), answers: map[int]line{}, contents: map[string][]string{},
	}
	c.cmd.Dir = t.TempDir() // for caches and logs of the SDK
	// Otherwise all Node.js clients of the machine share one configuration client, on a fixed port.
	_, nodePort, _ := strings.Cut(freeAddr(t), ":")
	c.cmd.Env = append(append(os.Environ(), "HOME="+c.cmd.Dir, "NODE_CLUSTER_CLIENT_PORT="+nodePort), env...)
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // some SDKs start processes
	var err error
	if c.in, err = c.cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	c.listen()
	if err := c.cmd.Start(); err != nil {
		t.Fatalf("start %s: %v", name, err)
	}
	t.Cleanup(c.stop)
	eventually(t, readyTimeout, name+" to be ready", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.ready
	})
	return c
}

// listen reads the output of the driver until it ends.
func (c *client) listen() {
	read, write := io.Pipe()
	c.cmd.Stdout, c.cmd.Stderr = write, &stderrWriter{c: c}
	c.cmd.WaitDelay = 2 * time.Second
	go func() {
		lines := bufio.NewScanner(read)
		lines.Buffer(nil, 16<<20)
		for lines.Scan() {
			c.handleLine(lines.Bytes())
		}
	}()
}

// handleLine handles a line of the driver.
func (c *client) handleLine(text []byte) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	var l line
	switch err := json.Unmarshal(text, &l); {
	case err != nil:
		c.addOutput(string(text))
	case l.Ready != "":
		c.sdk = l.Ready
		c.ready = true
	case l.DataID != "":
		c.contents[l.DataID] = append(c.contents[l.DataID], l.Text)
	case l.Service != "":
		c.changes = append(c.changes, change{at: now, service: l.Service, hosts: l.Hosts})
		if c.record != nil {
			c.record.Add(listtest.List{Observer: c.name, Service: l.Service, Entries: entriesOf(l.Hosts...)})
		}
	default:
		c.answers[l.ID] = l
	}
}

// addOutput stores a line that is not part of the protocol. The caller holds mu.
func (c *client) addOutput(text string) {
	c.outputLines++
	c.output = append(c.output, text)
	if over := len(c.output) - outputKept; over > 0 {
		c.output = c.output[over:]
	}
}

// stderrWriter receives the standard error of the driver.
type stderrWriter struct{ c *client }

func (w *stderrWriter) Write(p []byte) (int, error) {
	w.c.mu.Lock()
	defer w.c.mu.Unlock()
	for text := range strings.SplitSeq(strings.TrimRight(string(p), "\n"), "\n") {
		w.c.addOutput(text[:min(len(text), 300)])
	}
	return len(p), nil
}

// stop kills the driver, and logs its output if the test failed.
func (c *client) stop() {
	if c.stopped {
		return
	}
	c.stopped = true
	_ = syscall.Kill(-c.cmd.Process.Pid, syscall.SIGKILL)
	_ = c.cmd.Wait() // returns an error, since the process was killed
	if closer, ok := c.cmd.Stdout.(io.Closer); ok {
		_ = closer.Close()
	}
	if c.t.Failed() {
		c.t.Logf("output of %s:\n%s", c.name, strings.Join(c.output, "\n"))
	}
}

// signal sends a signal to the driver.
func (c *client) signal(sig syscall.Signal) {
	c.t.Helper()
	if err := c.cmd.Process.Signal(sig); err != nil {
		c.t.Fatalf("%s: %v", c.name, err)
	}
}

// try sends a command and returns the answer, which may be an error.
func (c *client) try(op string, inst Instance) line {
	c.t.Helper()
	return c.send(order{Op: op, Instance: inst})
}

// batch registers several instances of one service in one call.
func (c *client) batch(p place, members ...Instance) {
	c.t.Helper()
	o := order{Op: "batch", Instance: Instance{Service: p.service, Group: p.group}, Batch: members}
	if l := c.send(o); l.Error != "" {
		c.t.Fatalf("%s: batch: %s", c.name, l.Error)
	}
}

// post sends a command with the next ID, and returns that ID. It does not wait for the answer.
func (c *client) post(o order) int {
	c.t.Helper()
	c.mu.Lock()
	c.lastID++
	id := c.lastID
	c.mu.Unlock()
	o.ID = id
	text, err := json.Marshal(o)
	if err != nil {
		c.t.Fatal(err)
	}
	if _, err := c.in.Write(append(text, '\n')); err != nil {
		c.t.Fatalf("%s: send %s: %v", c.name, o.Op, err)
	}
	return id
}

// answerTo returns the answer to a command, and whether it has arrived.
func (c *client) answerTo(id int) (line, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l, ok := c.answers[id]
	return l, ok
}

// send sends a command and returns the answer.
func (c *client) send(o order) line {
	c.t.Helper()
	id := c.post(o)
	var l line
	eventually(c.t, orderTimeout, c.name+" to answer "+o.Op, func() (ok bool) {
		l, ok = c.answerTo(id)
		return ok
	})
	return l
}

// insist repeats a command until it succeeds. On a busy machine, the first calls of an SDK can time out.
func (c *client) insist(op string, inst Instance) {
	c.t.Helper()
	if !holds(readyTimeout, func() bool { return c.try(op, inst).Error == "" }) {
		c.do(op, inst)
	}
}

// do sends a command and returns the answer. The test fails if it is an error.
func (c *client) do(op string, inst Instance) line {
	c.t.Helper()
	l := c.try(op, inst)
	if l.Error != "" {
		c.t.Fatalf("%s: %s %s: %s", c.name, op, inst.addr(), l.Error)
	}
	return l
}

// lookup queries a service until the answer is right, since SDKs answer from a cache.
func (c *client) lookup(service, group string, within time.Duration, what string, right func([]Instance) bool) []Instance {
	c.t.Helper()
	var hosts []Instance
	var failure string
	seen := func() bool {
		l := c.try("lookup", Instance{Service: service, Group: group})
		hosts = l.Hosts
		failure = l.Error
		return failure == "" && right(hosts)
	}
	if !holds(within, seen) {
		c.t.Fatalf("%s: lookup of %s: got %+v (error %q) after %s, want %s", c.name, service, hosts, failure, within, what)
	}
	return hosts
}

// awaitChange waits until the listener of a service has received a right list at or after since,
// and returns the first one.
func (c *client) awaitChange(service string, since time.Time, within time.Duration, what string, right func([]Instance) bool) change {
	c.t.Helper()
	var found change
	received := func() bool {
		for _, ch := range c.since(service, since) {
			if right(ch.hosts) {
				found = ch
				return true
			}
		}
		return false
	}
	if !holds(within, received) {
		c.t.Fatalf("%s received %s, want %s within %s", c.name, describe(c.since(service, since)), what, within)
	}
	return found
}

// since returns the lists that the listener of a service has received at or after a time.
func (c *client) since(service string, since time.Time) []change {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []change
	for _, ch := range c.changes {
		if ch.service == service && !ch.at.Before(since) {
			out = append(out, ch)
		}
	}
	return out
}

// describe returns changes as one line of text.
func describe(changes []change) string {
	if len(changes) == 0 {
		return "nothing"
	}
	var parts []string
	for _, ch := range changes {
		parts = append(parts, strings.Join(addrs(ch.hosts), " "))
	}
	return "[" + strings.Join(parts, "] then [") + "]"
}
