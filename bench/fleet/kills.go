package main

import (
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/test/listtest"
)

// killDuring kills providers outside the hot service while a fault lasts. Each ends without deregistering
// when it has lost its server, or else when ended is closed. The function that killDuring returns waits for that.
func (f *fleet) killDuring(ended <-chan struct{}) (wait func()) {
	candidates := slices.DeleteFunc(slices.Clone(f.running[f.hotSize:]), func(p *process) bool { return p == nil || len(p.provides) == 0 })
	var kills sync.WaitGroup
	for _, p := range sample(f.random, candidates, f.kills) {
		f.running[slices.Index(f.running, p)] = nil
		conn := p.naming.conn.Load()
		kills.Go(func() {
			if conn != nil {
				select {
				case <-conn.Done():
				case <-ended:
				}
			}
			p.crashing.Store(true)
			p.stop()
			<-p.ended
		})
	}
	return kills.Wait
}

func (f *fleet) wasKilled(id int32) bool { return f.killed[id%maxProcesses].Load() }

// noteKilled lets the lists of some services be right with and without a process.
func (f *fleet) noteKilled(p *process, services []*service) {
	f.stats().killed.Add(1)
	f.killed[p.id].Store(true)
	for _, s := range services {
		s.change(p, false)
	}
	for id := range f.byID {
		other := f.byID[id].Load()
		if other == nil {
			continue
		}
		for _, s := range services {
			if sub := other.subscriptions[s.name]; sub != nil {
				sub.mu.Lock()
				sub.tally()
				sub.mu.Unlock()
			}
		}
	}
}

// listsWithKilled returns the lists that still have a killed process.
func (f *fleet) listsWithKilled() (found []*subscription) {
	for _, p := range f.running {
		if p == nil {
			continue
		}
		for _, s := range p.subscriptions {
			if s.killed.Load() > 0 {
				found = append(found, s)
			}
		}
	}
	return found
}

// awaitDepartures waits until no list has a killed process. The judge gets the lists that keep one for too long.
// The fleet must be complete, because deadlines stand still while clients return.
func (f *fleet) awaitDepartures() {
	f.record.Add(listtest.Calm{})
	for began := now(); len(f.listsWithKilled()) > 0 && now()-began < listtest.DepartureLimit; {
		time.Sleep(watchPeriod)
	}
	for _, s := range f.listsWithKilled() {
		s.mu.Lock()
		s.recordSuspect(s.ids, nil)
		s.mu.Unlock()
	}
	f.record.Add(listtest.Check{})
}
