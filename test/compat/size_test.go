//go:build unix

package compat

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	// largeSize is the number of instances of a list whose compressed UDP packet is larger than the
	// 4,024 bytes that the Go SDK accepts.
	largeSize = 300
	// largeContent is the least size of a large configuration, in bytes.
	largeContent = 200 << 10
)

// registerLarge registers largeSize instances, and returns them.
func (s *server) registerLarge(p place) []Instance {
	s.t.Helper()
	all := make([]Instance, largeSize)
	for i := range all {
		all[i] = seededInstance(i)
		s.register(p, all[i])
	}
	return all
}

// seededInstance returns the instance number i of a large list. Its metadata compresses badly.
func seededInstance(i int) Instance {
	inst := withoutHeartbeats(9001 + i)
	inst.Metadata["seed"] = strconv.FormatUint(uint64(i+1)*0x9E3779B97F4A7C15, 36)
	return inst
}

// largeYAML returns a configuration of largeContent bytes, in which a tenth of the characters are Chinese.
func largeYAML(version int) string {
	var b strings.Builder
	for n := 0; b.Len() < largeContent; n++ {
		fmt.Fprintf(&b, "route-%04d:\n  title: 查询订单及其退款记录\n  uri: lb://order-service/api/orders/%04d?page=1&size=20\n  version: %d\n", n, n, version)
	}
	return b.String()
}

// checkContent compares two large contents, and shows only where they begin to differ.
func checkContent(t *testing.T, what, got, want string) {
	t.Helper()
	if got == want {
		return
	}
	same := 0
	for same < min(len(got), len(want)) && got[same] == want[same] {
		same++
	}
	t.Fatalf("%s: got %d bytes, want %d; from byte %d, got %.40q, want %.40q", what, len(got), len(want), same, got[same:], want[same:])
}

// large looks up and follows a service whose list does not fit into a small UDP packet. SDKs that cannot
// receive it must get the list by polling.
func large(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("large")
	all := s.registerLarge(p)
	c := b.client(t, s, p.namespace)
	check := func(hosts []Instance) {
		t.Helper()
		for _, want := range all {
			checkShown(t, hosts, want)
		}
	}
	check(c.lookup(p.service, p.group, requestWait, "all instances", only(addrs(all)...)))
	c.do("subscribe", Instance{Service: p.service, Group: p.group})
	c.lookup(p.service, p.group, requestWait, "all instances after the subscription", only(addrs(all)...))
	follow := func(what string, act func(place, Instance), inst Instance) {
		t.Helper()
		start := time.Now()
		act(p, inst)
		// Each change comes just after a poll, so an SDK that polls needs its whole interval.
		got := c.awaitChange(p.service, start, pollWait+pollWithin, what, only(addrs(all)...))
		check(got.hosts)
		t.Logf("received the list of %d instances after %s", len(all), got.at.Sub(start).Round(time.Millisecond))
	}
	added, removed := seededInstance(largeSize), all[0]
	all = append(all, added)
	follow("one instance more", s.register, added)
	all = all[1:]
	follow("one instance less", s.deregister, removed)
}

// largeConfig publishes, reads and follows a large configuration, as a user if the SDK can log in.
// Python 1.0 publishes it in the query, and Java 1.3 would return a compressed answer as the content.
func largeConfig(t *testing.T, b *bench) {
	const dataID = "routes.yaml"
	p := b.driver.place("")
	s, c := b.serveClient(t, p)
	first, second := largeYAML(1), largeYAML(2)
	c.config("publish", dataID, first)
	stored := s.call(http.MethodGet, "/nacos/v1/cs/configs", url.Values{"tenant": {p.namespace}, "group": {configGroup}, "dataId": {dataID}})
	checkContent(t, "the server's content", stored, first)
	checkContent(t, "the SDK's read", c.config("get", dataID, ""), first)

	c.config("listen", dataID, "")
	s.publisher(p.namespace).publish(dataID, second)
	c.awaitContent(dataID, second, listenWait+requestWait)
	checkContent(t, "the SDK's read after the change", c.config("get", dataID, ""), second)
}
