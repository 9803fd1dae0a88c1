package registry

import "testing"

func TestLogRefusesDrainsThatLeaveOnlyAnAwaitedInstance(t *testing.T) {
	log := NewCommitted()
	apply := func(cmd Command) Result {
		t.Helper()
		result, err := log.Apply(cmd, 1)
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
	service := ServiceKey{Namespace: DefaultNamespace, Group: DefaultGroup, Name: "orders"}
	var keys []InstanceKey
	for _, ip := range []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"} {
		i := Instance{IP: ip, Port: 80, Cluster: DefaultCluster, Weight: 1, Healthy: true, Enabled: true}
		apply(&Register{Service: service, Instance: i, Owner: Owner{Kind: OwnerConnection, Client: ClientID(ip), Run: MemberRun{Member: "a"}}})
		keys = append(keys, i.Key())
	}
	apply(&DetachClient{Client: "10.0.0.3", Why: WaitProxy})

	var drains []*TakeOut // two members propose them at the same time
	for _, key := range keys[:2] {
		change := InstanceChange{Service: service, OverrideChange: OverrideChange{Target: key, Set: Override{Drain: &Drain{Since: 1}}}, Requires: RequireAny}
		drain := NewTakeOut(&ChangeInstances{Changes: []InstanceChange{change}, SkipMissing: true}, []ServiceKey{service})
		log.store.DiscountAwaited(drain)
		drains = append(drains, drain)
	}
	if apply(drains[0]).Outdated || !apply(drains[1]).Outdated {
		t.Error("want the first drain accepted, and the second refused")
	}
	if log.HasOverride(InstanceRef{service, keys[2]}) || len(drains[0].Changes) != 1 {
		t.Errorf("the awaited instance was changed: %+v", drains[0].Changes)
	}
}
