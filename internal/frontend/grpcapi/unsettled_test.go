package grpcapi

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/naming/replica"
)

// TestMayReconnect checks whose instances outlast their connection after the loss of a member.
func TestMayReconnect(t *testing.T) {
	const java = "Nacos-Java-Client:v2.5.1"
	for _, tt := range []struct {
		name, version   string
		lost, connected time.Duration // how long ago
		want            bool
	}{
		{"new Java connection", java, 10 * time.Second, time.Second, true},
		{"old Java connection", java, 10 * time.Second, 2 * time.Minute, false},
		{"old loss", java, 2 * time.Minute, time.Second, false},
		{"Go", "Nacos-Go-Client:v2.3.0", 10 * time.Second, time.Second, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			clock := bubbleClock{time.Now()}
			log := slog.New(slog.DiscardHandler)
			store := registry.NewStore(registry.DefaultConfig(), &history{})
			replica := replica.New(replica.NewState(store, clock), nil, nil)
			lost, err := registry.EncodeCommand(&registry.MemberLost{
				Meta: registry.Meta{At: clock.Now()}, Run: registry.MemberRun{Member: "other", Epoch: 1}, State: registry.RunDetached,
			})
			if err != nil {
				t.Fatal(err)
			}
			replica.Apply(lost, 1, 1)
			time.Sleep(tt.lost)
			c := &client{api: &API{core: naming.NewClustered(naming.DefaultConfig(), store, nil, clock, naming.NoHooks{}, naming.MemberDeps{Replica: replica, Others: new(memberstest.Cluster).Add("a", "a:8848")}, log)}}
			c.identity.Store(&identity{version: tt.version})
			if got := c.mayReconnect(tt.connected); got != tt.want {
				t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
			}
		})
	}
}

func (bubbleClock) Paused() bool { return false }

func (c bubbleClock) Age(lease time.Duration) time.Duration { return c.Now().Lease - lease }
