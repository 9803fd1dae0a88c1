// Command grpc measures gRPC calls of Rollcall, and compares them with a minimal grpc-go server
// that answers with the same number of bytes: processor time per call, the time until subscribers
// receive a change, and memory and processor time of idle connections. The server is a separate
// process with one processor. The load generator uses another one. Without taskset, or without the
// cores 0 and 1, pass -server-cpu= -load-cpu=.
//
//	cd bench && go run ./grpc [-run health,register,query,fanout,idle,drop] [-d 5s] [-n 1000]
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/bench/cores"
)

// options are the flags.
type options struct {
	cases    []string
	duration time.Duration // of each case
	clients  int           // connections of fanout and idle
	workers  int           // concurrent calls

	serverCPU, loadCPU string // cores, as for taskset
}

func main() {
	log.SetFlags(0)
	child := flag.String("child", "", "server to run in this process; used by the program itself")
	run := flag.String("run", "health,register,query,fanout,idle,drop", "cases to measure")
	o := options{}
	flag.DurationVar(&o.duration, "d", 5*time.Second, "how long each case is measured")
	flag.IntVar(&o.clients, "n", 1000, "connections of fanout and idle")
	flag.IntVar(&o.workers, "w", 16, "concurrent calls")
	flag.StringVar(&o.serverCPU, "server-cpu", "0", "core of the servers; empty for any")
	flag.StringVar(&o.loadCPU, "load-cpu", "1", "core of the load generator; empty for any")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if *child != "" {
		if err := serveChild(ctx, *child); err != nil {
			log.Fatal(err)
		}
		return
	}
	runtime.GOMAXPROCS(1)
	o.cases = strings.Split(*run, ",")
	if err := measure(ctx, o); err != nil {
		log.Fatal(err)
	}
}

// comparison measures some servers, and returns a result for each.
type comparison func(context.Context, options, []*target) ([]result, error)

// inSequence returns a comparison that measures one server after the other with f.
func inSequence(f func(context.Context, options, *target) (result, error)) comparison {
	return func(ctx context.Context, o options, targets []*target) (results []result, err error) {
		for _, t := range targets {
			r, err := f(ctx, o, t)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", t.kind, err)
			}
			results = append(results, r)
		}
		return results, nil
	}
}

func measure(ctx context.Context, o options) error {
	for _, c := range []struct {
		name    string
		compare comparison
	}{
		{"health", inTurns(health)},
		{"register", inTurns(register)},
		{"query", inTurns(query)},
		{"fanout", inSequence(fanout)},
		{"idle", inSequence(idle)},
		{"drop", inSequence(drop)},
	} {
		if !slices.Contains(o.cases, c.name) {
			continue
		}
		results, err := c.compare.run(ctx, o)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		report(c.name, results[0], results[1])
	}
	return nil
}

// run compares a new echo server and a new Rollcall, in this order.
func (compare comparison) run(ctx context.Context, o options) (results []result, err error) {
	var targets []*target
	defer func() {
		for _, t := range targets {
			err = errors.Join(err, t.stop())
		}
	}()
	for _, kind := range []string{echoServer, rollcallServer} {
		t, err := start(ctx, kind)
		if err != nil {
			return nil, err
		}
		targets = append(targets, t)
		if err := cores.Pin(ctx, t.cmd.Process.Pid, o.serverCPU); err != nil {
			return nil, err
		}
	}
	if err := cores.Pin(ctx, os.Getpid(), o.loadCPU); err != nil {
		return nil, err
	}
	return compare(ctx, o, targets)
}

// result contains the measured figures in the order in which they are printed.
type result []figure

type figure struct {
	name  string
	value float64
	unit  string
}

func report(name string, baseline, ours result) {
	fmt.Printf("%s\n", name)
	for n, f := range ours {
		bare := baseline[n].value
		fmt.Printf("  %-34s %10.1f %-6s bare %10.1f, %.2f times\n", f.name, f.value, f.unit, bare, f.value/bare)
	}
}
