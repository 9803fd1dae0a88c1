package cluster

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// crashedPeer simulates a cluster of three members: this one, which is the leader; one that has
// crashed; and one to which some clients of the crashed one have connected.
type crashedPeer struct {
	hungPeer
	other *LeaderTasks
}

func (p crashedPeer) Members() []Member {
	members := p.hungPeer.Members()
	members[1].Run.Member = "crashed"
	return members
}

func (p crashedPeer) Call(ctx context.Context, id, path string, body []byte) ([]byte, error) {
	if id != "other" || path != CallAway {
		return nil, context.DeadlineExceeded
	}
	return p.other.AnswerAway(ctx, body)
}

// awayExcept returns what [LeaderTasks.SetAway] needs for a member with one client.
func awayExcept(client registry.ClientID) func([]registry.ClientID) []registry.ClientID {
	return func(ids []registry.ClientID) []registry.ClientID {
		return slices.DeleteFunc(slices.Clone(ids), func(id registry.ClientID) bool { return id == client })
	}
}

// TestConnectedClientsStayHealthy: a member crashes, and two of its three clients connect to
// others at once, but do not register their instances there. These must stay healthy until they
// are removed with the third.
func TestConnectedClientsStayHealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := bubbleClock{time.Now()}
		store := registry.NewStore(registry.DefaultConfig(), noSink{})
		key := registry.ServiceKey{Namespace: "public", Group: "DEFAULT_GROUP", Name: "orders"}
		for i, client := range []registry.ClientID{"gone", "here", "there"} {
			_, err := store.Apply(&registry.Register{
				Meta: registry.Meta{At: clock.Now()}, Service: key,
				Owner:    registry.Owner{Kind: registry.OwnerConnection, Client: client, Run: registry.MemberRun{Member: "crashed", Epoch: 1}},
				Instance: registry.Instance{IP: "10.0.0.7", Port: int32(i), Cluster: "DEFAULT", Weight: 1, Healthy: true, Enabled: true, Ephemeral: true},
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		log := slog.New(slog.DiscardHandler)
		other := New(store, clock, nil, 0, log)
		other.SetAway(awayExcept("there"))
		k := New(store, clock, crashedPeer{hungPeer{store, time.Now()}, other}, 45*time.Second, log)
		k.SetAway(awayExcept("here"))

		healthy := func() (ports []int32) {
			if view := store.View(key); view != nil {
				for _, i := range view.Instances {
					if i.Healthy {
						ports = append(ports, i.Port)
					}
				}
			}
			return ports
		}
		for second := range 50 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_ = k.Expire(ctx) // retried, like in health.Expirer
			cancel()
			var want []int32
			switch {
			case second < 15:
				want = []int32{0, 1, 2}
			case second < 45:
				want = []int32{1, 2}
			}
			changing := second >= 15 && second <= 17 || second >= 45 && second <= 47
			if got := healthy(); !changing && !slices.Equal(got, want) {
				t.Errorf("after %d s, the healthy instances are %v, want %v", second, got, want)
			}
			time.Sleep(time.Until(clock.start.Add(time.Duration(second+1) * time.Second)))
		}
	})
}

func TestAnswerAwayRefuses(t *testing.T) {
	k := New(nil, nil, nil, 0, slog.New(slog.DiscardHandler))
	if answer, err := k.AnswerAway(t.Context(), []byte("{")); err == nil {
		t.Errorf("got %s, want an error", answer)
	}
	answer, err := k.AnswerAway(t.Context(), []byte(`["b","a"]`))
	var away []registry.ClientID
	if err == nil {
		err = json.Unmarshal(answer, &away)
	}
	if err != nil || len(away) != 2 {
		t.Errorf("without a function for it, %v are away, %v; want all", away, err)
	}
}
