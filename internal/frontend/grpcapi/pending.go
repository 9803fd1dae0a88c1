package grpcapi

import (
	"cmp"
	"slices"
	"time"
)

// pendingAnswer is a request that has been sent and not answered.
type pendingAnswer struct {
	id       uint64
	request  answerable    // nil if the request has ended
	deadline time.Duration // on the lease clock
}

// pendingAnswers lists the requests whose answers a client owes, sorted by ID. A map would cost several cache misses
// for each push. The client's mutex guards the list.
type pendingAnswers struct {
	list  []pendingAnswer
	ended int // entries without a request; at most half of the list
}

// add adds a request. Its ID must be higher than all earlier ones.
func (p *pendingAnswers) add(id uint64, r answerable, deadline time.Duration) {
	p.list = append(p.list, pendingAnswer{id, r, deadline})
}

// renew adds a request under the ID of one that has ended.
func (p *pendingAnswers) renew(id uint64, r answerable, deadline time.Duration) {
	i, found := p.find(id)
	if !found {
		p.list = slices.Insert(p.list, i, pendingAnswer{id, r, deadline})
		return
	}
	p.list[i] = pendingAnswer{id, r, deadline}
	p.ended--
}

func (p *pendingAnswers) find(id uint64) (int, bool) {
	return slices.BinarySearchFunc(p.list, id, func(a pendingAnswer, id uint64) int { return cmp.Compare(a.id, id) })
}

// take removes and returns the request with an ID. It returns nil if there is none.
func (p *pendingAnswers) take(id uint64) answerable {
	i, found := p.find(id)
	if !found || p.list[i].request == nil {
		return nil
	}
	r := p.end(i)
	p.compact()
	return r
}

// takeDue removes and returns the requests whose deadline is not after now.
func (p *pendingAnswers) takeDue(now time.Duration) (due []answerable) {
	for i, a := range p.list {
		if a.request != nil && a.deadline <= now {
			due = append(due, p.end(i))
		}
	}
	p.compact()
	return due
}

// end leaves a gap in the list, so that an answer to one of many requests does not move all others.
func (p *pendingAnswers) end(i int) answerable {
	r := p.list[i].request
	p.list[i].request = nil
	p.ended++
	return r
}

func (p *pendingAnswers) compact() {
	if p.ended > len(p.list)/2 {
		p.list = slices.DeleteFunc(p.list, func(a pendingAnswer) bool { return a.request == nil })
		p.ended = 0
	}
}

// releaseMemory frees the list if it is empty.
func (p *pendingAnswers) releaseMemory() {
	if len(p.list) == 0 {
		p.list = nil
	}
}
