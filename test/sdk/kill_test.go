package sdk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// onDisk stands for the time at which a registration has been written to the server's history,
// after about 100 ms. From then on it survives a kill.
const onDisk = -1

// TestKilledServerKeepsItsLists kills a server at different times after a registration and starts
// it again with its data. Watchers must always see all instances that were on disk before the kill,
// in whatever order clients reconnect.
func TestKilledServerKeepsItsLists(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it takes half a minute")
	}
	t.Parallel()
	signals := map[string]syscall.Signal{"killed": syscall.SIGKILL, "stopped": syscall.SIGTERM}
	for name, signal := range signals {
		for _, each := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s, %d a client", name, each), func(t *testing.T) {
				t.Parallel()
				f := newFleet(t, newProcess(t), each)
				for _, since := range []time.Duration{0, 30 * time.Millisecond, 150 * time.Millisecond, onDisk} {
					f.kill(signal, since, time.Second)
				}
				f.kill(signal, onDisk, 5*time.Second)
			})
		}
	}
}

// TestKilledServerStaysAway does the same with a longer outage, after which clients try to connect
// only every few seconds.
func TestKilledServerStaysAway(t *testing.T) {
	t.Parallel()
	for _, away := range []time.Duration{20 * time.Second, time.Minute} {
		t.Run(away.String(), func(t *testing.T) {
			if testing.Short() {
				t.Skip("make check runs it: it takes half a minute")
			}
			if away >= time.Minute {
				slow(t)
			}
			t.Parallel()
			newFleet(t, newProcess(t), 3).kill(syscall.SIGKILL, onDisk, away)
		})
	}
}

// fleet contains clients that register instances of one service, and a watcher for each protocol.
type fleet struct {
	*testing.T
	server  *process
	clients []*rollcall.Client
	each    int
	watches map[string]*rollcall.Watch
	next    uint16 // port of the next instance

	mu     sync.Mutex
	stable map[string]bool // addresses that watchers must always see
	faults []string        // snapshots without a stable address
}

// fleetSize is the number of registering clients for each protocol.
const fleetSize = 2

func newFleet(t *testing.T, server *process, each int) *fleet {
	t.Helper()
	f := &fleet{T: t, server: server, each: each, next: 1, watches: make(map[string]*rollcall.Watch), stable: make(map[string]bool)}
	for _, p := range []rollcall.Protocol{rollcall.GRPC, rollcall.HTTP} {
		options := onePort(p, server.addr)
		for range fleetSize {
			f.clients = append(f.clients, dial(t, options...))
		}
		w, err := dial(t, options...).Watch(within(t), orders)
		if err != nil {
			t.Fatal(err)
		}
		f.watches[p.String()] = w
		t.Cleanup(w.OnUpdate(func(u rollcall.Update) { f.look(p, u.Snapshot) }))
	}
	f.register(each)
	return f
}

// register registers n new instances with each client.
func (f *fleet) register(n int) {
	f.Helper()
	var all sync.WaitGroup
	for _, c := range f.clients {
		for range n {
			port := f.next
			f.next++
			all.Go(func() {
				if _, err := c.Register(within(f), orders, rollcall.NewInstance("10.0.0.7", port)); err != nil {
					f.Error(err)
				}
			})
		}
	}
	all.Wait()
}

// look records the stable addresses that are missing in a snapshot.
func (f *fleet) look(p rollcall.Protocol, s *rollcall.Snapshot) {
	f.mu.Lock()
	defer f.mu.Unlock()
	missing := maps.Clone(f.stable)
	for in := range s.All() {
		delete(missing, in.Addr())
	}
	if len(missing) > 0 {
		f.faults = append(f.faults, fmt.Sprintf("%v: %d listed, without %v", p, s.Len(), slices.Sorted(maps.Keys(missing))))
	}
}

// kill registers another instance with each client and ends the server since after that. It starts
// the server again after away, and waits until all instances are listed.
func (f *fleet) kill(signal syscall.Signal, since, away time.Duration) {
	f.Helper()
	f.seen()
	f.markStable()
	f.register(1)
	if since == onDisk {
		f.markStable()
	} else {
		pause(since)
	}
	f.server.Stop(signal)
	pause(away)
	f.server.start()
	f.seen()
	for _, c := range f.clients {
		await(f, c, "its registrations", func(st rollcall.Status) bool {
			return st.State == rollcall.Connected && st.Registered == st.Registrations
		})
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, fault := range f.faults {
		f.Errorf("%v after a registration, away for %v: %s", since, away, fault)
	}
	f.faults = nil
}

// seen waits until the server lists all instances, and until all watchers see them. Both are
// needed: watchers keep their last state until they are connected again.
func (f *fleet) seen() {
	f.Helper()
	listed(f, f.server.addr, int(f.next)-1)
	for p, w := range f.watches {
		see(f, w, p+" to see all", count(int(f.next)-1))
	}
}

// markStable waits until all instances are on disk. From then on, watchers must always see them.
func (f *fleet) markStable() {
	f.Helper()
	for port := uint16(1); port < f.next; port++ {
		f.server.hasRecorded(f.T, "registered", port)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for port := uint16(1); port < f.next; port++ {
		f.stable[fmt.Sprint("10.0.0.7:", port)] = true
	}
}

// TestDeregisterWhileTheServerIsAway checks that a restarted server, which still knows its earlier
// instances, does not list one after Deregister or Shutdown has returned.
func TestDeregisterWhileTheServerIsAway(t *testing.T) {
	t.Parallel()
	protocols(t, func(t *testing.T, p rollcall.Protocol) {
		server := newProcess(t)
		c := dial(t, onePort(p, server.addr)...)
		first, second := register(t, c, 8080), register(t, c, 8081)
		register(t, dial(t, onePort(p, server.addr)...), 8082) // of another client
		for port := range uint16(3) {
			server.hasRecorded(t, "registered", 8080+port)
		}

		restart := func(end func() error) {
			t.Helper()
			server.Stop(syscall.SIGKILL)
			await(t, c, "the loss", func(st rollcall.Status) bool { return st.State == rollcall.Connecting })
			short, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
			defer cancel()
			if err := first.Deregister(short); first.State().Phase != rollcall.Removed || err != nil && !errors.Is(err, rollcall.ErrMayRemain) {
				t.Errorf("without a server: %v", err)
			}
			ended := make(chan error, 1)
			go func() { ended <- end() }()
			server.start()
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
		lists := func(want int) {
			t.Helper()
			found, err := dial(t, onePort(rollcall.HTTP, server.addr)...).Lookup(within(t), orders)
			if err != nil || found.Len() != want {
				t.Errorf("the server lists %d instances, want %d (%v)", found.Len(), want, err)
			}
		}
		restart(func() error { return first.Deregister(within(t)) })
		lists(2)
		server.hasRecorded(t, "removed", 8080)
		restart(func() error { return c.Shutdown(within(t)) })
		lists(1)
		if st := second.State(); st.Phase != rollcall.Removed {
			t.Errorf("state %v", st)
		}
	})
}
