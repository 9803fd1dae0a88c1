package naming

import (
	"encoding/json"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// FuzzQuestions sends any question about subscribers to a member, and gives it any answer.
func FuzzQuestions(f *testing.F) {
	orders := registry.ServiceKey{Namespace: "public", Group: "DEFAULT_GROUP", Name: "orders"}
	memberstest.Seed(f, SubscriberQuery{Service: orders}, SubscriberQuery{Similar: true}, []drainedService{{Key: orders, Revision: 1, IsDubbo: true}, {}},
		[]remoteSubscriber{{}}, Callers{Subscribers: -1, Pending: 1}, heartbeatQuestion{Leases: []registry.Lease{{Service: orders}}, Within: -1})
	f.Fuzz(func(t *testing.T, message []byte) {
		var all memberstest.Cluster
		core := subscriberCore(all.Add("a", "a:8848"))
		subscribe(t, core, "orders", "c1", "10.0.0.1:1", "a", "")
		other := all.Add("b", "b:8848")
		other.Tell(t, callSubscribers, message)
		other.Tell(t, callAcknowledgements, message)
		other.Tell(t, callHeartbeats, message)
		other.Tell(t, callKeepAlives, message)
		other.Tell(t, callRestarts, message)
		core.restartsWithin(t.Context(), restartScope{IP: "10.0.0.1"})
		core.recentKeepAlives(t.Context(), keepAliveQuestion{IDs: []string{firstRestart}})
		core.recentHeartbeats(t.Context(), heartbeatQuestion{Leases: []registry.Lease{{Service: orders}}})
		if list := core.Subscribers(t.Context(), SubscriberQuery{Service: orders}, true); len(list) == 0 {
			t.Error("the member has lost its own subscriber")
		}
		callers := core.countCallers(t.Context(), []drainedService{{Key: orders}})
		if isInvalid := json.Unmarshal(message, new(Callers)) != nil; isInvalid != (len(callers.Unanswered) == 1) {
			t.Errorf("the callers are %+v", callers)
		}
	})
}
