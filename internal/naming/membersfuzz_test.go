package naming

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// FuzzQuestions sends any question about subscribers to a member, and gives it any answer.
func FuzzQuestions(f *testing.F) {
	orders := registry.ServiceKey{Namespace: "public", Group: "DEFAULT_GROUP", Name: "orders"}
	memberstest.Seed(f, SubscriberQuery{Service: orders}, SubscriberQuery{Similar: true}, []remoteSubscriber{{}})
	f.Fuzz(func(t *testing.T, message []byte) {
		var all memberstest.Cluster
		core := subscriberCore(all.Add("a", "a:8848"))
		subscribe(t, core, "orders", "c1", "10.0.0.1:1", "a", "")
		other := all.Add("b", "b:8848")
		other.Tell(t, callSubscribers, message)
		if list := core.Subscribers(t.Context(), SubscriberQuery{Service: orders}, true); len(list) == 0 {
			t.Error("the member has lost its own subscriber")
		}
	})
}
