package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// FuzzCalls sends a body to every call that decodes one. A member answers or refuses it, and still
// takes changes afterwards.
func FuzzCalls(f *testing.F) {
	lease := registry.Lease{Service: ordersKey(), Instance: registry.InstanceKey{IP: "10.0.0.7", Port: 80, Cluster: "DEFAULT"}}
	for _, message := range []any{
		question{Leases: []askedLease{{Lease: lease, Overdue: 500}}, Details: true, Libraries: true},
		question{To: "a", Leases: []askedLease{{Lease: lease}}},
		[]string{"client", "b:8848"},
		[]udpSubscriber{{Service: ordersKey(), Address: netip.MustParseAddrPort("10.0.0.8:5000"), Agent: "Nacos-Java-Client:v1.4.1"}},
	} {
		body, err := json.Marshal(message)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		withCluster(t, func(t *testing.T, c *testCluster) {
			n := c.first
			n.publishAs("client")
			n.connect(2)
			// The handlers are called directly, because the server for calls would recover from a panic.
			for path, handle := range map[string]func(context.Context, []byte) ([]byte, error){
				callHeard: n.Tasks.answerHeard, callAway: n.Tasks.answerAway, callShed: n.answerShed,
				callHasClient: n.answerHasClient, callSubscribe: n.takeOverSubscribers,
			} {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				answer, err := handle(ctx, body)
				late := ctx.Err()
				cancel()
				if late != nil || err == nil && len(answer) > 0 && !json.Valid(answer) {
					t.Errorf("%s: got %q, %v", path, answer, errors.Join(err, late))
				}
				if len(answer) > peer.MaxBody {
					t.Errorf("%s: the answer has %d bytes", path, len(answer))
				}
			}
			n.publishAs("later")
		})
	})
}
