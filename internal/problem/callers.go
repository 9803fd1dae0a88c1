package problem

import (
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// maxNamedCallers limits the callers that are named.
const maxNamedCallers = 5

// Callers describes the applications that subscribe to the services of an incident.
type Callers struct {
	// Direct is sorted by name. The group is empty for a client that provides nothing, and its name may be an IP address.
	Direct []Service
	// Hidden counts further direct callers, which the reader may not see.
	Hidden int
	// Indirect counts the applications that call only through others.
	Indirect int
}

// Total counts the direct callers.
func (c Callers) Total() int { return len(c.Direct) + c.Hidden }

// names returns the names of the first direct callers.
func (c Callers) names() (names []string) {
	for _, app := range c.Direct[:min(len(c.Direct), maxNamedCallers)] {
		names = append(names, app.Name)
	}
	return names
}

// Wire returns the form for the operator API and for webhooks, or nil if there are no callers.
func (c Callers) Wire() *opsv1.ProblemCallers {
	if c.Total() == 0 {
		return nil
	}
	return &opsv1.ProblemCallers{Names: c.names(), Total: c.Total(), Indirect: c.Indirect}
}

// Visible returns the callers for a reader who may see only some applications. Whoever may read a service sees the
// subscribers that provide nothing.
func (c Callers) Visible(mayRead func(Service) bool) Callers {
	total := c.Total()
	c.Direct = slices.DeleteFunc(slices.Clone(c.Direct), func(app Service) bool { return app.Group != "" && !mayRead(app) })
	c.Hidden = total - len(c.Direct)
	return c
}

// Text names the first direct callers and counts the rest. It is empty if there are none.
func (c Callers) Text() Text {
	if c.Total() == 0 {
		return Text{}
	}
	direct := Textf("%d that you have no permission to see", "%d 个（您无权查看）", c.Hidden)
	if len(c.Direct) > 0 {
		direct = Enumerate(c.names(), c.Total())
	}
	if c.Indirect == 0 {
		return Textf("Direct callers: %s.", "直接调用方：%s。", direct)
	}
	return Textf("Direct callers: %s. Indirect callers: %d.", "直接调用方：%s。间接调用方：%d 个。", direct, c.Indirect)
}
