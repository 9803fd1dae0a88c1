// Features times each command and each route of the operator API at the usual size and at ten times that, and fails if a cost grows with
// the wrong thing. It needs Linux. docs/internals/bench.md describes it, and features.txt lists what it times.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-registry/rollcall/internal/bench/process"
)

func main() {
	program := flag.String("program", "bin/rollcall", "the `file` of the program to measure")
	pattern := flag.String("run", "", "measure only the rows that match this regular `expression`, with those that they depend on")
	scale := flag.Float64("scale", 1, "multiply both sizes by this `factor`")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Stdout, *program, *pattern, *scale)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "features:", err)
		os.Exit(1)
	}
}

// A bench is one run.
type bench struct {
	out          io.Writer
	program, dir string
	pattern      *regexp.Regexp
	scale        float64

	servers                 []*server
	counter                 int
	passed, failed, skipped int
}

func run(ctx context.Context, out io.Writer, program, pattern string, scale float64) (err error) {
	b := &bench{out: out, scale: scale}
	if !(scale > 0) {
		return fmt.Errorf("-scale is %v; it must be above 0", scale)
	}
	b.pattern, err = regexp.Compile(pattern)
	if err != nil {
		return err
	}
	b.program, err = filepath.Abs(program)
	if err != nil {
		return err
	}
	b.dir, err = os.MkdirTemp("", "bench-features")
	if err != nil {
		return err
	}
	defer func() {
		for _, s := range b.servers {
			s.stop(os.Kill)
			s.killFleet()
		}
		err = errors.Join(err, os.RemoveAll(b.dir))
	}()
	began := time.Now()
	fmt.Fprintf(out, "CPU time of %s on %s\n", program, process.Hardware())
	if err := errors.Join(b.all(ctx), ctx.Err()); err != nil {
		return err
	}
	fmt.Fprintln(out)
	for _, name := range slices.Sorted(maps.Keys(reasons)) {
		fmt.Fprintf(out, "! %s: %s\n", name, reasons[name])
	}
	fmt.Fprintf(out, "\n%d passed, %d failed, %d skipped in %v\n", b.passed, b.failed, b.skipped, time.Since(began).Round(time.Second))
	switch {
	case b.failed > 0:
		return fmt.Errorf("%d rows failed", b.failed)
	case b.passed+b.skipped == 0:
		return fmt.Errorf("no row matches %q", pattern)
	}
	return nil
}

func (b *bench) all(ctx context.Context) (err error) {
	measureProblems := func() error { return nil }
	if b.pattern.MatchString(openProblems) {
		measureProblems, err = b.startProblems(ctx)
		if err != nil {
			return err
		}
	}
	if b.wants(applicationPage) {
		if err := b.amongPublishes(ctx); err != nil {
			return err
		}
	}
	if b.wants(features + pages + "\n" + afterOutage + wholeStore) {
		if err := b.bothSizes(ctx); err != nil {
			return err
		}
	}
	return measureProblems()
}

// bothSizes fills two servers, and compares them. What destroys the fleets comes last.
func (b *bench) bothSizes(ctx context.Context) error {
	applications := max(3, b.scaled(usualApplications)) // the table uses the first three
	var servers [3]*server
	for i := range servers {
		s, err := b.newServer(ctx)
		if err != nil {
			return err
		}
		defer s.stop(os.Kill)
		servers[i] = s
	}
	usual, large, empty := side{server: servers[0]}, side{server: servers[1]}, servers[2]
	for _, s := range servers[:2] {
		s.empty, s.values["{empty}"] = empty, empty.address
	}
	began := time.Now()
	var g errgroup.Group
	g.Go(func() error { return usual.fill(ctx, applications) })
	g.Go(func() error { return large.fill(ctx, growth*applications) })
	if err := errors.Join(g.Wait(), settle(ctx, servers[:2]...)); err != nil {
		return err
	}
	fmt.Fprintf(b.out, "\nFilled in %v. Without calls, the servers need %.1f and %.1f %% of a core, which is subtracted for commands.\n",
		time.Since(began).Round(time.Second), 100*usual.idle, 100*large.idle)
	byGrowth := func(st step, usual, large cost) string { return verdict(usual, large, st.reason != "") }
	instances := applications * processes * services

	if b.wants(features) {
		b.title("%d and %d applications, with %d and %d instances", applications, growth*applications, instances, growth*instances)
		// The server keeps some answers until the registry changes, which a real one does all the time.
		const change = "PATCH instances?service=app000-s19&instance=127.1.0.1:8080&metadata=%7B%22n%22:%22{i}%22%7D"
		b.compare(ctx, features, side{usual.server, change}, side{large.server, change}, byGrowth)
	}
	if b.wants(pages) {
		b.title("A page of the large store for the administrator, and with %d permissions: at most five times, or %v", permissions, pageFloor)
		limited := *large.server
		if err := limited.login(ctx, "limited"); err != nil {
			return err
		}
		b.compare(ctx, pages, large, side{server: &limited}, atMost(5, pageFloor))
	}
	if !b.wants(afterOutage + wholeStore) {
		return nil
	}
	if err := outage(ctx, servers[:2]...); err != nil {
		return err
	}
	if b.wants(afterOutage) {
		b.title("After the loss of %d and %d instances: at most 15 times", instances, growth*instances)
		b.compare(ctx, afterOutage, usual, large, atMost(15, floor))
	}
	if b.wants(wholeStore) {
		b.title("Restore, restart, and the hotfixes of a whole namespace")
		b.compare(ctx, wholeStore, usual, large, byGrowth)
	}
	return nil
}

func (b *bench) newServer(ctx context.Context) (*server, error) {
	dir, err := os.MkdirTemp(b.dir, "")
	if err != nil {
		return nil, err
	}
	s := &server{program: b.program, dir: dir}
	b.servers = append(b.servers, s)
	return s, s.open(ctx)
}

// settle waits for the work that follows many changes, and then notes what the servers need without calls.
func settle(ctx context.Context, servers ...*server) error {
	var g errgroup.Group
	for _, s := range servers {
		g.Go(func() error {
			s.idle = 1
			for range 4 {
				share, err := s.share(ctx, 2*time.Second)
				if err != nil {
					return err
				}
				s.idle = min(s.idle, share)
			}
			return nil
		})
	}
	return g.Wait()
}

func (b *bench) wants(table string) bool { return slices.ContainsFunc(parse(table), b.selects) }

func (b *bench) scaled(n int) int { return int(math.Ceil(float64(n) * b.scale)) }

func (b *bench) title(format string, args ...any) {
	fmt.Fprintf(b.out, "\n"+format+"\n"+header+"\n", args...)
}
