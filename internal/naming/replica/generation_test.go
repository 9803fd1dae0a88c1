package replica

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A restart at a member without a leader ends the same part of an override as one through the log.
func TestRestartKeepsValuesWithGeneration2(t *testing.T) {
	for _, overGRPC := range []bool{false, true} {
		for _, where := range []string{"linked", "cut off", "cut off, and moves"} {
			t.Run(fmt.Sprintf("gRPC=%v/%s", overGRPC, where), func(t *testing.T) {
				withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
					other.decide(&registry.SetGeneration{StoredGeneration: registry.StoredGeneration{Value: registry.Generation2}})
					client := &testClient{overGRPC: overGRPC, k: k}
					client.start(t, m)
					set := registry.Override{Weight: new(0.0), Enabled: new(true), Drain: &registry.Drain{}}
					other.decide(&registry.ChangeOverride{Meta: other.meta(testCause), Service: orders, Entries: []registry.OverrideChange{{Target: k, Set: set}}})
					m.cluster.settle()

					m.linked = where == "linked"
					client.stop(t, m)
					if where == "cut off, and moves" {
						m = other
					}
					client.start(t, m)

					m.cluster.expectEnabled(k, true)
					for _, member := range m.cluster.members {
						if got, _ := member.store.Override(orders, k); !reflect.DeepEqual(got, registry.Override{Weight: new(0.0)}) {
							t.Errorf("%s has the override %+v, want only the weight 0", member.run.Member, got)
						}
					}
				})
			})
		}
	}
}
