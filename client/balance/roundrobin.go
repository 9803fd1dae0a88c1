package balance

import (
	"container/heap"
	"math"
	"math/rand/v2"
	"sync/atomic"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// RoundRobin picks the instances in turn, each as often as its weight says, spread evenly: with
// weights 5, 1 and 1, no instance is ever more than one pick ahead of its share or behind it.
// The first instance is random, so that clients that start together do not all begin with the
// same one. When the instances change, it goes on from its position.
//
// All goroutines share one counter. If that is a bottleneck, use [WeightedRandom].
func RoundRobin(list ...Option) rollcall.Balancer {
	return roundRobin{optionsOf(list), rand.Float64}
}

type roundRobin struct {
	options options
	random  func() float64
}

func (b roundRobin) Build(s *rollcall.Snapshot, previous rollcall.Picker) rollcall.Picker {
	c := candidatesOf(s, b.options)
	p := &turnPicker{round: newRound(&c), err: c.err}
	begin := b.random()
	if before, ok := previous.(*turnPicker); ok && len(before.round) > 0 {
		begin = float64(before.next.Load()%uint64(len(before.round))) / float64(len(before.round))
	}
	p.next.Store(uint64(begin * float64(len(p.round))))
	return p
}

type turnPicker struct {
	next  atomic.Uint64
	round []*rollcall.Instance // one whole round, which repeats
	err   error
}

func (p *turnPicker) Pick() (*rollcall.Instance, error) {
	if p.err != nil {
		return nil, p.err
	}
	return p.round[(p.next.Add(1)-1)%uint64(len(p.round))], nil
}

func (p *turnPicker) PickKey(uint64) (*rollcall.Instance, error) { return p.Pick() }

func (p *turnPicker) Done(*rollcall.Instance, error) {}

// maxRound is the longest round with approximate weights. Each instance is picked at least
// once per round, even if its share is smaller.
const maxRound = 4096

// grain is the resolution of weights, which is the smallest weight of servers.
const grain = 0.01

// newRound returns the order in which the candidates are picked.
//
// Each turn of an instance must lie in its window: turn k of n in a round of length l has
// the slots from k·l/n to (k+1)·l/n. Picking, among the open windows, always the one that
// ends first keeps all turns in their windows (S. K. Baruah and others, "Proportionate
// progress", 1996).
func newRound(c *candidates) []*rollcall.Instance {
	if len(c.instances) == 0 {
		return nil
	}
	if c.equal() {
		return c.instances
	}
	turns, length := turnsOf(c)
	waiting := make([][]*window, length) // windows by their first slot
	for i, n := range turns {
		waiting[0] = append(waiting[0], &window{instance: c.instances[i], place: i, turns: n, end: end(0, n, length)})
	}
	open := make(windows, 0, len(turns))
	round := make([]*rollcall.Instance, length)
	for now := range length {
		for _, w := range waiting[now] {
			heap.Push(&open, w)
		}
		w := heap.Pop(&open).(*window)
		round[now] = w.instance
		w.turn++
		if w.turn < w.turns {
			w.end = end(w.turn, w.turns, length)
			begin := max(w.turn*length/w.turns, now+1)
			waiting[begin] = append(waiting[begin], w)
		}
	}
	return round
}

// turnsOf returns the number of turns of each candidate in a round, and the length of the
// round. Weights are exact if they have a common divisor that makes the round short enough.
func turnsOf(c *candidates) (turns []int, length int) {
	limit := max(maxRound, 2*len(c.weights))
	turns = make([]int, len(c.weights))
	divisor := 0
	sum := 0
	for i, w := range c.weights {
		turns[i] = max(int(math.Round(w/grain)), 1)
		divisor = gcd(divisor, turns[i])
		sum += turns[i]
	}
	if sum/divisor <= limit {
		for i := range turns {
			turns[i] /= divisor
		}
		return turns, sum / divisor
	}
	scale := float64(limit) / c.total()
	for i, w := range c.weights {
		turns[i] = max(int(math.Round(w*scale)), 1)
		length += turns[i]
	}
	return turns, length
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// window is the range of slots for the next turn of an instance.
type window struct {
	instance    *rollcall.Instance
	place       int // index of the instance among the candidates
	turn, turns int
	end         int // the slot after the last one
}

// end returns the end of a window, rounded up to whole slots.
func end(turn, turns, length int) int { return ((turn+1)*length + turns - 1) / turns }

// windows is a heap with the window that ends first on top.
type windows []*window

func (w windows) Len() int      { return len(w) }
func (w windows) Swap(i, j int) { w[i], w[j] = w[j], w[i] }
func (w *windows) Push(x any)   { *w = append(*w, x.(*window)) }

func (w windows) Less(i, j int) bool {
	return w[i].end < w[j].end || w[i].end == w[j].end && w[i].place < w[j].place
}

func (w *windows) Pop() any {
	last := len(*w) - 1
	x := (*w)[last]
	*w = (*w)[:last]
	return x
}
