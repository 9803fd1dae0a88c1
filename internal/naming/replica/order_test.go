package replica

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// TestChangeReplacesProvisionalOne checks that a provisional change that is proposed late does not
// undo a later change of the same registration.
func TestChangeReplacesProvisionalOne(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		m := c.members[0]
		k := key("10.0.0.1", 1, "DEFAULT")
		m.linked = false
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		m.linked = true
		slot := naming.Slot{Service: orders, Client: "client", Instances: []registry.Instance{registration(k, generation(2)).Instance}}
		if _, err := m.Publish(t.Context(), testCause, slot); err != nil {
			t.Fatal(err)
		}
		c.settle()
		c.expect(k, 2)
	})
}

// TestClosedConnectionIsProposedAtOnce checks that other members do not have to wait for the
// periodic search for forgotten connections.
func TestClosedConnectionIsProposedAtOnce(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		m := c.members[0]
		k := key("10.0.0.1", 1, "DEFAULT")
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		m.Close(testCause, "client")
		next := m.replica.nextProposal()
		m.replica.finishProposal(next, m.ProposeAll(t.Context(), next.commands))
		c.members[1].catchUp()
		c.expect(k, 0)
	})
}
