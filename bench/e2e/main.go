// Command e2e measures a running server: the processor time of requests, the memory and processor
// time of an idle registry with 100,000 instances, and the time to start. Command fleet measures
// pushes.
//
//	cd bench && go run ./e2e -server ../bin/rollcall
//
// The server runs on one core and the load generator on another, over loopback, with a temporary
// data directory. For comparison, servers without any logic get the same requests, on Rollcall's
// HTTP stack and on fasthttp. All are measured alternately, so that other programs affect them
// equally. The results are medians over the rounds, and medians of the ratios within a round.
//
// The part calls compares single calls with other builds of Rollcall and with r-nacos instead:
//
//	go run ./e2e -only calls -beside release=../bin/rollcall-released -rnacos rnacos
//
// It prints a table for each part. It needs Linux, and taskset to select cores.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "e2e:", err)
		os.Exit(1)
	}
}

// options are the flags. The first ones are for the role nothing, the servers without logic that
// this program starts itself.
type options struct {
	role, stack, body string
	copies            int

	server, host       string
	serverCPU, loadCPU string
	only, request      string
	against            []*target.Target
	contenders         []contender
	login              bool
	rounds, calls      int
	length             time.Duration
	conns              int
	instances          int
	fullTime, soak     time.Duration
	profiles           bool
}

func run(ctx context.Context, args []string) error {
	var o options
	flags := flag.NewFlagSet("e2e", flag.ContinueOnError)
	flags.StringVar(&o.role, "role", "measure", "measure or nothing (a child that measure starts)")
	flags.StringVar(&o.stack, "stack", "", "HTTP stack of the role nothing")
	flags.StringVar(&o.body, "body", "", "file with the answer of the role nothing")
	flags.IntVar(&o.copies, "copies", 1, "copies of that answer, given in turn")
	flags.StringVar(&o.server, "server", "../bin/rollcall", "the binary to measure")
	flags.StringVar(&o.host, "host", "127.0.0.1", "loopback address of single servers")
	flags.StringVar(&o.serverCPU, "server-cpu", "0", "core of the servers; empty pins nothing")
	flags.StringVar(&o.loadCPU, "load-cpu", "1", "core of the load; empty pins nothing")
	flags.StringVar(&o.only, "only", usualParts(), "parts to run; calls and soak run only when they are named")
	flags.StringVar(&o.request, "request", "", "the only call that the part requests measures: beat, query, register or deregister;\n"+
		"for the part calls, a list of beat, query, read, register, publish and memory")
	flags.Func("against", "a running server of another kind, `NAME=host:port`, to measure beside ours in the parts requests and configs; may be repeated", func(text string) error {
		t, err := otherServer(text)
		o.against = append(o.against, t)
		return err
	})
	flags.Func("beside", "another build of Rollcall, `NAME=FILE`, to start in the part calls; may be repeated", func(text string) error {
		c, err := otherBuild(text)
		o.contenders = append(o.contenders, c)
		return err
	})
	flags.Func("rnacos", "the `program` of r-nacos, to start in the part calls", func(binary string) error {
		o.contenders = append(o.contenders, contender{"r-nacos", binary, (*suite).startRNacos})
		_, err := exec.LookPath(binary)
		return err
	})
	flags.BoolVar(&o.login, "login", false, "let the servers of the part calls require a login")
	flags.IntVar(&o.calls, "calls", 10_000, "calls in a round of the part calls")
	flags.IntVar(&o.rounds, "rounds", 6, "rounds of each server")
	flags.DurationVar(&o.length, "length", time.Second, "length of a round")
	// long enough for the expiry check of each instance, and for the snapshot that is written every
	// minute
	flags.DurationVar(&o.fullTime, "hold", 75*time.Second, "how long a large registry is held")
	flags.DurationVar(&o.soak, "soak", 5*time.Minute, "how long each soak lasts")
	flags.IntVar(&o.conns, "conns", 64, "keep-alive connections, each with one request under way")
	flags.IntVar(&o.instances, "instances", 100_000, "instances or configurations of a large server, a multiple of 10")
	flags.BoolVar(&o.profiles, "profiles", false, "let the members of a cluster serve profiles, and print the addresses")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if o.rounds < 1 || o.conns < 1 {
		return fmt.Errorf("-rounds %d and -conns %d: both must be at least 1", o.rounds, o.conns)
	}
	switch o.role {
	case "nothing":
		return serveNothing(ctx, o.stack, o.body, o.copies)
	case "measure":
		if err := pinSelf(o.loadCPU); err != nil {
			return err
		}
		return measure(ctx, o)
	default:
		return fmt.Errorf("unknown role %q", o.role)
	}
}

// part is one part of the suite.
type part struct {
	name  string
	run   func(context.Context, *suite) ([]table, error)
	extra bool // runs only if -only names it
}

func parts() []part {
	return []part{
		{name: "requests", run: measureRequests},
		{name: "calls", run: measureCalls, extra: true},
		{name: "memory", run: measureMemory},
		{name: "durable", run: measureDurable},
		{name: "start", run: measureStart},
		{name: "configs", run: measureConfigs},
		{name: "configs-listens", run: measureListens},
		{name: "configs-scale", run: measureConfigScale},
		{name: "configs-cluster", run: measureConfigCluster},
		{name: "cluster", run: measureCluster},
		{name: "members", run: measureMembers},
		{name: "soak", run: measureSoak, extra: true},
	}
}

// usualParts returns the parts that run by default.
func usualParts() string {
	var names []string
	for _, p := range parts() {
		if !p.extra {
			names = append(names, p.name)
		}
	}
	return strings.Join(names, ",")
}

// suite is one run.
type suite struct {
	options
	dir string // temporary, for data directories
}

func measure(ctx context.Context, o options) error {
	dir, err := os.MkdirTemp("", "rollcall-e2e-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	b := &suite{options: o, dir: dir}
	if err := b.pinOthers(ctx); err != nil {
		return err
	}
	wanted := strings.Split(o.only, ",")
	for _, p := range parts() {
		if !slices.Contains(wanted, p.name) {
			continue
		}
		progress("%s", p.name)
		tables, err := p.run(ctx, b)
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		for _, t := range tables {
			t.machine = machine(o.server)
			if err := t.text(os.Stdout); err != nil {
				return err
			}
		}
	}
	return nil
}

func progress(format string, args ...any) {
	fmt.Fprintf(os.Stderr, time.Now().Format("15:04:05 ")+format+"\n", args...)
}

// pinned is an environment variable that marks a process started by pinSelf.
const pinned = "ROLLCALL_E2E_PINNED"

// pinSelf restarts this program on one core, with all of its threads. It returns if the program
// runs there already, or if taskset is missing.
func pinSelf(cpu string) error {
	taskset, _ := exec.LookPath("taskset")
	if cpu == "" || taskset == "" || os.Getenv(pinned) != "" {
		return nil
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	args := append([]string{"taskset", "-c", cpu, self}, os.Args[1:]...)
	return syscall.Exec(taskset, args, append(os.Environ(), pinned+"=1"))
}
