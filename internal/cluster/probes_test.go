package cluster

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// TestProbeAssignment checks that each instance has one prober, that the shares are about equal,
// and that only the share of a lost member moves.
func TestProbeAssignment(t *testing.T) {
	const instances = 3000
	ids := []string{"a", "b", "c"}
	owners := func(members ...string) []string {
		list := make([]string, instances)
		for _, id := range ids {
			s := ProbeAssignment{self: id}
			s.update(members)
			for n := range list {
				if s.IsOwn(registry.ServiceKey{Name: fmt.Sprint(n / 10)}, registry.InstanceKey{IP: fmt.Sprint("10.0.0.", n%10), Port: 80}) {
					list[n] += id
				}
			}
		}
		return list
	}
	all := owners("a", "b", "c")
	rest := owners("a", "c")
	count := map[string]int{}
	for n, owner := range all {
		count[owner]++
		if len(rest[n]) != 1 || rest[n] == "b" || owner != "b" && rest[n] != owner {
			t.Fatalf("instance %d moves from %q to %q without member b", n, owner, rest[n])
		}
	}
	for _, id := range ids {
		if count[id] < instances/4 || count[id] > instances/2 {
			t.Errorf("shares of %d instances: %v", instances, count)
		}
	}
	alone := ProbeAssignment{self: "a"}
	if !alone.IsOwn(registry.ServiceKey{}, registry.InstanceKey{}) {
		t.Error("a member that does not know the others yet probes nothing")
	}
	if !alone.update(ids) || alone.update(slices.Clone(ids)) {
		t.Error("update does not tell whether the members have changed")
	}
}
