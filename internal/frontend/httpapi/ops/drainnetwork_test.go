package ops_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestReaderOfOneServiceSeesItsNetwork(t *testing.T) {
	t.Parallel()
	r := newGuardedRig(t)
	const network = "?address=127.0.0.0/24&namespace=prod&"
	r.must("POST", "/rollcall/v1/address/maintain"+network+"confirm=true&reason=VPN&"+r.admin)
	const service = "namespace=prod&group=FINANCE&service=payment-eu&"
	for _, path := range []string{"instances?", "explain?", "explain?ip=127.0.0.9&port=80&", "maintenance?"} {
		got := r.must("GET", "/rollcall/v1/"+path+service+r.billing)
		if !strings.Contains(got, `"ip":"127.0.0.0/24","network":true`) || !strings.Contains(got, `"reason":"VPN"`) {
			t.Errorf("%s lacks the network or its reason: %s", path, got)
		}
	}
	for call, want := range map[string]string{
		"maintain" + network + "dryRun=true&" + r.billing: "403",
		"undrain" + network + r.billing:                   "403",
		"drain" + network + r.admin:                       "rollcall drain --keep 127.0.0.0/24",
		"maintain?address=127.0.0.1/24&" + r.admin:        "write 127.0.0.0/24",
	} {
		if got := r.refusal("POST", "/rollcall/v1/address/"+call, http.NoBody); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", call, got, want)
		}
	}
}

// BenchmarkNetworkReachesCallers times a mark over 10,000 of 50,000 instances on three members, from the request until
// a gRPC caller at each member has the new list of every service. All of them run in this process.
func BenchmarkNetworkReachesCallers(b *testing.B) {
	const services, each, covered = 1000, 50, 10
	members := servertest.NewCluster(b, 3)
	var watches []*rollcall.Watch
	var registering errgroup.Group
	for host := range each {
		provider := newSDK(b, members[host%len(members)])
		registering.Go(func() (err error) {
			for n := 0; n < services && err == nil; n++ {
				ip := fmt.Sprintf("127.%d.%d.%d", 8+host/covered, host%covered*4+n/250, n%250)
				_, err = provider.Register(b.Context(), rollcall.Service{Name: fmt.Sprint("service-", n)}, rollcall.NewInstance(ip, 8080))
			}
			return err
		})
	}
	if err := registering.Wait(); err != nil {
		b.Fatal(err)
	}
	for _, member := range members {
		caller := newSDK(b, member)
		for n := range services {
			w, err := caller.Watch(b.Context(), rollcall.Service{Name: fmt.Sprint("service-", n)})
			if err != nil {
				b.Fatal(err)
			}
			watches = append(watches, w)
		}
	}
	change := func(action string, listed int) {
		answer, err := http.Post(members[1].URL()+"/rollcall/v1/address/"+action+"?address=127.8.0.0/16", "", http.NoBody)
		if err != nil || answer.StatusCode != http.StatusOK {
			b.Fatalf("%s: %v, %v", action, answer, err)
		}
		defer answer.Body.Close()
		for _, w := range watches {
			waittest.Until(b, "the caller has the new list", func() bool { return w.Snapshot().Len() == listed })
		}
	}
	change("maintain", each-covered)
	for b.Loop() {
		b.StopTimer()
		change("undrain", each)
		time.Sleep(2 * time.Second) // lets the pushes and the history of that change finish
		b.StartTimer()
		change("maintain", each-covered)
	}
}

func newSDK(b *testing.B, server *servertest.Server) *rollcall.Client {
	c, err := rollcall.New(rollcall.WithServers(server.Addr()), rollcall.WithTimeout(waittest.Patience))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = c.Close() })
	return c
}
