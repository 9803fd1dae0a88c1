//go:build integration

package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// TestBurst registers many services through one member as fast as it can. All members must
// have each service whose registration was acknowledged.
func TestBurst(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	services := 1000
	if slow() {
		services = 20_000
	}
	grpc := connect(t, rollcall.GRPC, members[0])
	// Nobody sends heartbeats for the instances registered over HTTP.
	const lasting = "&metadata=preserved.heart.beat.timeout%3D600000,preserved.ip.delete.timeout%3D600000"
	var stored atomic.Int64
	for name, register := range map[string]func(n int) bool{
		"http": func(n int) bool {
			status, _ := members[0].call(http.MethodPost, fmt.Sprintf("/nacos/v1/ns/instance?serviceName=http-%d&ip=%s&port=80", n, members[0].neighbour(20))+lasting)
			return status == http.StatusOK
		},
		"grpc": func(n int) bool {
			_, err := grpc.Register(t.Context(), rollcall.Service{Name: fmt.Sprint("grpc-", n)}, rollcall.NewInstance(members[0].neighbour(21), 80))
			return err == nil
		},
	} {
		begun := time.Now()
		var next, refused atomic.Int64
		var workers sync.WaitGroup
		for range 64 {
			workers.Go(func() {
				for n := next.Add(1); n <= int64(services); n = next.Add(1) {
					if register(int(n)) {
						stored.Add(1)
					} else {
						refused.Add(1)
					}
				}
			})
		}
		workers.Wait()
		t.Logf("%s: %d services in %v, %d refused", name, services, time.Since(begun).Round(time.Millisecond), refused.Load())
	}
	for _, m := range members {
		until(t, fmt.Sprint(stored.Load(), " services at ", m.IP), func() bool {
			_, text := m.call(http.MethodGet, "/nacos/v1/ns/service/list?pageNo=1&pageSize=1")
			var body struct{ Count int }
			err := json.Unmarshal(text, &body)
			return err == nil && body.Count == int(stored.Load())
		})
	}
}
