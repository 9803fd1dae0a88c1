package push

import (
	"maps"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Dubbo changes a registration by deregistering and registering again: the providers of an interface when a rule changes
// their parameters, and an application when it has a new revision. Consumers that get the list in between fail their calls
// with "No provider available". Nacos hides that gap, because it delays every push. Rollcall delays only the push that
// would take the last provider of a service away, or the last one of a protocol.

// protocolOf returns "" for an entry that names no protocol.
func protocolOf(entry *registry.Instance) string {
	protocol, _ := entry.Metadata.Get("protocol")
	return protocol
}

// noteWithdrawn records the protocols that a provider has deregistered.
func (s *service) noteWithdrawn(e *registry.Event) {
	if e.Before == nil || e.Cause.Kind != command.CauseRequest {
		return
	}
	for entry := range e.Before.Entries() {
		protocol := protocolOf(entry)
		stays := e.Kind != registry.InstanceRemoved && e.Instance.AnyEntry(func(now *registry.Instance) bool { return protocolOf(now) == protocol })
		if stays || !entry.IsAvailable() {
			continue
		}
		if s.withdrawn == nil {
			s.withdrawn = map[string]bool{}
		}
		s.withdrawn[protocol] = true
	}
}

// holdForProviders begins a merge window if a withdrawn protocol has no provider left. The window ends
// Config.MaxWindow after the first change.
func (p *Pusher) holdForProviders(s *service) {
	p.mu.Lock()
	missing := maps.Clone(s.withdrawn)
	p.mu.Unlock()
	if len(missing) == 0 || servesAll(p.store.View(s.key), missing) {
		return
	}
	now := p.clock.Now().Lease
	p.mu.Lock()
	defer p.mu.Unlock()
	if rest := p.cfg.MaxWindow - (now - s.firstChange.Lease); s.dirty() && rest > 0 {
		s.withdrawn = nil
		s.window = &wakeup{at: time.Now().Add(rest), service: s}
		p.setWakeup(s.window)
	}
}

// servesAll reports whether a view, which may be nil, has an available entry for each protocol. It changes the map.
func servesAll(view *registry.View, protocols map[string]bool) bool {
	if view == nil {
		return false
	}
	for _, entry := range registry.EntriesOf(view.Instances) {
		if len(protocols) > 0 && entry.IsAvailable() {
			delete(protocols, protocolOf(entry))
		}
	}
	return len(protocols) == 0
}
