package listtest

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// prelude is how long before the request of a finding its history begins.
	prelude = 10 * time.Second
	// maxHistory limits the lines of a history. Those in the middle are left out.
	maxHistory = 400
)

// Explain returns a finding with the history of its instance: the faults, the requests for its address, and what the
// members and the observer have listed.
func (j *Judge) Explain(f Finding) string {
	j.mu.Lock()
	defer j.mu.Unlock()
	s := story{Finding: f, judge: j, addresses: map[string]bool{}, asking: map[Provider]bool{}, states: map[string]string{}}
	if p := j.providers[f.Provider]; p != nil {
		for _, r := range p.requests {
			for _, e := range r.Entries {
				s.addresses[e.Address] = true
			}
		}
	}
	lines := []string{f.String()}
	for _, l := range j.record {
		if f.from.Sub(l.at) >= prelude {
			continue
		}
		if text := s.tell(l.fact); text != "" {
			lines = append(lines, clock(l.at)+" "+text)
		}
	}
	if surplus := len(lines) - maxHistory; surplus > 0 {
		lines = slices.Replace(lines, maxHistory/4, maxHistory/4+surplus, fmt.Sprintf("(the record has %d more lines)", surplus))
	}
	return strings.Join(lines, "\n")
}

// story selects the facts that concern a finding.
type story struct {
	Finding
	judge     *Judge
	addresses map[string]bool   // of the instance; empty for the whole service
	asking    map[Provider]bool // the providers that have named one of them
	states    map[string]string // the last one that was told, by its subject
}

// tell returns the text of a fact; empty if the fact does not belong to the history.
func (s *story) tell(fact Fact) string {
	switch f := fact.(type) {
	case Fault:
		return "fault: " + f.What
	case Calm:
		return "the faults have ended"
	case Cluster:
		return s.ifNew("the current members are", currentMembers(f))
	case Note:
		if (f.Service == "" || f.Service == s.Provider.Service) && (f.Observer == "" || f.Observer == s.Observer) {
			return f.Text
		}
	case Request:
		if len(s.own(f.Service, f.Entries)) > 0 {
			s.asking[f.Provider] = true
		}
		return s.about(f.Provider, "asks: "+f.describe())
	case Answer:
		text := fmt.Sprint("has its answer; success: ", f.OK)
		if f.Log.Provisional {
			text += "; the member has provisional changes"
		}
		return s.about(f.Provider, text)
	case Stop:
		return s.about(f.Provider, "stops")
	case History:
		text := "has this history at " + f.Machine + ":"
		for _, e := range f.Events {
			text += "\n    " + e.Text
		}
		return s.about(f.Provider, text)
	case Change:
		if len(s.own(f.Service, slices.Concat(f.Before, f.After))) > 0 {
			return fmt.Sprintf("    %s changes %v to %v: %s", f.Member, f.Before, f.After, f.Cause)
		}
	case List:
		if f.Service == s.Provider.Service && (f.Observer == s.Observer || s.judge.byName[f.Observer].Machine != "") {
			return s.ifNew("    "+f.Observer+" has", fmt.Sprint(s.own(f.Service, f.Entries)))
		}
	}
	return ""
}

func (s *story) own(service string, entries []Entry) []Entry {
	if service != s.Provider.Service {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return len(s.addresses) > 0 && !s.addresses[e.Address] })
}

func (s *story) about(p Provider, text string) string {
	if p != s.Provider && !s.asking[p] {
		return ""
	}
	return p.Name + " " + text
}

func (s *story) ifNew(subject, state string) string {
	if s.states[subject] == state {
		return ""
	}
	s.states[subject] = state
	return subject + " " + state
}

func currentMembers(c Cluster) string {
	var names []string
	for _, m := range c.Members {
		if m.Current {
			names = append(names, m.Name)
		}
	}
	return fmt.Sprintf("%q; the latest leader is %s", names, c.Leader)
}

func clock(t time.Time) string { return t.Format("15:04:05.000") }
