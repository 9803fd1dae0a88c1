//go:build linux

package deployments

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// application is a part of examples/shop.
type application struct {
	name   string // in Spring
	module string
	port   int // any of its ports
	// settings are further arguments for Spring.
	settings []string
	// operations are the calls that it serves, as its access log names them.
	operations []string
	// interfaces are the Dubbo interfaces that it provides.
	interfaces []string
}

// applications returns the parts of the shop, each provider before its callers.
func applications() []*application {
	return []*application{
		{name: "stock", module: "services", port: 20881, operations: []string{"item", "available"}, interfaces: []string{"shop.Inventory"}},
		{name: "prices", module: "services", port: 20882, operations: []string{"price", "discount"}, interfaces: []string{"shop.Prices", "shop.Discounts"}},
		{name: "orders", module: "services", port: 8080, operations: []string{"order"}},
		{name: "gateway", module: "gateway", port: 8000},
	}
}

// configFile returns the path of an application's configuration.
func configFile(name string) string {
	return filepath.Join("..", "..", "examples", "shop", "configs", name+".yaml")
}

// program is an application on one machine. It can be stopped and started again. Only one goroutine
// at a time may use it.
type program struct {
	*application
	machine *machine
	env     []string
	log     string // the file with the output of all runs

	cmd     *exec.Cmd
	exited  chan struct{}
	outages []period // the times in which no call may reach it
}

// newProgram returns a program that does not run yet, and is killed at the end of the test. Its output goes to the folder logs.
func newProgram(t *testing.T, a *application, m *machine, env []string, logs string) *program {
	t.Helper()
	p := &program{application: a, machine: m, env: env, log: filepath.Join(logs, a.name+"-"+m.ip+".log")}
	if err := os.RemoveAll(p.log); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.stop(syscall.SIGKILL); err != nil {
			t.Error(err)
		}
	})
	return p
}

// period is a span of time.
type period struct{ from, to time.Time }

func (p period) contains(t time.Time) bool { return t.After(p.from) && t.Before(p.to) }

func (p *program) address() string { return fmt.Sprintf("%s:%d", p.machine.ip, p.port) }

func (p *program) String() string { return p.name + " at " + p.machine.ip }

// target returns the path of a file that the build of the module has written.
func (a *application) target(extension string) string {
	return filepath.Join("..", "..", "examples", "shop", a.module, "target", a.module+extension)
}

var errEnded = errors.New("it ended during its start")

// start starts the program and waits until Spring has started. The options go to the JVM.
func (p *program) start(options ...string) error {
	if len(options) == 0 {
		options = []string{"-XX:SharedArchiveFile=" + p.target(".jsa")} // the JVM ignores a missing file
	}
	args := append([]string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m", "-XX:-UsePerfData", "-Duser.home=" + p.machine.home}, options...)
	args = append(args, "-jar", p.target(".jar"), "--spring.profiles.active="+p.name)
	cmd := p.machine.command(p.env, append(args, p.settings...)...)
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Stdout = log
	cmd.Stderr = log
	begin := len(p.output())
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	p.cmd = cmd
	p.exited = exited
	go func() {
		_ = cmd.Wait() // Java exits with 143 after SIGTERM
		close(exited)
	}()
	for limit := time.After(patience); !bytes.Contains(p.output()[begin:], []byte("Started Main in")); {
		select {
		case <-exited:
			return fmt.Errorf("%s: %w; see %s", p, errEnded, p.log)
		case <-limit:
			return fmt.Errorf("%s has not started after %v; see %s", p, patience, p.log)
		case <-time.After(500 * time.Millisecond):
		}
	}
	return nil
}

func (p *program) runs() bool {
	select {
	case <-p.exited:
		return false
	default:
		return p.cmd != nil
	}
}

// stop ends the program with a signal, and waits for its end. It does nothing if the program does not run.
func (p *program) stop(signal syscall.Signal) error {
	if !p.runs() {
		return nil
	}
	_ = p.cmd.Process.Signal(signal) // fails if it has ended
	select {
	case <-p.exited:
		return nil
	case <-time.After(patience):
		return fmt.Errorf("%s has not ended %v after the signal %q; see %s", p, patience, signal, p.log)
	}
}

// archiveClasses writes the class-data archive of the module, which shortens later starts. It does
// nothing if the archive is newer than the jar.
func (p *program) archiveClasses() error {
	jar, err := os.Stat(p.target(".jar"))
	if err != nil {
		return fmt.Errorf("%w; make test-deployments builds it", err)
	}
	if archive, err := os.Stat(p.target(".jsa")); err == nil && archive.ModTime().After(jar.ModTime()) {
		return nil
	}
	if err := p.start("-XX:ArchiveClassesAtExit="+p.target(".jsa"), "-Xlog:cds=off"); err != nil {
		return err
	}
	return p.stop(syscall.SIGTERM)
}

func (p *program) output() []byte {
	text, _ := os.ReadFile(p.log) // missing before the first start
	return text
}

var accessLine = regexp.MustCompile(`(?m)^call (\w+) (\d+)\n`)

// calls counts by operation the calls that have reached the program in a period.
func (p *program) calls(during period) map[string]int {
	counts := make(map[string]int)
	for _, match := range accessLine.FindAllSubmatch(p.output(), -1) {
		millis, _ := strconv.ParseInt(string(match[2]), 10, 64) // only digits
		if during.contains(time.UnixMilli(millis)) {
			counts[string(match[1])]++
		}
	}
	return counts
}
