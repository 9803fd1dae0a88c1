package mirror

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// Problem is something that the mirror cannot copy.
type Problem struct {
	// Name is the service or configuration; empty if the problem concerns the whole registry.
	Name     string `json:"name,omitempty"`
	Instance string `json:"instance,omitempty"`
	Registry string `json:"registry"`
	Text     string `json:"text"`
}

// topic is a part of the work that reports its problems together.
type topic struct {
	kind topicKind
	name string
}

type topicKind uint8

const (
	topicList topicKind = iota
	topicSurvey
	topicRefused
	topicInvalid
	topicConfig
	topicDirection
	topicNamespaces
)

func (p *pair) topic(kind topicKind) topic { return topic{kind, p.service.String()} }

// problems holds the current problems, and logs each when it begins.
type problems struct {
	log *slog.Logger

	mu      sync.Mutex
	byTopic map[topic][]Problem
}

// set replaces the problems of a topic.
func (p *problems) set(t topic, now ...Problem) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := make(map[Problem]bool, len(p.byTopic[t]))
	for _, problem := range p.byTopic[t] {
		before[problem] = true
	}
	for _, problem := range now {
		if !before[problem] {
			attrs := []any{"registry", problem.Registry, "name", problem.Name, "err", problem.Text}
			if problem.Instance != "" {
				attrs = append(attrs, "instance", problem.Instance)
			}
			p.log.Warn("not mirrored", attrs...)
		}
	}
	if len(now) == 0 {
		delete(p.byTopic, t)
		return
	}
	if p.byTopic == nil {
		p.byTopic = make(map[topic][]Problem)
	}
	p.byTopic[t] = now
}

func (p *problems) list() (all []Problem) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, some := range p.byTopic {
		all = append(all, some...)
	}
	sortProblems(all)
	return all
}

func sortProblems(all []Problem) {
	slices.SortFunc(all, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Instance, b.Instance), cmp.Compare(a.Registry, b.Registry))
	})
}

// reportRefusals looks for copies that a connected registry does not accept, until ctx ends. The
// SDK repeats their registrations in the background.
func (m *Mirror) reportRefusals(ctx context.Context) {
	ticker := time.NewTicker(settleTime)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		var refused []Problem
		pairs := m.allPairs()
		for side, s := range m.sides {
			if s.Client.Status().State != rollcall.Connected {
				continue
			}
			for _, p := range pairs {
				p.mu.Lock()
				for _, c := range p.copies[side] {
					if err := c.registration.State().Err; err != nil {
						refused = append(refused, Problem{p.service.String(), c.instance.Addr(), s.Name, err.Error()})
					}
				}
				p.mu.Unlock()
			}
		}
		m.problems.set(topic{kind: topicRefused}, refused...)
	}
}
