package naming

import (
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Sinks passes every event to several sinks. See [registry.Sink] for what a sink may do.
type Sinks []registry.Sink

// Emit implements [registry.Sink].
func (s Sinks) Emit(e *registry.Event) {
	for _, sink := range s {
		sink.Emit(e)
	}
}

// EmitWait implements [registry.WaitSink].
func (s Sinks) EmitWait(e *registry.Event) {
	for _, sink := range s {
		if receiver, ok := sink.(registry.WaitSink); ok {
			receiver.EmitWait(e)
		}
	}
}

// EventRelay drops all events until it is opened. A starting server replays its durable log,
// whose changes happened long ago.
type EventRelay struct {
	sink atomic.Pointer[Sinks]
}

// Open passes events to sinks from now on.
func (g *EventRelay) Open(sinks ...registry.Sink) { g.sink.Store((*Sinks)(&sinks)) }

// Emit implements [registry.Sink].
func (g *EventRelay) Emit(e *registry.Event) {
	if sinks := g.sink.Load(); sinks != nil {
		sinks.Emit(e)
	}
}

// EmitWait implements [registry.WaitSink].
func (g *EventRelay) EmitWait(e *registry.Event) {
	if sinks := g.sink.Load(); sinks != nil {
		sinks.EmitWait(e)
	}
}
