package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// FuzzHeard checks that the answer to a question has one age for each lease. It needs no log, so it
// tries far more inputs than FuzzCalls.
func FuzzHeard(f *testing.F) {
	lease := registry.Lease{Service: ordersKey(), Instance: registry.InstanceKey{IP: "10.0.0.7", Port: 80, Cluster: "DEFAULT"}}
	for _, libraries := range []bool{false, true} {
		body, err := json.Marshal(question{Leases: []askedLease{{Lease: lease, Overdue: 500}, {}}, Libraries: libraries})
		if err != nil {
			f.Fatal(err)
		}
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		var q question
		invalid := json.Unmarshal(body, &q)
		if q.To != "" {
			return // it would be forwarded; see FuzzCalls
		}
		synctest.Test(t, func(t *testing.T) {
			c := newTrio(t)
			c.register(registry.Owner{})
			c.members[1].beat(goAgent)
			if _, err := c.members[1].tasks.answerHeard(t.Context(), body); (err == nil) != (invalid == nil) {
				t.Fatalf("got %v for a body whose decoding gives %v", err, invalid)
			}
			a, err := c.members[0].tasks.call(t.Context(), "m1", q)
			if err != nil || len(a.Ages) != len(q.Leases) || len(a.FailFast) > len(q.Leases) {
				t.Fatalf("got %+v, %v for %d leases", a, err, len(q.Leases))
			}
		})
	})
}

// FuzzCalls sends a body to every call that decodes one. A member answers or refuses it, and still
// takes changes afterwards.
func FuzzCalls(f *testing.F) {
	lease := registry.Lease{Service: ordersKey(), Instance: registry.InstanceKey{IP: "10.0.0.7", Port: 80, Cluster: "DEFAULT"}}
	for _, message := range []any{
		question{Leases: []askedLease{{Lease: lease, Overdue: 500}}, Libraries: true},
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

// FuzzLeaderAnswers lets a member give any answer about heartbeats and reconnected clients. The leader still
// expires an instance whose client is gone, unless the answer claims a heartbeat, a restart or a connection.
func FuzzLeaderAnswers(f *testing.F) {
	memberstest.Seed(f,
		heartbeats{Ages: []int64{-1}, Running: 1 << 40}, heartbeats{Ages: []int64{1 << 62, 0, 0}, Running: -1, FailFast: []int{-1, 0, 7}},
		[]string{"c", "unknown"},
	)
	f.Fuzz(func(t *testing.T, message []byte) {
		synctest.Test(t, func(t *testing.T) {
			c := newTrio(t)
			c.members[1].answer = append([]byte{}, message...)
			c.register(registry.Owner{})
			_, listed := c.run(3*time.Minute, nil)
			if json.Unmarshal(message, new(heartbeats)) != nil && listed > 2*time.Minute {
				t.Errorf("the instance is listed for %v", listed)
			}
			c.register(registry.Owner{Kind: registry.OwnerConnection, Client: "c", Run: c.members[2].memberRun()})
			c.members[2].state = killed
			c.run(2*time.Minute, nil)
			if !slices.Contains(c.declared, registry.RunLost) {
				t.Errorf("the killed member has got the states %v", c.declared)
			}
		})
	})
}

// FuzzStatus lets a member give any status, and publish any data about itself. The leader still describes
// all members.
func FuzzStatus(f *testing.F) {
	memberstest.Seed(f,
		status{Version: "9", Auth: true, Clients: -1, HasLeader: true, Applied: 1 << 63, Offset: -1 << 63, Damage: "text"},
		status{HostStats: HostStats{CPU: -1, DiskLow: true}, Symptom: consensus.Symptom{Kind: "new"}, Overloaded: true, Behind: true},
		memberInfo{Host: "]", Port: -1, Drained: true},
	)
	f.Fuzz(func(t *testing.T, message []byte) {
		var s status
		if json.Unmarshal(message, &s) != nil {
			return
		}
		withCluster(t, func(t *testing.T, c *testCluster) {
			c.first.log.SetInfo(message)
			time.Sleep(lasting)
			c.leader.monitor.record(c.first.id, s, 0, nil)
			known := c.leader.Known()
			if _, err := json.Marshal(known); err != nil || len(known.Members) != 3 {
				t.Errorf("the members are %+v, %v", known, err)
			}
			c.leader.Readiness()
			c.leader.Addresses()
			c.leader.Loads(t.Context())
		})
	})
}

// FuzzDrained reads any answer to a drain. The operator gets its numbers, or an error that names the member.
func FuzzDrained(f *testing.F) {
	memberstest.Seed(f, opsv1.MemberDrained{Clients: 4, Remaining: 1}, map[string]any{"clients": 4, "remaining": "all"})
	f.Fuzz(func(t *testing.T, message []byte) {
		drained, err := decodeDrained("b", message)
		if err != nil {
			if drained != (opsv1.MemberDrained{}) || !strings.Contains(err.Error(), "member b") {
				t.Errorf("got %+v, %v, want only an error that names the member", drained, err)
			}
			return
		}
		encoded, err := json.Marshal(drained)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := decodeDrained("b", encoded); err != nil || again != drained {
			t.Errorf("%+v is read back as %+v, %v", drained, again, err)
		}
	})
}
