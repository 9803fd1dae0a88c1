package cluster

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// crashedPeer simulates a cluster of three members: this one, which is the leader; one that has
// crashed; and one to which some clients of the crashed one have connected.
type crashedPeer struct {
	store   *registry.Store
	crashed time.Time
	other   *LeaderTasks
}

func (p crashedPeer) LeaderTerm() uint64 { return 1 }

func (p crashedPeer) Members() []Member {
	return []Member{
		{Run: registry.MemberRun{Member: "leader", Epoch: 1}, Self: true, Seen: time.Now()},
		{Run: registry.MemberRun{Member: "crashed", Epoch: 1}, Seen: p.crashed},
		{Run: registry.MemberRun{Member: "other", Epoch: 1}, Seen: time.Now()},
	}
}

func (p crashedPeer) Propose(_ context.Context, _ uint64, commands []registry.Command) error {
	for _, c := range commands {
		if _, err := p.store.Apply(c); err != nil {
			return err
		}
	}
	return nil
}

func (p crashedPeer) Call(ctx context.Context, id, path string, body []byte) ([]byte, error) {
	if id != "other" || path != callAway {
		return nil, syscall.ECONNREFUSED
	}
	return p.other.answerAway(ctx, body)
}

// awayExcept returns what [New] needs for a member with one client.
func awayExcept(client registry.ClientID) func([]registry.ClientID) []registry.ClientID {
	return func(ids []registry.ClientID) []registry.ClientID {
		return slices.DeleteFunc(slices.Clone(ids), func(id registry.ClientID) bool { return id == client })
	}
}

// TestConnectedClientsStayHealthy: a member crashes, and two of its three clients connect to
// others at once, but do not register their instances there. These must stay healthy, and
// for at most twice as long as the third stays listed.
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
		other := NewLeaderTasks(store, clock, nil, nil, awayExcept("there"), log)
		k := NewLeaderTasks(store, clock, crashedPeer{store, time.Now(), other}, reconnect.NewWaits(45*time.Second), awayExcept("here"), log)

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
		for second := range 95 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_ = k.Expire(ctx) // retried, like in health.Expirer
			cancel()
			var want []int32
			switch {
			case second < 15:
				want = []int32{0, 1, 2}
			case second < 90:
				want = []int32{1, 2}
			}
			changing := second >= 15 && second <= 17 || second >= 90 && second <= 92
			if got := healthy(); !changing && !slices.Equal(got, want) {
				t.Errorf("after %d s, the healthy instances are %v, want %v", second, got, want)
			}
			if second == 48 && len(store.View(key).Instances) != 2 {
				t.Errorf("after %d s, the instance of the client that has gone is still listed", second)
			}
			time.Sleep(time.Until(clock.start.Add(time.Duration(second+1) * time.Second)))
		}
	})
}

func TestAnswerAwayRefuses(t *testing.T) {
	k := NewLeaderTasks(nil, nil, nil, nil, awayExcept("c"), slog.New(slog.DiscardHandler))
	if answer, err := k.answerAway(t.Context(), []byte("{")); err == nil {
		t.Errorf("got %s, want an error", answer)
	}
	answer, err := k.answerAway(t.Context(), []byte(`["b","a"]`))
	var away []registry.ClientID
	if err == nil {
		err = json.Unmarshal(answer, &away)
	}
	if err != nil || len(away) != 2 {
		t.Errorf("%v are away, %v; want all", away, err)
	}
}
