package compat

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// preparedVariable passes the prepared programs to a test in its network namespace.
const preparedVariable = "COMPAT_PREPARED"

// prepared are the programs of a test. They are built outside its network namespace, because that
// needs downloads.
type prepared struct {
	Binary   string
	Commands map[string][]string // by the name of the driver
}

// prepare builds the server and the drivers.
func prepare(t *testing.T, all []*driver) prepared {
	programs := prepared{Binary: rollcall(t), Commands: map[string][]string{}}
	for _, d := range all {
		if tool := d.missing(); tool != "" {
			tooltest.Missing(t, tool)
		}
		programs.Commands[d.name] = d.command(t)
	}
	return programs
}

// inOwnNetwork calls build, and then runs the test again in a process with an empty network namespace.
// There it calls run.
func inOwnNetwork(t *testing.T, build func() prepared, run func(prepared)) {
	if text := os.Getenv(preparedVariable); text != "" {
		var programs prepared
		if err := json.Unmarshal([]byte(text), &programs); err != nil {
			t.Fatal(err)
		}
		run(programs)
		return
	}
	tooltest.Path(t, "ip")
	text, err := json.Marshal(build())
	if err != nil {
		t.Fatal(err)
	}
	name := strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^")
	args := []string{"-test.v", "-test.run=^" + name + "$", fmt.Sprint("-test.short=", testing.Short())}
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
	cmd.Env = append(os.Environ(), preparedVariable+"="+string(text))
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if os.Geteuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	if err := cmd.Start(); err != nil {
		t.Fatalf("create a network namespace: %v; run the test as root, or allow user namespaces", err)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("the run has failed: %v", err)
	}
}
