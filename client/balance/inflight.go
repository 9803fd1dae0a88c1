package balance

import (
	"sync/atomic"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// counter counts the requests in flight to one instance. It fills a cache line, to avoid
// false sharing between instances.
type counter struct {
	n atomic.Int64
	_ [56]byte
}

// end counts a request as ended. The count never falls below 0, even if end is called too
// often.
func (c *counter) end() {
	if c.n.Add(-1) < 0 {
		c.n.Add(1)
	}
}

// candidate is an instance that may be picked, with its load.
type candidate struct {
	requests *counter
	weight   float64 // above 0
	instance *rollcall.Instance
}

// load returns the requests in flight per unit of weight. It divides by the weight, instead
// of multiplying with a precomputed inverse, so that equal loads compare as equal in spite
// of rounding.
func (c *candidate) load() float64 { return float64(c.requests.n.Load()) / c.weight }

// address identifies an instance across changes of its other fields.
type address struct {
	ip      string
	port    uint16
	cluster string
}

func addressOf(in *rollcall.Instance) address { return address{in.IP, in.Port, in.Cluster} }

// inflight holds the counters of a service. Successive pickers share the counters. The maps
// are not changed after a picker has received them.
type inflight struct {
	present map[*rollcall.Instance]*counter
	all     map[address]*counter // includes removed instances that still have requests in flight
}

// follow returns the counters for the instances of a snapshot. It reuses existing ones.
func (f inflight) follow(s *rollcall.Snapshot) inflight {
	next := inflight{
		present: make(map[*rollcall.Instance]*counter, s.Len()),
		all:     make(map[address]*counter, s.Len()),
	}
	for in := range s.All() {
		a := addressOf(in)
		c := f.all[a]
		if c == nil {
			c = new(counter)
		}
		next.all[a] = c
		next.present[in] = c
	}
	for a, c := range f.all {
		if next.all[a] == nil && c.n.Load() > 0 {
			next.all[a] = c
		}
	}
	return next
}

// done counts a request as ended. It returns false if the instance has no counter.
func (f inflight) done(in *rollcall.Instance) bool {
	c := f.present[in]
	if c == nil && in != nil {
		c = f.all[addressOf(in)] // picked before the instance changed
	}
	if c == nil {
		return false
	}
	c.end()
	return true
}

// of returns the candidates with their counters.
func (f inflight) of(c *candidates) []candidate {
	list := make([]candidate, len(c.instances))
	for i, in := range c.instances {
		list[i] = candidate{f.present[in], c.weights[i], in}
	}
	return list
}
