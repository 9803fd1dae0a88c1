//go:build linux

package deployments

import (
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/waittest"
)

// TestLaptops runs the shop under load, while developers start and stop its applications in a network in maintenance.
// No call may reach a laptop or fail, also after a change of leader and a restart of all members.
func TestLaptops(t *testing.T) {
	if *binary == "" {
		t.Skip("make test-laptops runs this test")
	}
	const vpn = "10.0.0.128/25"
	s := newShop(t, *binary, *logs)
	s.rollcall(t, "drain", "--keep", vpn, "--reason", "office VPN")
	servers := slices.CompactFunc(s.programs, func(a, b *program) bool { return a.name == b.name }) // one of each is enough
	s.programs = servers
	s.settle(t)
	for n, ip := range []string{"10.0.0.131", "10.0.0.132", "10.0.0.133"} {
		s.add(t, *logs, servers[n].application, newMachine(t, ip))
	}
	stock, prices, orders := s.named("stock")[1], s.named("prices")[1], s.named("orders")[1]
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// The developer's order makes the laptop call stock and prices, through Spring Cloud and Dubbo.
	ownOrders := 0
	order := func(after string) {
		t.Helper()
		ownOrders++
		if _, body, err := get("http://" + orders.address() + "/orders/new"); body != pages()["/orders/new"] {
			t.Errorf("after %s, an order at the laptop gives %q, %v", after, body, err)
		}
	}
	began := time.Now()
	l := startLoad(t.Context(), s.gateway.address(), usualRate)
	defer l.end()
	must(s.start(t, stock, prices, orders))
	order("its start")

	leader := s.awaitLeader(t)
	s.members[leader].Stop(syscall.SIGKILL)
	must(prices.stop(syscall.SIGKILL))
	must(s.start(t, prices))
	waittest.Within(t, patience, "another member leads", func() bool { return s.awaitLeader(t) != leader })
	time.Sleep(cacheTime)
	order("a change of leader")

	must(stock.stop(syscall.SIGTERM))
	for n, member := range s.members {
		if n != leader {
			member.Stop(syscall.SIGKILL)
		}
	}
	for _, member := range s.members {
		member.Start()
	}
	for n := range s.members {
		s.awaitReady(t, n)
	}
	must(s.start(t, stock))
	time.Sleep(cacheTime)
	order("a restart of all members")

	l.end()
	reached := -ownOrders
	for _, p := range []*program{stock, prices, orders} {
		for _, n := range p.calls(period{began, time.Now()}) {
			reached += n
		}
	}
	t.Logf("RESULT: %d of %d requests failed; %d calls reached a laptop", len(l.failures), l.sent, reached)
	if reached != 0 || len(l.failures) > 0 {
		t.Errorf("want none of either; the first failed requests:\n%s", strings.Join(l.failures[:min(len(l.failures), 20)], "\n"))
	}

	// Only the maintenance has kept the calls away.
	s.rollcall(t, "undrain", vpn)
	s.settle(t)
}

// awaitLeader returns the index of the member that leads.
func (c *cluster) awaitLeader(t *testing.T) (leader int) {
	t.Helper()
	waittest.Within(t, patience, "a member leads", func() bool {
		members, _ := c.command("members").Output() // it may fail while a member is down
		leader = slices.IndexFunc(c.servers, func(server string) bool {
			return regexp.MustCompile(regexp.QuoteMeta(server) + `.* leader +up`).Match(members)
		})
		return leader >= 0
	})
	return leader
}
