package balance

import (
	"math"
	"math/bits"
	"math/rand/v2"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// WeightedRandom picks instances at random, with a probability in proportion to their weights.
// It is the right choice for most programs: many clients spread their requests evenly without
// coordination.
func WeightedRandom(list ...Option) rollcall.Balancer {
	return weightedRandom{optionsOf(list), rand.Uint64}
}

type weightedRandom struct {
	options options
	random  func() uint64
}

func (b weightedRandom) Build(s *rollcall.Snapshot, _ rollcall.Picker) rollcall.Picker {
	c := candidatesOf(s, b.options)
	return &randomPicker{b.random, newAlias(c.weights), c.instances, c.err}
}

type randomPicker struct {
	random    func() uint64
	table     alias
	instances []*rollcall.Instance
	err       error
}

func (p *randomPicker) Pick() (*rollcall.Instance, error) {
	if p.err != nil {
		return nil, p.err
	}
	return p.instances[p.table.draw(p.random())], nil
}

func (p *randomPicker) PickKey(uint64) (*rollcall.Instance, error) { return p.Pick() }

func (p *randomPicker) Done(*rollcall.Instance, error) {}

// alias is an alias table. It draws an index with a given probability in constant time (M.
// D. Vose, "A linear algorithm for generating random numbers with a given distribution",
// 1991). Each column is shared by at most two indexes.
type alias []column

type column struct {
	keep  uint64 // the share of the column's own index, as a fraction of 2⁶⁴
	other uint32 // the index that has the rest of the column
}

// whole is the share of an index that has a whole column.
const whole = ^uint64(0)

// newAlias returns the table for weights that are all above 0.
func newAlias(weights []float64) alias {
	n := len(weights)
	sum := 0.0
	for _, w := range weights {
		sum += w
	}
	table := make(alias, n)
	share := make([]float64, n) // the part of each weight that is not assigned yet, in columns
	var small, large []uint32
	for i, w := range weights {
		table[i] = column{whole, uint32(i)}
		share[i] = w / sum * float64(n)
		if share[i] < 1 {
			small = append(small, uint32(i))
		} else {
			large = append(large, uint32(i))
		}
	}
	for len(small) > 0 && len(large) > 0 {
		s := small[len(small)-1]
		l := large[len(large)-1]
		small = small[:len(small)-1]
		table[s] = column{uint64(share[s] * (1 << 63) * 2), l}
		share[l] -= 1 - share[s]
		if share[l] < 1 {
			large = large[:len(large)-1]
			small = append(small, l)
		}
	}
	return table // the remaining columns belong to one index each, except for rounding errors
}

// draw converts a random number to an index. The table must not be empty. The integer part
// of random·n/2⁶⁴ selects the column, and the fraction decides between its two indexes.
func (a alias) draw(random uint64) uint32 {
	i, fraction := bits.Mul64(random, uint64(len(a)))
	c := &a[i]
	drawn := uint32(i)
	if fraction >= c.keep { // compiles to a conditional move, which avoids mispredicted branches
		drawn = c.other
	}
	return drawn
}

// drawTwo draws two indexes from the two halves of a random number. 32 bits are enough for
// probabilities down to 2⁻³².
func (a alias) drawTwo(random uint64) (uint32, uint32) {
	return a.draw(random &^ math.MaxUint32), a.draw(random << 32)
}
