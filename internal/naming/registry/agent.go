package registry

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"
)

// agent is the index of a client library's name, such as Nacos-Java-Client:v2.5.1. Fleets use
// few libraries, so two bytes per instance are enough.
type agent uint16

const (
	noAgent    agent = iota // not known
	otherAgent              // the table was full
	firstAgent
)

const (
	// maxAgents bounds the names that are kept. A fleet has dozens at most, but a client
	// can send any name. Later ones count as unknown.
	maxAgents = 1 << 10
	// maxAgentText is the length to which names are cut, in bytes.
	maxAgentText = 128
)

// agents holds the names by number. Names are added and never removed.
type agents struct {
	known  atomic.Pointer[agentTable]
	adding sync.Mutex // held while a name is added
}

// agentTable is immutable.
type agentTable struct {
	numbers map[string]agent
	texts   []string // by number, without those before firstAgent
}

// number returns the number of a name and adds the name when it is new. text may be
// request memory.
func (a *agents) number(text string) agent {
	if len(text) > maxAgentText {
		text = strings.ToValidUTF8(text[:maxAgentText], "")
	}
	if text == "" {
		return noAgent
	}
	if t := a.known.Load(); t != nil {
		if n, ok := t.numbers[text]; ok {
			return n
		}
		if len(t.texts) >= maxAgents {
			return otherAgent
		}
	}
	return a.add(strings.Clone(text))
}

// add adds a name. It copies the whole table, which [maxAgents] bounds.
func (a *agents) add(text string) agent {
	a.adding.Lock()
	defer a.adding.Unlock()
	next := &agentTable{numbers: map[string]agent{}}
	if t := a.known.Load(); t != nil {
		if n, ok := t.numbers[text]; ok {
			return n
		}
		if len(t.texts) >= maxAgents {
			return otherAgent
		}
		next.numbers = maps.Clone(t.numbers)
		next.texts = t.texts
	}
	n := firstAgent + agent(len(next.texts))
	next.numbers[text] = n
	next.texts = append(next.texts, text) // beyond what readers of the old table see
	a.known.Store(next)
	return n
}

// text returns the name for a number, empty when it is unknown.
func (a *agents) text(n agent) string {
	if n < firstAgent {
		return ""
	}
	return a.known.Load().texts[n-firstAgent]
}

// Introduce sets the name of the client library for the HTTP owner of an instance, unless
// it is known. That is needed after a restart, when remembered clients go on with their
// beats. It causes no event. name may be request memory.
func (s *Store) Introduce(service ServiceKey, instance InstanceKey, name string) {
	n := s.agents.number(name)
	if n == noAgent {
		return
	}
	sh := s.shard(service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if r := sh.services[service].find(instance.identity()); r != nil {
		if h := r.ownershipOfKind(OwnerHTTP); h != nil && h.agent == noAgent {
			h.agent = n
		}
	}
}
