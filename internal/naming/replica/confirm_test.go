package replica

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// TestAnswerToProbeReleasesRegistration checks that a provisional registration waits for its client's
// answer, and not for the next periodic round as well.
func TestAnswerToProbeReleasesRegistration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 2)
		m := c.members[0]
		k := key("10.0.0.1", 1, "DEFAULT")
		m.linked = false
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		time.Sleep(confirmedFor)
		m.linked = true

		answers := make(chan func(), 1)
		probe := func(_ registry.ClientID, answered func()) { answers <- answered }
		var running sync.WaitGroup
		running.Go(func() { _ = m.replica.Run(t.Context(), probe) })
		t.Cleanup(running.Wait)

		answer := <-answers
		synctest.Wait()
		if pending := m.replica.Pending(); pending != 1 {
			t.Fatalf("%d changes are pending before the answer, want 1", pending)
		}
		answer()
		synctest.Wait()
		if pending := m.replica.Pending(); pending != 0 {
			t.Fatalf("%d changes are pending after the answer, want none", pending)
		}
		c.members[1].catchUp()
		c.expect(k, 1)
	})
}
