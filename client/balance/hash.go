package balance

import (
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// ConsistentHash picks by key: all programs that see the same instances get the same one for a
// key. When an instance is added, removed or changes its weight, only keys from or to this
// instance move. [Key] converts texts to keys.
//
// Each instance gets about the share of keys that its weight says. Among equal instances, the
// largest deviation was 6 % with 10 instances, 8 % with 50, 42 % with 1,000 and 40 % with
// 10,000; for a weight of 0.01 beside two of 1 it was 5 % (go test -v -run
// TestSharesOfTheCircle). An instance with less than a thousandth of the mean weight may get no
// keys or several times its share.
//
// More keys move when the mean weight doubles or halves, and when there are more than 1,024
// instances and their number doubles or halves.
//
// Building a picker takes some tens of milliseconds for 10,000 instances whose addresses or
// weights have changed. Other picks use the previous picker meanwhile.
func ConsistentHash(list ...Option) rollcall.Balancer {
	return consistentHash{optionsOf(list), rand.Uint64}
}

// BoundedLoad makes ConsistentHash skip instances that have more than factor times their share
// of the requests in flight, so that one popular key cannot overload an instance (V. Mirrokni
// and others, "Consistent hashing with bounded loads", 2018). 1.25 is a common factor; values
// below 1 count as 1. It needs [rollcall.Picker.Done] after each request.
func BoundedLoad(factor float64) Option {
	if !(factor >= 1) { // also true for NaN
		factor = 1
	}
	return func(o *options) { o.bound = factor }
}

// Key returns the key of a text, its FNV-1a hash. It is the same in every program.
func Key(text string) uint64 {
	hash := uint64(14695981039346656037)
	for i := range len(text) {
		hash = (hash ^ uint64(text[i])) * 1099511628211
	}
	return hash
}

type consistentHash struct {
	options options
	random  func() uint64
}

func (b consistentHash) Build(s *rollcall.Snapshot, previous rollcall.Picker) rollcall.Picker {
	c := candidatesOf(s, b.options)
	p := hashPicker{random: b.random, circle: circleFor(&c, previous), owners: c}
	if b.options.bound == 0 {
		return &p
	}
	bounded := &boundedPicker{hashPicker: p, factor: b.options.bound / c.total(), total: new(counter)}
	if before, ok := previous.(*boundedPicker); ok {
		bounded.total = before.total
		bounded.inflight = before.inflight
	}
	bounded.inflight = bounded.inflight.follow(s)
	bounded.candidates = bounded.inflight.of(&c)
	return bounded
}

type hashPicker struct {
	random func() uint64
	circle circle
	owners candidates
}

// circleFor returns the circle for the candidates. It reuses the previous one if addresses
// and weights are unchanged.
func circleFor(c *candidates, previous rollcall.Picker) circle {
	var before *hashPicker
	switch p := previous.(type) {
	case *hashPicker:
		before = p
	case *boundedPicker:
		before = &p.hashPicker
	}
	if before != nil && slices.Equal(before.owners.weights, c.weights) && slices.EqualFunc(before.owners.instances, c.instances, sameAddress) {
		return before.circle
	}
	return newCircle(c)
}

func sameAddress(a, b *rollcall.Instance) bool { return a == b || addressOf(a) == addressOf(b) }

func (p *hashPicker) Pick() (*rollcall.Instance, error) { return p.PickKey(p.random()) }

func (p *hashPicker) PickKey(key uint64) (*rollcall.Instance, error) {
	if p.owners.err != nil {
		return nil, p.owners.err
	}
	return p.owners.instances[p.circle[p.circle.find(key)]], nil
}

func (p *hashPicker) Done(*rollcall.Instance, error) {}

// boundedPicker is a hashPicker that counts the requests in flight.
type boundedPicker struct {
	hashPicker
	factor     float64  // the highest load per unit of weight, for each request in flight
	total      *counter // all requests in flight, including those to removed instances
	inflight   inflight
	candidates []candidate // the instances with their counters, by the numbers in circle
}

func (p *boundedPicker) Pick() (*rollcall.Instance, error) { return p.PickKey(p.random()) }

// PickKey picks the first instance at or after the slot of the key whose load is below the
// bound. At least one instance is below it when the search begins. If concurrent requests
// load all of them, PickKey returns the instance that owns the slot.
func (p *boundedPicker) PickKey(key uint64) (*rollcall.Instance, error) {
	if p.owners.err != nil {
		return nil, p.owners.err
	}
	bound := p.factor * float64(p.total.n.Add(1))
	at := p.circle.find(key)
	chosen := &p.candidates[p.circle[at]]
	if chosen.load() >= bound {
		chosen = p.next(at, bound)
	}
	chosen.requests.n.Add(1)
	return chosen.instance, nil
}

// next returns the first instance after a slot whose load is below the bound.
func (p *boundedPicker) next(at int, bound float64) *candidate {
	for i := range p.circle {
		owner := &p.candidates[p.circle[(at+i)%len(p.circle)]]
		if owner.load() < bound {
			return owner
		}
	}
	return &p.candidates[p.circle[at]]
}

func (p *boundedPicker) Done(in *rollcall.Instance, _ error) {
	if p.inflight.done(in) {
		p.total.end()
	}
}

// circle is a hash ring, divided into a power of two of equal slots. Each instance has
// several points on the ring. A slot belongs to the instance of the first point in or after
// it. So a new instance takes over slots from others, a removed one gives up its own, and
// all other slots keep their owner. The value of a slot is the index of its owner among the
// candidates.
type circle []uint32

const (
	// pointsEach is the number of points for an instance of mean weight if there are up to
	// manyInstances: the standard deviation of its share is then about 1/√1024, 3 %. With
	// more instances the number falls to leastPoints, to limit the time to build the ring.
	pointsEach  = 1024
	leastPoints = 128
	// leastSlots is the number of slots for up to manyInstances. It doubles each time the
	// number of instances doubles, so that each instance has some dozens of slots.
	leastSlots    = 1 << 16
	manyInstances = 1024
)

// newCircle gives each candidate points in proportion to its weight. The points of an
// instance depend only on its address, and a higher weight only adds points. A number of
// points that is not whole is rounded up or down by a hash of the address: of many
// instances with a tenth of a point each, a tenth get one point, so that their total share
// is right.
func newCircle(c *candidates) circle {
	n := len(c.instances)
	if n == 0 {
		return nil
	}
	first := make([]uint64, slotsFor(n)) // the first point in each slot: the rest of its hash, and the index of its instance
	for i := range first {
		first[i] = math.MaxUint64
	}
	shift := shiftOf(len(first))
	unit := math.Exp2(math.Round(math.Log2(c.total() / float64(n)))) // rounded to a power of two, so that few changes of weights move all points
	each := max(pointsEach*leastSlots/len(first), leastPoints)
	for i, in := range c.instances {
		seed := mix(Key(in.Addr() + "@" + in.Cluster))
		fraction := float64(mix(^seed)>>11) / (1 << 53) // uniform in [0, 1)
		for range int(float64(each)*c.weights[i]/unit + fraction) {
			seed += gamma
			hash := mix(seed)
			slot := hash >> shift
			rest := hash << (64 - shift) >> 32
			first[slot] = min(first[slot], rest<<32|uint64(i))
		}
	}
	return fill(first)
}

// slotsFor returns the number of slots for n instances.
func slotsFor(n int) int {
	slots := leastSlots
	for many := manyInstances; many < n; many *= 2 {
		slots *= 2
	}
	return slots
}

// shiftOf returns by how many bits a hash is shifted right to get its slot.
func shiftOf(slots int) int { return 65 - bits.Len(uint(slots)) }

// fill assigns each slot without a point to the owner of the next point on the ring.
func fill(first []uint64) circle {
	begin := 0 // a slot with a point; there is at least one
	for first[begin] == math.MaxUint64 {
		begin++
	}
	slots := make(circle, len(first))
	next := uint32(first[begin]) // the owner of the slots after the last point, which wrap around
	for i := len(first) - 1; i >= 0; i-- {
		if first[i] != math.MaxUint64 {
			next = uint32(first[i])
		}
		slots[i] = next
	}
	return slots
}

// find returns the slot of a key.
func (c circle) find(key uint64) int { return int(mix(key) >> shiftOf(len(c))) }

// gamma is the increment of SplitMix64, and mix its output function (G. L. Steele and
// others, "Fast splittable pseudorandom number generators", 2014).
const gamma = 0x9e3779b97f4a7c15

// mix spreads the bits of a number.
func mix(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}
