package replica

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A member keeps a registration, and the log gets a rival that is dated 2 s earlier. The log's clock was 8 s behind until
// some time, so the rival is the later request if it was proposed until then.
func TestOnlyRivalsFromALagAreCorrected(t *testing.T) {
	const kept, rival = 1, 2
	for name, tt := range map[string]struct {
		lagEnd int64 // in milliseconds after the rival's date
		winner int
	}{
		"proposed during the lag": {lagEnd: 5000, winner: rival},
		"proposed after the lag":  {lagEnd: 1000, winner: kept},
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
				other.registerHTTP(registration(k, generation(rival)))
				time.Sleep(2 * time.Second)
				m.registerHTTP(registration(k, generation(kept)))
				time.Sleep(2 * time.Second)
				other.link(true)
				m.link(true)
				m.cluster.settle()
				m.cluster.expect(k, tt.winner)
			})
		})
	}
}
