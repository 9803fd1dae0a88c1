package mirror

import (
	"maps"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// A registry stores one record for a persistent instance, whoever registers it. Registering a
// copy would replace the record of a client, and deregistering one would delete it for good. So
// the mirror waits for settleTime before either, in case the client has just registered there.

// delayPersistentCopies deletes from want the persistent instances that are too new to be copied
// to a side. originals are the instances of the other side.
func (p *pair) delayPersistentCopies(m *Mirror, side int, want map[address]rollcall.Instance, originals map[address]*rollcall.Instance) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(p.copyAfter[side], func(a address, _ time.Time) bool { return originals[a] == nil })
	for a, original := range originals {
		if original.Ephemeral {
			continue
		}
		if p.copyAfter[side] == nil {
			p.copyAfter[side] = make(map[address]time.Time)
		}
		if p.copyAfter[side][a].IsZero() {
			p.copyAfter[side][a] = now.Add(settleTime)
		}
		if rest := p.copyAfter[side][a].Sub(now); rest > 0 && p.copies[side][a] == nil {
			delete(want, a)
			m.queue.addAfter(p.service, rest)
		}
	}
}

// delayPersistentRemovals adds to want the persistent copies on a side whose originals have only
// just left. It forgets the copies that clients have replaced, without deregistering them. here
// are the instances that clients have registered on that side.
func (p *pair) delayPersistentRemovals(m *Mirror, side int, want map[address]rollcall.Instance, here map[address]*rollcall.Instance) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	for a, c := range p.copies[side] {
		if _, wanted := want[a]; wanted || c.instance.Ephemeral {
			c.removeAfter = time.Time{}
			continue
		}
		if own := here[a]; own != nil && !own.Ephemeral {
			delete(p.copies[side], a)
			continue
		}
		if c.removeAfter.IsZero() {
			c.removeAfter = now.Add(settleTime)
		}
		if rest := c.removeAfter.Sub(now); rest > 0 {
			want[a] = c.instance
			m.queue.addAfter(p.service, rest)
		}
	}
}
