//go:build unix

package compat

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// requestWait limits the wait for effects of a request. pollWait limits the wait for effects that
// an SDK notices with its next poll or heartbeat, after at most 10 s.
const (
	requestWait = time.Minute
	pollWait    = 12 * time.Second
)

// minimalInstance returns an instance with only an IP address and a port.
func minimalInstance(p place, port int) Instance {
	return Instance{Service: p.service, Group: p.group, IP: "10.0.0.7", Port: port, Weight: 1, Enabled: true}
}

// withoutHeartbeats returns an instance that stays healthy without heartbeats for ten minutes.
func withoutHeartbeats(port int) Instance {
	return Instance{
		IP: "10.0.9.9", Port: port, Weight: 1, Enabled: true,
		Metadata: map[string]string{"preserved.heart.beat.timeout": "600000", "preserved.ip.delete.timeout": "600000"},
	}
}

// only returns a condition: a list has exactly these addresses.
func only(want ...string) func([]Instance) bool {
	return func(hosts []Instance) bool {
		have := addrs(hosts)
		if len(have) != len(want) {
			return false
		}
		for _, addr := range want {
			if _, ok := find(hosts, addr); !ok {
				return false
			}
		}
		return true
	}
}

// with returns a condition: a list has these addresses, and maybe others.
func with(want ...string) func([]Instance) bool {
	return func(hosts []Instance) bool {
		for _, addr := range want {
			if _, ok := find(hosts, addr); !ok {
				return false
			}
		}
		return true
	}
}

// where returns a condition: a list has the instance with this address, and it satisfies ok.
func where(addr string, ok func(Instance) bool) func([]Instance) bool {
	return func(hosts []Instance) bool {
		h, found := find(hosts, addr)
		return found && ok(h)
	}
}

// place returns a service, in a group and a namespace if the SDK supports them.
func (d *driver) place(service string) place {
	p := place{service: service}
	if d.groups {
		p.group = "g7"
	}
	if d.namespaces {
		p.namespace = "team-a"
	}
	return p
}

// defaults registers an instance with only an IP address and a port. All other values are defaults
// of the SDK or the server.
func defaults(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	c := b.client(t, s, "")
	t.Logf("SDK: %s", c.sdk)
	p := place{service: "defaults"}
	inst := minimalInstance(p, 8080)
	if l := c.do("status", Instance{}); l.Text != "UP" {
		t.Errorf("the SDK reports server status %q, want UP", l.Text)
	}
	// the list of an unknown service is empty, or an error after which the SDK still works
	if l := c.try("lookup", minimalInstance(place{service: "nobody"}, 1)); len(l.Hosts) != 0 {
		t.Errorf("a service without instances has %+v", l.Hosts)
	}
	c.do("register", inst)
	cluster := "DEFAULT"
	if b.driver.cluster != "" {
		cluster = b.driver.cluster
	}
	var got opsv1.Candidate
	there := func() bool {
		candidates := s.explain(p).Candidates
		i := slices.IndexFunc(candidates, func(c opsv1.Candidate) bool {
			return addrOf(c.IP, c.Port) == inst.addr() && c.Cluster == cluster
		})
		if i >= 0 {
			got = candidates[i]
		}
		return i >= 0
	}
	eventually(t, requestWait, "the registration in cluster "+cluster, there)
	if got.Weight != 1 || !got.Healthy || !got.Enabled || !got.Ephemeral {
		t.Errorf("registered %+v, want weight 1, healthy, enabled, ephemeral", got.Instance)
	}
	c.lookup("defaults", "", requestWait, "the instance", only(inst.addr()))
	inst.Cluster = b.driver.cluster
	c.do("deregister", inst)
	eventually(t, requestWait, "the deregistration", func() bool { return !there() })
}

// fullInstance returns an instance with a value in each field that the SDK supports.
func (d *driver) fullInstance(p place, port int) Instance {
	inst := minimalInstance(p, port)
	inst.Weight = 2.5
	inst.Metadata = map[string]string{"zone": "a", "json": `{"a":[1,"b"]}`, "text": "größe 名前", "empty": ""}
	if !d.noClusters {
		inst.Cluster = "c1"
	}
	return inst
}

