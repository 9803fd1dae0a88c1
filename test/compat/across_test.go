//go:build unix

package compat

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestAcrossSDKs registers an instance of one service with each SDK and over each version of the HTTP API.
// All subscribers must receive each change, and all SDKs and HTTP APIs must show the same list.
func TestAcrossSDKs(t *testing.T) {
	all := slices.DeleteFunc(chosen(t), func(d *driver) bool { return d.only != nil })
	if testing.Short() {
		t.Skip("make compat runs it: it takes minutes")
	}
	bin := rollcall(t)
	var benches []*bench
	for _, d := range all {
		t.Run(d.name, func(t *testing.T) { benches = append(benches, newBench(t, d, bin)) }) // a missing tool skips only this SDK
	}
	if len(benches) < 2 {
		t.Skip("needs two SDKs")
	}
	g := startAll(t, benches)
	defer func() {
		if t.Failed() {
			t.Logf("pushes: %s", g.call(http.MethodGet, "/rollcall/v1/pushes", g.params()))
		}
	}()
	for _, m := range g.members {
		m.lookup(g.service, g.group, pollWait, "all instances", g.right)
	}
	g.seen(t, time.Time{}, pollWait, "all instances")
	for _, actor := range g.members {
		g.reregister(t, actor)
	}
	for _, actor := range g.members {
		if actor.driver.updates {
			g.change(t, actor)
		}
	}
	g.override(t)
	g.silence(t)
	g.kill(t)
}

// member is a client of one SDK with the instance that it registered.
type member struct {
	*client
	driver *driver
	inst   Instance
}

// allSDKs contains a client of each SDK, all registered in one service.
type allSDKs struct {
	*server
	place
	members []*member
	present map[string]Instance // the expected list, by address
}

// startAll starts a client of each SDK that registers an instance and subscribes.
func startAll(t *testing.T, benches []*bench) *allSDKs {
	t.Helper()
	g := &allSDKs{server: serve(t, benches[0].bin), place: place{service: "shared"}, present: map[string]Instance{}}
	for i, path := range []string{"/nacos/v1/ns/instance", "/nacos/v2/ns/instance", "/nacos/v3/client/ns/instance"} {
		stable := withoutHeartbeats(9001 + i)
		g.call(http.MethodPost, path, g.instanceParams(g.place, stable))
		g.show(stable)
	}
	for i, b := range benches {
		m := &member{client: b.client(t, g.server, ""), driver: b.driver, inst: minimalInstance(g.place, 8001+i)}
		m.inst.Cluster = "DEFAULT" // the only one that all SDKs support
		m.inst.Weight = 1 + float64(i)/4
		m.inst.Metadata = map[string]string{"sdk": b.driver.name}
		m.do("register", m.inst)
		m.do("subscribe", Instance{Service: g.service, Group: g.group})
		g.members = append(g.members, m)
		g.show(m.inst)
	}
	return g
}

// show adds a healthy instance to the expected list, or replaces it.
func (g *allSDKs) show(inst Instance) {
	inst.Healthy = true
	g.present[inst.addr()] = inst
}

// hide removes an instance from the expected list.
func (g *allSDKs) hide(inst Instance) { delete(g.present, inst.addr()) }

// right reports whether a list is the expected one.
func (g *allSDKs) right(hosts []Instance) bool {
	if len(hosts) != len(g.present) {
		return false
	}
	for _, h := range hosts {
		want, ok := g.present[h.addr()]
		if !ok || h.Weight != want.Weight || h.Healthy != want.Healthy || !h.Enabled ||
			(h.Cluster != "DEFAULT" && h.Cluster != "") || !maps.Equal(h.Metadata, want.Metadata) {
			return false
		}
	}
	return true
}

// seen waits until each member has received the expected list since start, and logs the times. Then
// it compares the lists of the HTTP APIs.
func (g *allSDKs) seen(t *testing.T, start time.Time, within time.Duration, what string) {
	t.Helper()
	var parts []string
	for _, m := range g.members {
		got := m.awaitChange(g.service, start, max(within, m.driver.within()), what, g.right)
		if !start.IsZero() {
			parts = append(parts, fmt.Sprintf("%s %d ms", m.name, got.at.Sub(start).Milliseconds()))
		}
	}
	for _, path := range []string{"/nacos/v1/ns/instance/list", "/nacos/v2/ns/instance/list", "/nacos/v3/client/ns/instance/list"} {
		if hosts := g.list(path); !g.right(hosts) {
			t.Errorf("%s: GET %s shows %+v, want %+v", what, path, hosts, g.present)
		}
	}
	t.Logf("%s: %s", what, strings.Join(parts, ", "))
}

