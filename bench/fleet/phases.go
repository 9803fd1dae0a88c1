package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"
)

const (
	batchSize    = 20
	batchPeriod  = 5 * time.Second
	batchSpread  = time.Second // the processes of a batch stop within this time
	stalledShare = 0.02
	drainTime    = 2 * time.Second // without a push, after each phase
	pollPeriod   = 100 * time.Millisecond
	watchPeriod  = 500 * time.Millisecond // longer, because a complete fleet takes long to check
	never        = time.Duration(-1)
)

// A phase returns how long the fleet took to be complete after its last action, or never.
type phase struct {
	name string
	run  func() time.Duration
}

func (f *fleet) phasesNamed(names []string) ([]phase, error) {
	known := map[string]func() time.Duration{
		"rest": f.rest, "redeploy": f.redeploy, "stall": f.redeployWithStalls, "publish": f.publishCommon,
	}
	phases := []phase{{"start", f.start}}
	for _, name := range names {
		switch {
		case name == "start": // It is always the first.
		case name == "fault":
			for _, fault := range f.faults {
				phases = append(phases, phase{fault.name, func() time.Duration { return f.survive(fault.command) }})
			}
		case known[name] != nil:
			phases = append(phases, phase{name, known[name]})
		default:
			return nil, fmt.Errorf("no phase is called %q", name)
		}
	}
	return phases, nil
}

// settle waits until the fleet is complete.
func (f *fleet) settle() time.Duration {
	began := now()
	for f.incomplete(1) > 0 {
		if now()-began > f.patience {
			return never
		}
		time.Sleep(pollPeriod)
	}
	return now() - began
}

// drain waits until pushes have ended, so that they count in the phase that caused them.
func (f *fleet) drain() {
	for began, seen := now(), int64(-1); seen != f.stats().pushes.Load() && now()-began < f.patience; {
		seen = f.stats().pushes.Load()
		time.Sleep(drainTime)
	}
}

func (f *fleet) start() time.Duration {
	for i := range f.roles {
		f.launch(i, time.Duration(f.random.Float64()*float64(f.startTime)))
	}
	time.Sleep(f.startTime)
	return f.settle()
}

func (f *fleet) rest() time.Duration {
	time.Sleep(f.restTime)
	return f.settle()
}

func (f *fleet) redeploy() time.Duration {
	f.replaceBatches()
	return f.settle()
}

func (f *fleet) replaceBatches() {
	for round := range f.rounds {
		if round > 0 {
			time.Sleep(batchPeriod - batchSpread)
		}
		for range min(batchSize, (f.hotSize+1)/2) {
			f.replaceNext(time.Duration(f.random.Float64() * float64(batchSpread)))
		}
		time.Sleep(batchSpread)
	}
}

func (f *fleet) replaceNext(delay time.Duration) {
	f.launch(f.nextHot%f.hotSize, delay)
	f.nextHot++
}

// redeployWithStalls lets subscribers of the hot service stop reading from their sockets. They
// still send health checks, so the server cannot tell them by their silence.
func (f *fleet) redeployWithStalls() time.Duration {
	candidates := slices.DeleteFunc(slices.Clone(f.running[f.hotSize:]), func(p *process) bool {
		return p == nil || p.subscriptions[f.hot.name] == nil || len(p.provides) == 0
	})
	stalled := sample(f.random, candidates, int(stalledShare*float64(len(f.running))))
	resume := make(chan struct{})
	for _, p := range stalled {
		p.excused.Store(true)
		p.stall.Store(&resume)
	}
	f.replaceBatches()
	time.Sleep(batchPeriod - batchSpread)
	for _, p := range stalled {
		p.stall.Store(nil)
	}
	close(resume)
	took := f.settle()
	for _, p := range stalled {
		p.excused.Store(false)
	}
	return took
}

func (f *fleet) publishCommon() time.Duration {
	began := now()
	if f.publish(commonConfig) != nil || f.settle() == never {
		return never
	}
	return now() - began
}

// runShell runs a command, whose output goes to standard error.
func runShell(command string) error {
	cmd := exec.Command("sh", "-c", command)
	cmd.Stdout = os.Stderr
	cmd.Stderr = os.Stderr
	return cmd.Run()
}

// survive runs the command, and watches the fleet until long enough after its end for wrong
// expiries to show. The time counts from the start of the command to the last moment at which
// something was missing. Some providers are killed meanwhile. At the end it redeploys one process, to see
// that pushes still arrive.
func (f *fleet) survive(command string) time.Duration {
	began, lastBad := now(), now()
	ended := make(chan struct{})
	awaitKills := f.killDuring(ended)
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := runShell(command); err != nil {
			f.stats().fail("command", err)
		}
		fmt.Fprintf(os.Stderr, "the command took %.1f s\n", (now() - began).Seconds())
		close(ended)
		awaitKills()
		time.Sleep(f.watchTime)
	}()
	for watching := true; watching; {
		select {
		case <-done:
			watching = false
		case <-time.After(watchPeriod):
		}
		if f.incomplete(1) > 0 {
			lastBad = now()
		}
	}
	if f.incomplete(1) > 0 {
		if f.settle() == never {
			return never
		}
		lastBad = now()
	}
	f.awaitDepartures()
	f.replaceNext(0)
	if f.settle() == never {
		return never
	}
	return lastBad - began
}