// allFields registers, looks up and deregisters an instance with all fields set. It must not come
// back by a late heartbeat.
func allFields(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("all-fields")
	c := b.client(t, s, p.namespace)
	inst := b.driver.fullInstance(p, 8080)
	c.do("register", inst)
	eventually(t, requestWait, "the registration", func() bool { _, ok := s.candidate(p, inst.addr()); return ok })
	checkStored(t, s, p, inst)
	hosts := c.lookup(p.service, p.group, requestWait, "the instance", only(inst.addr()))
	checkShown(t, hosts, inst)

	c.do("deregister", inst)
	eventually(t, requestWait, "the deregistration", func() bool { _, ok := s.candidate(p, inst.addr()); return !ok })
	events := s.history(p, inst.addr())
	if last := events[len(events)-1]; last.Kind != "removed" || last.Cause.Kind != "request" {
		t.Errorf("the last event is %q by %q, want removed by a request", last.Kind, last.Cause.Kind)
	}
	throughout(t, 7*time.Second, "the deregistered instance does not come back", func() bool {
		_, ok := s.candidate(p, inst.addr())
		return !ok
	})
}

// checkStored compares an instance with the one that the server has.
func checkStored(t *testing.T, s *server, p place, want Instance) {
	t.Helper()
	got, ok := s.candidate(p, want.addr())
	if !ok {
		t.Fatalf("the server does not have %s", want.addr())
	}
	cluster := want.Cluster
	if cluster == "" {
		cluster = "DEFAULT"
	}
	if !got.Kept || !got.Healthy || !got.Ephemeral || got.Enabled != want.Enabled || got.Weight != want.Weight || got.Cluster != cluster {
		t.Errorf("the server has %+v, want %+v", got, want)
	}
	if !maps.Equal(got.Metadata, want.Metadata) {
		t.Errorf("the server has metadata %q, want %q", got.Metadata, want.Metadata)
	}
}

// checkShown compares an instance with the one in a list of the SDK.
func checkShown(t *testing.T, hosts []Instance, want Instance) {
	t.Helper()
	got, ok := find(hosts, want.addr())
	if !ok {
		t.Fatalf("the SDK shows %+v, not %s", hosts, want.addr())
	}
	cluster := want.Cluster
	if cluster == "" {
		cluster = "DEFAULT"
	}
	if got.Cluster != cluster || got.Weight != want.Weight || !got.Healthy || !got.Enabled || !maps.Equal(got.Metadata, want.Metadata) {
		t.Errorf("the SDK shows %+v, want %+v", got, want)
	}
}

// update changes weight and metadata with the SDK. The change must stay, although heartbeats still
// contain the registered values. As in Nacos 2.x, an update keeps the other registered metadata keys.
func update(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("update")
	c := b.client(t, s, p.namespace)
	inst := b.driver.fullInstance(p, 8080)
	c.do("register", inst)
	inst.Weight = 3.5
	inst.Metadata = map[string]string{"zone": "b"}
	c.do("update", inst)
	if !b.driver.updateRegisters {
		inst.Metadata = b.driver.fullInstance(p, 8080).Metadata
		inst.Metadata["zone"] = "b"
	}
	right := func() bool {
		got, ok := s.candidate(p, inst.addr())
		return ok && got.Weight == inst.Weight && maps.Equal(got.Metadata, inst.Metadata)
	}
	eventually(t, requestWait, "the update", right)
	throughout(t, 7*time.Second, "heartbeats do not undo the update", right)
	hosts := c.lookup(p.service, p.group, requestWait, "the update", where(inst.addr(), func(h Instance) bool { return h.Weight == 3.5 }))
	checkShown(t, hosts, inst)
}

// weights registers instances with weight 0, the smallest and the largest weight over HTTP. The SDK
// must show them unchanged.
func weights(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("weights")
	want := map[int]float64{9001: 0, 9002: 0.01, 9003: 10000}
	var all []string
	for port, weight := range want {
		inst := withoutHeartbeats(port)
		inst.Weight = weight
		s.register(p, inst)
		all = append(all, inst.addr())
	}
	c := b.client(t, s, p.namespace)
	for _, h := range c.lookup(p.service, p.group, requestWait, "three instances", only(all...)) {
		if h.Weight != want[h.Port] {
			t.Errorf("the SDK shows weight %v of port %d, want %v", h.Weight, h.Port, want[h.Port])
		}
	}
}

// specialCharacters uses metadata with characters that have a meaning in forms and queries. It must
// stay unchanged in registrations, heartbeats and look-ups.
func specialCharacters(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("special-characters")
	c := b.client(t, s, p.namespace)
	inst := b.driver.fullInstance(p, 8080)
	inst.Metadata = map[string]string{"a&b=c": "100%;x+y #1&z=?", "quote": `"\'`, "percent": "%41%zz", "lines": "1\n2\t3"}
	c.do("register", inst)
	checkShown(t, c.lookup(p.service, p.group, requestWait, "the instance", only(inst.addr())), inst)
	if !b.driver.grpc {
		awaitBeat(t, s, p, inst)
	}
	checkStored(t, s, p, inst)
}
