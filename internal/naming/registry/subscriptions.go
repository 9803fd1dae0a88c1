package registry

import (
	"cmp"
	"slices"
	"sort"
	"strings"
)

// subscriptions are the subscribers of one service, sorted by their keys. A map would take twenty times
// the memory, and would be slower to copy for each push.
type subscriptions []*Subscriber

// compare orders keys by address first. It does not use cmp.Or for that, because keys nearly always
// differ there.
func (k *SubscriberKey) compare(o *SubscriberKey) int {
	if c := k.Addr.Compare(o.Addr); c != 0 {
		return c
	}
	return cmp.Or(strings.Compare(string(k.Client), string(o.Client)), strings.Compare(k.Agent, o.Agent), strings.Compare(k.Clusters, o.Clusters))
}

func (subs subscriptions) index(key *SubscriberKey) (int, bool) {
	return sort.Find(len(subs), func(i int) int { return key.compare(&subs[i].SubscriberKey) })
}

// find returns the subscriber with a key, or nil.
func (subs subscriptions) find(key *SubscriberKey) *Subscriber {
	if i, ok := subs.index(key); ok {
		return subs[i]
	}
	return nil
}

// with adds a subscriber, or replaces the one with its key. It reuses the memory of subs.
func (subs subscriptions) with(sub *Subscriber) subscriptions {
	i, ok := subs.index(&sub.SubscriberKey)
	if !ok {
		return slices.Insert(subs, i, sub)
	}
	subs[i] = sub
	return subs
}

// rotated returns a copy that begins elsewhere in each turn. Multiples of the golden ratio spread the
// beginnings of successive turns evenly.
func (subs subscriptions) rotated(turn uint32) []*Subscriber {
	const goldenRatio = 0x9E3779B9 // its fraction, times 2³²
	start := uint64(turn*goldenRatio) * uint64(len(subs)) >> 32
	return slices.Concat(subs[start:], subs[:start])
}
