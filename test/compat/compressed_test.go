//go:build unix

package compat

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/faulttest"
)

// readsGzip reports whether an SDK announces gzip on its gRPC connections.
func (d *driver) readsGzip() bool {
	return d.grpc && (strings.HasPrefix(d.name, "java-") || strings.HasPrefix(d.name, "python-"))
}

// compressed subscribes to two services with long metadata and changes both at once, so that
// answers and batches of pushes carry large lists. Every SDK must show them unchanged, and only
// those that announce gzip may get them compressed.
func compressed(t *testing.T, b *bench) {
	const initial, changes = 30, 5
	s := serve(t, b.bin)
	relay := between(t, s)
	places := []place{b.driver.place("compressed-a"), b.driver.place("compressed-b")}
	methods := strings.Repeat("查询订单,listOrdersByPage,", 40)
	var all []Instance
	add := func() {
		inst := withoutHeartbeats(9001 + len(all))
		inst.Metadata["methods"] = fmt.Sprint(methods, len(all))
		all = append(all, inst)
		for _, p := range places {
			s.register(p, inst)
		}
	}
	for range initial {
		add()
	}
	c := b.clientAt(t, relay.addr, places[0].namespace)
	for _, p := range places {
		c.do("subscribe", Instance{Service: p.service, Group: p.group})
		c.lookup(p.service, p.group, requestWait, "all instances", only(addrs(all)...))
	}
	for range changes {
		start := time.Now()
		add()
		for _, p := range places {
			got := c.awaitChange(p.service, start, pollWait, "one instance more", only(addrs(all)...))
			for _, want := range all {
				checkShown(t, got.hosts, want)
			}
		}
	}

	var received int64
	relay.each(func(port *faulttest.Proxy) { received += port.BytesFromServer() })
	metadata := int64(len(places) * (1 + changes) * initial * len(methods))
	t.Logf("received %d bytes for lists with at least %d bytes of metadata", received, metadata)
	if got, want := received < metadata, b.driver.readsGzip(); got != want {
		t.Errorf("the lists were compressed: %v, want %v", got, want)
	}
}
