package cluster

import (
	"context"
	"encoding/json"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// bubbleClock is a [Clock] that uses the virtual time of a synctest bubble.
type bubbleClock struct{ start time.Time }

func (c bubbleClock) Now() command.Instant {
	return command.Instant{Wall: time.Now().UnixMilli(), Lease: time.Since(c.start)}
}

type noSink struct{}

func (noSink) Emit(*registry.Event) {}

// hungPeer simulates a cluster of three members: this one, which is the leader; one
// whose process is stopped, so that connections open but nothing answers; and one that
// has received no heartbeats.
type hungPeer struct {
	store *registry.Store
	began time.Time
}

func (p hungPeer) IsLeader() bool { return true }

func (p hungPeer) Members() []Member {
	return []Member{
		{Run: registry.MemberRun{Member: "leader", Epoch: 1}, Self: true, Seen: time.Now()},
		{Run: registry.MemberRun{Member: "hung", Epoch: 1}, Seen: p.began},
		{Run: registry.MemberRun{Member: "other", Epoch: 1}, Seen: time.Now()},
	}
}

func (p hungPeer) Call(ctx context.Context, id, _ string, body []byte) ([]byte, error) {
	var q question
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	if id == "other" && q.To == "" {
		return []byte("[-1]"), nil
	}
	<-ctx.Done() // the other member forwards the question to the stopped one
	return nil, ctx.Err()
}

func (p hungPeer) Propose(ctx context.Context, commands []registry.Command) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(10 * time.Millisecond): // the time of a commit
	}
	for _, c := range commands {
		if _, err := p.store.Apply(c); err != nil {
			return err
		}
	}
	return nil
}

// TestExpiryWithHungMember checks that leases count from the last report of a member that does not
// answer, because it may have received heartbeats until then.
func TestExpiryWithHungMember(t *testing.T) {
	for _, hangsAfter := range []time.Duration{0, 14 * time.Second} {
		synctest.Test(t, func(t *testing.T) { expireWithHungMember(t, hangsAfter) })
	}
}

func expireWithHungMember(t *testing.T, hangsAfter time.Duration) {
	clock := bubbleClock{time.Now()}
	store := registry.NewStore(registry.DefaultConfig(), noSink{})
	key := registry.ServiceKey{Namespace: "public", Group: "DEFAULT_GROUP", Name: "orders"}
	_, err := store.Apply(&registry.Register{
		Meta: registry.Meta{At: clock.Now()}, Service: key, Owner: registry.Owner{Kind: registry.OwnerHTTP},
		Instance: registry.Instance{IP: "10.0.0.7", Port: 80, Cluster: "DEFAULT", Weight: 1, Healthy: true, Enabled: true},
	})
	if err != nil {
		t.Fatal(err)
	}
	hung := time.Now().Add(hangsAfter)
	k := New(store, clock, hungPeer{store, hung}, 45*time.Second, slog.New(slog.DiscardHandler))
	var healthy, listed time.Duration // until when, counted from the last report
	for time.Since(hung) < time.Minute {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		_ = k.Expire(ctx) // retried, like in health.Expirer
		cancel()
		if view := store.View(key); view != nil && len(view.Instances) == 1 {
			if listed = time.Since(hung); view.Instances[0].Healthy {
				healthy = listed
			}
		}
		time.Sleep(250 * time.Millisecond)
	}
	if (healthy-15*time.Second).Abs() > 2*time.Second || (listed-30*time.Second).Abs() > 2*time.Second {
		t.Errorf("member hangs after %v: instance is healthy for %v and listed for %v, want 15s and 30s", hangsAfter, healthy, listed)
	}
}