// list returns the list of the service from an HTTP API.
func (g *allSDKs) list(path string) []Instance {
	g.t.Helper()
	type host struct {
		Instance
		ClusterName string
	}
	var answer struct {
		Hosts []host          // v1
		Data  json.RawMessage // v2: an object with hosts; v3: a list of hosts
	}
	g.ask(path, url.Values{"serviceName": {g.service}}, &answer)
	if answer.Hosts == nil {
		var inner struct{ Hosts []host }
		if json.Unmarshal(answer.Data, &inner) == nil {
			answer.Hosts = inner.Hosts
		} else if err := json.Unmarshal(answer.Data, &answer.Hosts); err != nil {
			g.t.Fatalf("GET %s: %v", path, err)
		}
	}
	var out []Instance
	for _, h := range answer.Hosts {
		h.Cluster = h.ClusterName
		out = append(out, h.Instance)
	}
	return out
}

// reregister deregisters the instance of an SDK and registers it again.
func (g *allSDKs) reregister(t *testing.T, actor *member) {
	t.Helper()
	start := time.Now()
	actor.do("deregister", actor.inst)
	g.hide(actor.inst)
	g.seen(t, start, pushWithin, actor.name+" deregistered")
	start = time.Now()
	actor.do("register", actor.inst)
	g.show(actor.inst)
	g.seen(t, start, pushWithin, actor.name+" registered")
}

// change updates the instance of an SDK with the SDK itself.
func (g *allSDKs) change(t *testing.T, actor *member) {
	t.Helper()
	start := time.Now()
	actor.inst.Weight += 10
	actor.inst.Metadata = map[string]string{"sdk": actor.name, "round": "2"}
	actor.do("update", actor.inst)
	g.show(actor.inst)
	g.seen(t, start, pushWithin, actor.name+" changed its instance")
}

// override changes the instance of each SDK over HTTP v1.
func (g *allSDKs) override(t *testing.T) {
	t.Helper()
	for _, m := range g.members {
		start := time.Now()
		changed := m.inst
		changed.Weight = 42
		// Some SDKs have registered the key round with their update. Overriding it gives all SDKs the same result.
		changed.Metadata = map[string]string{"by": "hand", "round": "3"}
		g.call(http.MethodPut, "/nacos/v1/ns/instance", g.instanceParams(g.place, changed))
		changed.Metadata["sdk"] = m.name // the registered key stays
		g.show(changed)
		g.seen(t, start, pushWithin, "the instance of "+m.name+" was changed over HTTP")
	}
}

// silence pauses an SDK that uses HTTP and one that uses gRPC.
func (g *allSDKs) silence(t *testing.T) {
	t.Helper()
	var stopped []*member
	for _, grpc := range []bool{false, true} {
		if i := slices.IndexFunc(g.members, func(m *member) bool { return m.driver.grpc == grpc }); i >= 0 {
			stopped = append(stopped, g.members[i])
			g.members = slices.Delete(g.members, i, i+1)
		}
	}
	if len(g.members) == 0 {
		return
	}
	was := maps.Clone(g.present)
	subscribed := g.subscribedSDKs()
	start := time.Now()
	for _, m := range stopped {
		m.signal(syscall.SIGSTOP)
		g.hide(m.inst)
	}
	for _, m := range g.members {
		for _, silent := range stopped {
			if !silent.driver.grpc {
				m.awaitChange(g.service, start, 20*time.Second+m.driver.within(), silent.name+" is unhealthy",
					where(silent.inst.addr(), func(h Instance) bool { return !h.Healthy }))
			}
		}
	}
	g.seen(t, start, 35*time.Second+pushWithin, "two clients are paused")
	start = time.Now()
	for _, m := range stopped {
		m.signal(syscall.SIGCONT)
	}
	g.present = was
	g.seen(t, start, pollWait, "the clients are back")
	// A UDP subscription expires in the pause. If the Go SDK then reads an old push first, it polls only after 10 s.
	eventually(t, pollWait, "the renewed subscriptions", func() bool { return maps.Equal(g.subscribedSDKs(), subscribed) })
	t.Logf("the subscriptions are back after %v", time.Since(start).Round(time.Millisecond))
	g.members = append(g.members, stopped...)
}

// subscribedSDKs returns the agents of the subscribers.
func (g *allSDKs) subscribedSDKs() map[string]bool {
	agents := map[string]bool{}
	for _, s := range g.explain(g.place).Subscribers {
		if !s.Gone {
			agents[s.Agent] = true
		}
	}
	return agents
}

// kill kills the clients that use gRPC one after another, except for the last member.
func (g *allSDKs) kill(t *testing.T) {
	t.Helper()
	for {
		i := slices.IndexFunc(g.members, func(m *member) bool { return m.driver.grpc })
		if i < 0 || len(g.members) == 1 {
			return
		}
		m := g.members[i]
		g.members = slices.Delete(g.members, i, i+1)
		start := time.Now()
		m.signal(syscall.SIGKILL)
		g.hide(m.inst)
		g.seen(t, start, pushWithin, m.name+" was killed")
	}
}
