package rollcall

import (
	"sync"
	"sync/atomic"
)

// Picker picks instances of a snapshot. It does not block or allocate, and is safe for
// concurrent use.
type Picker interface {
	// Pick returns an instance for one request, or ErrNoInstances or ErrNoHealthyInstances.
	Pick() (*Instance, error)
	// PickKey picks by key: pickers that hash return the same instance for a key as long as it
	// exists. Others ignore the key.
	PickKey(key uint64) (*Instance, error)
	// Done reports the end of a request, with err if the instance failed to serve it. Call it
	// once after each pick: some pickers count the requests in flight.
	Done(in *Instance, err error)
}

// Balancer creates pickers for [Watch.Picker].
type Balancer interface {
	// Build returns a picker for a snapshot. previous is the picker that it replaces, from the
	// same Balancer, or nil. It is still in use while Build runs; Build may take over its
	// counters.
	Build(s *Snapshot, previous Picker) Picker
}

// livePicker builds a new picker for each snapshot of a watch.
type livePicker struct {
	watch    *Watch
	balancer Balancer
	building sync.Mutex
	built    atomic.Pointer[builtPicker]
}

type builtPicker struct {
	from   *Snapshot
	picker Picker
}

func (p *livePicker) present() Picker {
	b := p.built.Load()
	if s := p.watch.Snapshot(); b.from != s && p.building.TryLock() {
		defer p.building.Unlock()
		b = p.built.Load() // another goroutine may have built it meanwhile
		s = p.watch.Snapshot()
		if b.from != s {
			b = &builtPicker{s, p.balancer.Build(s, b.picker)}
			p.built.Store(b)
		}
	}
	return b.picker
}

func (p *livePicker) Pick() (*Instance, error) { return p.present().Pick() }

func (p *livePicker) PickKey(key uint64) (*Instance, error) { return p.present().PickKey(key) }

func (p *livePicker) Done(in *Instance, err error) { p.built.Load().picker.Done(in, err) }
