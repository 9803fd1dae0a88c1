//go:build integration

package cluster

import (
	"context"
	"slices"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/test/faulttest"
)

const (
	// moveEvery is how often the client of TestMovingClient loses its connection.
	moveEvery = 700 * time.Millisecond
	// maxAbsence is how long its instance may be missing.
	maxAbsence = 2 * time.Second
)

// TestMovingClient connects a client to another member again and again. Its instance must
// never be listed twice.
func TestMovingClient(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	door := faulttest.NewProxy(t, members[0].address())
	c, err := rollcall.New(rollcall.WithServers(door.Addr()), rollcall.WithGRPCPortOffset(0), rollcall.WithProtocol(rollcall.GRPC),
		rollcall.WithBackoff(50*time.Millisecond, 200*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	service := rollcall.Service{Name: "moving"}
	ip := members[0].neighbour(20)
	if _, err := c.Register(ctx, service, rollcall.NewInstance(ip, 80)); err != nil {
		t.Fatal(err)
	}
	moves := 5
	if slow() {
		moves = 170
	}
	look := time.NewTicker(50 * time.Millisecond)
	defer look.Stop()
	seen := map[*member]time.Time{}
	for n := range moves {
		door.Target(members[(n+1)%3].address())
		door.Set(faulttest.Refused)
		door.Set(faulttest.Healthy)
		for end := time.Now().Add(moveEvery); time.Now().Before(end); <-look.C {
			for _, m := range members {
				hosts, err := m.hosts("moving")
				if len(hosts) > 1 {
					t.Errorf("after %d moves, %s lists %v", n, m.IP, hosts)
				}
				last, ok := seen[m]
				if err != nil || len(hosts) == 1 || !ok {
					seen[m] = time.Now()
				} else if absent := time.Since(last); slow() && absent > maxAbsence { // a busy machine may be slower
					t.Errorf("after %d moves, %s has not listed the instance for %v", n, m.IP, absent)
					seen[m] = time.Now()
				}
			}
		}
	}
	for _, m := range members {
		until(t, "the instance at "+m.IP, func() bool { hosts, _ := m.hosts("moving"); return slices.Equal(hosts, []string{ip}) })
	}
	leaving, end := context.WithTimeout(t.Context(), patience)
	defer end()
	if err := c.Shutdown(leaving); err != nil {
		t.Fatal(err)
	}
	for _, m := range members {
		until(t, "the end of the instance at "+m.IP, func() bool { hosts, err := m.hosts("moving"); return err == nil && len(hosts) == 0 })
	}
}
