package registry

import "testing"

func TestMemberLost(t *testing.T) {
	w := newWorld(t)
	lost := MemberRun{Member: "m", Epoch: 1}
	next := MemberRun{Member: "m", Epoch: 2}
	for _, c := range []struct {
		id   ClientID
		run  MemberRun
		port int32
	}{{"gone", lost, 1}, {"moved", lost, 2}, {"new", next, 3}} {
		w.register(Owner{Kind: OwnerConnection, Client: c.id, Run: c.run}, at("10.0.0.1", c.port))
	}
	w.rec.take()

	w.must(&MemberLost{Meta: w.meta(), Run: lost, State: RunAway})
	w.events()
	w.must(&MemberLost{Meta: w.meta(), Run: lost, State: RunSilent, Present: []ClientID{"moved"}})
	w.events("unhealthy orders 10.0.0.1:1/DEFAULT")
	w.must(&MemberLost{Meta: w.meta(), Run: lost, State: RunLost})
	w.events("removed orders 10.0.0.1:1/DEFAULT", "removed orders 10.0.0.1:2/DEFAULT")
}
