package replica

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A member has a provisional registration, and the log gets a conflicting write that is dated 2 s earlier. The log clock
// was 8 s behind until some time, so that write is the later request if it was proposed until then.
func TestOnlyWritesFromALagAreCorrected(t *testing.T) {
	const provisional, conflicting = 1, 2
	for name, tt := range map[string]struct {
		lagEnd int64 // in milliseconds after that write's date
		winner int
	}{
		"proposed during the lag": {lagEnd: 5000, winner: conflicting},
		"proposed after the lag":  {lagEnd: 1000, winner: provisional},
	} {
		t.Run(name, func(t *testing.T) {
			withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
				lagEnd := m.LogTime() + tt.lagEnd
				m.replica.correctLag = func(millis int64) int64 {
					if millis <= lagEnd {
						return millis + 8000
					}
					return millis
				}
				m.linked = false
				other.linked = false
				other.registerHTTP(registration(k, generation(conflicting)))
				time.Sleep(2 * time.Second)
				m.registerHTTP(registration(k, generation(provisional)))
				time.Sleep(2 * time.Second)
				other.link(true)
				m.link(true)
				m.cluster.settle()
				m.cluster.expect(k, tt.winner)
			})
		})
	}
}
