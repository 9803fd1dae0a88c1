package replica

import (
	"testing"
	"unsafe"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// TestOverlappingRequestsKeepNoRequestMemory reuses the memory of the first of two requests for one
// registration, as the gRPC server does.
func TestOverlappingRequestsKeepNoRequestMemory(t *testing.T) {
	requestFor := func(name string) []registrationChange {
		service := orders
		service.Name = name
		return []registrationChange{&registry.Deregister{Service: service, Instance: web, Owner: registry.Owner{Kind: registry.OwnerConnection, Client: "c1"}}}
	}
	r := &Replica{State: NewState(registry.NewStore(registry.DefaultConfig(), noEvents{}), nil)}
	memory := []byte(orders.Name)
	first := requestFor(unsafe.String(&memory[0], len(memory)))
	second := requestFor(orders.Name)
	r.beginRequest(first)
	r.beginRequest(second)
	r.endRequest(first)
	copy(memory, "another request")
	r.endRequest(second)
	if len(r.requesting) > 0 {
		t.Errorf("requests are still counted: %v", r.requesting)
	}
}
