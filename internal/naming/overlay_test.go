package naming

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A restarted server has the override of an absent instance, but not its empty service.
func TestOnlineReachesAnOverrideWithoutService(t *testing.T) {
	r := newRig(t)
	k := key("10.0.0.1", 80, "DEFAULT")
	online := func() error {
		return r.Overlay(t.Context(), testCause, registration(k).Modern(), Change{Enabled: new(true)})
	}
	r.refused("without an override", online(), command.ServiceNotFound)

	offline := registry.TargetOverride{Target: k, Override: registry.Override{Enabled: new(false)}}
	r.must(r.propose(t.Context(), &registry.SetOverride{Meta: r.meta(testCause), Service: orders, Entries: []registry.TargetOverride{offline}}))
	r.must(online())
	r.register(registration(k, described(`{"v":"2"}`)).Modern())
	r.shows("the new process", k, 1, true, `{"v":"2"}`)
}
