package main

import (
	"fmt"
	"os"
	"slices"

	"github.com/rollcall-registry/rollcall/test/listtest"
)

// The judge gets all requests, but it is too slow for all lists. It gets those in which the fleet's measurements have
// counted a loss, an unhealthy instance or a killed provider.
const (
	maxSuspects  = 100 // lists that the judge gets in one phase
	maxHistories = 5   // findings that are printed for one phase
)

func entryOf(id int32) listtest.Entry {
	address := ipOf(id).String()
	return listtest.Entry{Provider: address, Address: address}
}

// recordChange records that a process registers an instance, deregisters it, or was killed.
func (p *process) recordChange(s *service, present bool) {
	provider := listtest.Provider{Service: s.name, Name: p.address}
	request := listtest.Request{Provider: provider, Op: listtest.Register, Entries: []listtest.Entry{entryOf(p.id)}}
	switch {
	case present:
		p.fleet.record.Add(request)
	case p.fleet.wasKilled(p.id):
		p.fleet.record.Add(listtest.Stop{Provider: provider})
	default:
		request.Op = listtest.Deregister
		p.fleet.record.Add(request)
	}
}

// recordSuspect records the last list of a subscription, and the one that follows. The caller holds mu.
func (s *subscription) recordSuspect(ids, unhealthy []int32) {
	f := s.process.fleet
	number := f.stats().suspects.Add(1)
	if number > maxSuspects {
		return
	}
	name := "the listener at " + s.process.address
	listOf := func(ids, unhealthy []int32) listtest.List {
		list := listtest.List{Observer: name, Service: s.service.name}
		for _, id := range ids {
			e := entryOf(id)
			e.Unhealthy = slices.Contains(unhealthy, id)
			list.Entries = append(list.Entries, e)
		}
		return list
	}
	f.record.Add(listtest.Observer{Name: name, Ordered: true}, listOf(s.ids, nil), listOf(ids, unhealthy))
}

// printFindings prints the first findings of a phase, with their histories.
func (f *fleet) printFindings(phase string, findings []listtest.Finding) {
	for _, finding := range findings[:min(len(findings), maxHistories)] {
		logf("%s: BROKEN: %s", phase, f.record.Explain(finding))
	}
}

func logf(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }
