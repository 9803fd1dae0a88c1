package naming

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestFullServerKeepsWhatItHas(t *testing.T) {
	r := newRig(t)
	var full error
	r.hooks = fullHooks{err: &full}
	known := key("10.0.0.1", 80, "DEFAULT")
	r.register(registration(known, described(`{"zone":"a"}`)))
	r.subscribe("10.0.0.1:5000", "")
	full = command.Refuse(command.Unavailable, "", "", "the memory is full")

	register := func(reg Registration) error { return r.Register(t.Context(), testCause, reg) }
	r.refused("a new instance", register(registration(key("10.0.0.2", 80, "DEFAULT"))), command.Unavailable)
	r.refused("longer metadata", register(registration(known, described(`{"zone":"longer"}`))), command.Unavailable)
	r.refused("a new subscription", r.admitSubscription(&registry.Subscriber{Service: orders}), command.Unavailable)
	other := registry.ServiceKey{Namespace: orders.Namespace, Group: orders.Group, Name: "other"}
	r.refused("a new service", r.CreateService(t.Context(), testCause, other, registry.ServiceInfo{}, nil), command.Unavailable)

	r.register(registration(known, described(`{"zone":"b"}`)))
	r.subscribe("10.0.0.1:5000", "")
	r.must(r.Deregister(t.Context(), testCause, orders, known, true))
}

// fullHooks refuses growth while *err is set.
type fullHooks struct {
	NoHooks
	err *error
}

func (h fullHooks) CheckGrowth() error { return *h.err }
