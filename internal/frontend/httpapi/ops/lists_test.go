package ops_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestServices(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for n := range 3 {
		r.register(fmt.Sprintf("serviceName=s%d", n), "ip=10.0.0.1", "port=80")
	}
	r.register("serviceName=s0", "ip=10.0.0.2", "port=80", "healthy=false")
	r.register("serviceName=g@@s3", "ip=10.0.0.1", "port=80")
	r.register("serviceName=s4", "ip=10.0.0.1", "port=80", "namespaceId=dev")
	r.subscribe("s0", "udpPort="+newUDPClient(t, false).port())

	for _, tt := range []struct{ query, want string }{
		{"", "DEFAULT_GROUP@@s0 1/2 1, DEFAULT_GROUP@@s1 1/1 0, DEFAULT_GROUP@@s2 1/1 0, g@@s3 1/1 0 of 4"},
		{"offset=1 limit=2", "DEFAULT_GROUP@@s1 1/1 0, DEFAULT_GROUP@@s2 1/1 0 of 4"},
		{"offset=9", " of 4"},
		{"group=g", "g@@s3 1/1 0 of 1"},
		{"namespace=dev", "DEFAULT_GROUP@@s4 1/1 0 of 1"},
		{"namespace=none", " of 0"},
		{"namespace=* limit=2 offset=3", "DEFAULT_GROUP@@s2 1/1 0, g@@s3 1/1 0 of 5"},
		{"search=S3", "g@@s3 1/1 0 of 1"},
		{"namespace=* search=group@@s4", "DEFAULT_GROUP@@s4 1/1 0 of 1"},
		{"order=instances limit=2", "DEFAULT_GROUP@@s0 1/2 1, DEFAULT_GROUP@@s1 1/1 0 of 4"},
		{"order=subscribers limit=1", "DEFAULT_GROUP@@s0 1/2 1 of 4"},
		{"problems=true", "DEFAULT_GROUP@@s0 1/2 1 of 1"},
		{"problems=true offset=7", " of 1"},
	} {
		got := ask[opsv1.Services](r, "services", strings.Fields(tt.query)...)
		var lines []string
		for _, s := range got.Services {
			lines = append(lines, fmt.Sprintf("%s@@%s %d/%d %d", s.Group, s.Service.Service, s.Healthy, s.Instances, s.Subscribers))
		}
		if text := fmt.Sprintf("%s of %d", strings.Join(lines, ", "), got.Total); text != tt.want {
			t.Errorf("%q: got %s, want %s", tt.query, text, tt.want)
		}
	}
	for query, want := range map[string]string{
		"limit=10001": `400 limit: "10001" is not a whole number from 0 to 10000`,
		"offset=-1":   `400 offset: "-1" is not a whole number from 0 to 2147483647`,
		"limit=many":  `400 limit: "many" is not a whole number from 0 to 10000`,
		"order=age":   `400 order: "age" is not one of name, instances, problems, subscribers, changed`,
	} {
		if got := r.refusal("GET", "/rollcall/v1/services?"+query, http.NoBody); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}

func TestInstances(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80", "metadata=zone=a", "weight=2")
	r.register("serviceName=orders", "ip=10.0.0.2", "port=80", "ephemeral=false", "clusterName=b")
	r.register("serviceName=orders", "ip=::1", "port=80", "enabled=false")
	r.v1("PUT", "/instance", "serviceName=orders", "ip=10.0.0.1", "port=80", "weight=3", "metadata=zone=b")

	got := ask[opsv1.Instances](r, "instances", "service=orders")
	if got.Total != 3 || len(got.Instances) != 3 {
		t.Fatalf("got %+v, want three instances", got)
	}
	first := got.Instances[0]
	second := got.Instances[1]
	third := got.Instances[2]
	if first.IP != "10.0.0.1" || first.Weight != 3 || first.Override == nil || *first.Override.Weight != 3 ||
		(*first.Override.Metadata)["zone"] != "b" || first.SinceBeat == nil || *first.ExpiresIn < 20_000 ||
		len(first.Owners) != 1 || first.Owners[0].Kind != "http" {
		t.Errorf("the overridden one: %+v", first)
	}
	if second.Owners[0].Kind != "durable" || second.SinceBeat != nil || second.ExpiresIn != nil || second.Ephemeral || second.Cluster != "b" {
		t.Errorf("the persistent one: %+v", second)
	}
	if third.IP != "::1" || third.Enabled {
		t.Errorf("the disabled one: %+v", third)
	}
	for query, want := range map[string]string{
		"cluster=b": "10.0.0.2", "cluster=c": "", "offset=1 limit=1": "10.0.0.2", "offset=3": "", "group=DEFAULT_GROUP limit=1": "10.0.0.1",
	} {
		page := ask[opsv1.Instances](r, "instances", append(strings.Fields(query), "service=orders")...)
		var ips []string
		for _, i := range page.Instances {
			ips = append(ips, i.IP)
		}
		if got := strings.Join(ips, " "); got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	for query, want := range map[string]string{
		"":                             "400 service: the name of the service is missing",
		"service=gone":                 "404 there is no service DEFAULT_GROUP@@gone in namespace public",
		"service=a@@b&namespace=dev":   "404 there is no service a@@b in namespace dev",
		"service=orders&limit=1000000": `400 limit: "1000000" is not a whole number from 0 to 10000`,
	} {
		if got := r.refusal("GET", "/rollcall/v1/instances?"+query, http.NoBody); got != want {
			t.Errorf("%q: got %s, want %s", query, got, want)
		}
	}
}

func TestHealthPaths(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for _, path := range []string{
		"/livez", "/readyz", "/nacos/livez",
		"/actuator/health/liveness", "/actuator/health/readiness", "/nacos/actuator/health/liveness", "/nacos/actuator/health/readiness",
	} {
		if got := r.must("GET", path); got != "ok" {
			t.Errorf("%s: %q", path, got)
		}
	}
	for _, path := range []string{"/metrics", "/nacos/actuator/prometheus"} {
		if got := r.must("GET", path); !strings.Contains(got, "rollcall_instances{") {
			t.Errorf("%s has no rollcall_instances: %.200s", path, got)
		}
	}
}

func TestProblems(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80", "weight=0")
	r.register("serviceName=orders", "ip=10.0.0.2", "port=80", "enabled=false", "healthy=false")
	r.register("serviceName=orders", "ip=10.0.0.3", "port=80")
	got := ask[opsv1.Services](r, "services").Services[0]
	if got.Instances != 3 || got.Healthy != 2 || got.Disabled != 1 || got.Drained != 1 || got.Problems != 2 || got.Changed == 0 {
		t.Errorf("got %+v", got)
	}
}

func TestSubscribersAndOverview(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	client := newUDPClient(t, true)
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80")
	r.subscribe("orders", "udpPort="+client.port())
	r.register("serviceName=orders", "ip=10.0.0.2", "port=80")
	waittest.Until(t, "the subscriber has acknowledged the change", func() bool {
		got := ask[opsv1.Subscribers](r, "subscribers", "service=orders")
		return got.Total == 1 && got.Subscribers[0].Learned.State == opsv1.Acknowledged && got.Subscribers[0].Acknowledged == got.Revision
	})
	if got := ask[opsv1.Subscribers](r, "subscribers", "service=nobody"); got.Total != 0 || got.Revision != 0 || got.Subscribers == nil {
		t.Errorf("a service that does not exist: %+v", got)
	}
	waittest.Until(t, "the push is counted", func() bool {
		got := ask[opsv1.Overview](r, "overview")
		registered := int64(0)
		pushes := int64(0)
		for _, m := range got.Minutes {
			registered += m.Registered
			pushes += m.Pushes
		}
		return got.Services == 1 && got.Instances == 2 && got.Healthy == 2 && got.Subscribers == 1 && registered == 2 && pushes > 0
	})
}

// TestInstancesElsewhere asks for a service in the wrong group. The answer must name the right one.
func TestInstancesElsewhere(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.register("serviceName=g@@orders", "ip=10.0.0.1", "port=80")
	r.register("serviceName=stock", "ip=10.0.0.1", "port=80")
	status, body := r.do("GET", "/rollcall/v1/instances?service=orders", http.NoBody)
	const want = `{"error":"there is no service DEFAULT_GROUP@@orders in namespace public",` +
		`"errorCode":{"code":"service-not-found","values":{"name":"DEFAULT_GROUP@@orders","namespace":"public"}},` +
		`"elsewhere":[{"namespace":"public","group":"g","service":"orders"}]}`
	if status != http.StatusNotFound || body != want {
		t.Errorf("got %d %s, want 404 %s", status, body, want)
	}
}

func TestHistory(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80")
	r.register("serviceName=orders", "ip=2001:db8::1", "port=81")
	r.register("serviceName=g@@stock", "ip=10.0.0.1", "port=80", "clusterName=b")
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80", "namespaceId=dev")
	r.v1("DELETE", "/instance", "serviceName=orders", "ip=10.0.0.1", "port=80")

	const all = "service created|registered 10.0.0.1:80|registered 2001:db8::1:81|removed 10.0.0.1:80"
	for _, tt := range []struct{ query, want string }{
		{"service=orders order=oldest", all},
		{"service=orders group=DEFAULT_GROUP namespace=public order=oldest", all},
		{"service=DEFAULT_GROUP@@orders kind=removed", "removed 10.0.0.1:80"},
		{"service=orders kind=service-created,registered order=oldest limit=2", "service created|registered 10.0.0.1:80"},
		{"service=orders ip=10.0.0.1", "removed 10.0.0.1:80|registered 10.0.0.1:80"},
		{"ip=2001:0db8:0::1 port=81", "registered 2001:db8::1:81"},
		{"ip=10.0.0.1 port=80 kind=registered", "registered 10.0.0.1:80|registered 10.0.0.1:80|registered 10.0.0.1:80"},
		{"cluster=b", "registered 10.0.0.1:80"},
		{"service=orders namespace=dev order=oldest", "service created|registered 10.0.0.1:80"},
		{"namespace=dev kind=registered", "registered 10.0.0.1:80"},
		{"service=orders since=1h until=0s kind=removed", "removed 10.0.0.1:80"},
		{"service=orders until=1h", ""},
		{"service=orders since=2999-01-01T00:00:00Z", ""},
		{"service=orders until=1000", ""},
		{"service=orders since=7d kind=removed", "removed 10.0.0.1:80"},
		{"service=orders since=1970-01-01 until=2999-01-01T10:30 kind=removed", "removed 10.0.0.1:80"},
		{"service=orders since=2999-01-01", ""},
		{"service=nothing", ""},
	} {
		got := ask[opsv1.History](r, "history", strings.Fields(tt.query)...)
		if text := eventLines(got.Events); text != tt.want {
			t.Errorf("%s: got %s, want %s", tt.query, text, tt.want)
		}
	}
	for query, want := range map[string]string{
		"kind=gone":    `400 kind: "gone" is not one of registered, updated, removed, `,
		"since=soon":   `400 since: "soon" is not a time; write 2006-01-02T15:04:05Z, milliseconds since 1970, or an age such as 15m`,
		"order=random": `400 order: "random" is neither newest nor oldest`,
		"port=65536":   `400 port: "65536" is not a whole number from 0 to 65535`,
		"cursor=-1":    `400 cursor: "-1" is not a whole number from 0 to 4611686018427387904`,
		"limit=1e3":    `400 limit: "1e3" is not a whole number from 0 to 10000`,
	} {
		if got := r.refusal("GET", "/rollcall/v1/history?"+query, http.NoBody); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}

func eventLines(events []opsv1.Event) string {
	var lines []string
	for _, e := range events {
		line := e.Kind
		if e.Instance != nil {
			line += fmt.Sprintf(" %s:%d", e.Instance.IP, e.Instance.Port)
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "|")
}

// TestHistoryPages checks that the pages have every event once, in both orders.
func TestHistoryPages(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for n := range 7 {
		r.register("serviceName=orders", "ip=10.0.0.1", fmt.Sprintf("port=%d", 8000+n))
	}
	for _, order := range []string{"oldest", "newest"} {
		var ports []int32
		params := []string{"service=orders", "kind=registered", "limit=3", "order=" + order}
		for cursor := uint64(0); ; {
			page := ask[opsv1.History](r, "history", append(params, fmt.Sprint("cursor=", cursor))...)
			for _, e := range page.Events {
				ports = append(ports, e.Instance.Port)
			}
			cursor = page.Next
			if cursor == 0 {
				break
			}
		}
		want := "[8000 8001 8002 8003 8004 8005 8006]"
		if order == "newest" {
			want = "[8006 8005 8004 8003 8002 8001 8000]"
		}
		if got := fmt.Sprint(ports); got != want {
			t.Errorf("%s first: got %s, want %s", order, got, want)
		}
	}
}

// TestHistoryOfRemovals checks that the event of a removal has no weight, metadata and enabled.
func TestHistoryOfRemovals(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80", "weight=2", "metadata=zone=a")
	r.v1("DELETE", "/instance", "serviceName=orders", "ip=10.0.0.1", "port=80")
	got := ask[opsv1.History](r, "history", "service=orders", "ip=10.0.0.1").Events
	if len(got) != 2 {
		t.Fatalf("%d events, want 2", len(got))
	}
	removed := got[0]
	registered := got[1]
	if removed.Instance.Weight != nil || removed.Instance.Enabled != nil || !removed.Instance.Healthy || removed.Owner != "http" {
		t.Errorf("removal: %+v", removed.Instance)
	}
	if *registered.Instance.Weight != 2 || !*registered.Instance.Enabled || registered.Instance.Metadata["zone"] != "a" {
		t.Errorf("registration: %+v", registered.Instance)
	}
	if want := "http-v1 deregister from 127.0.0.1"; removed.Cause.Text != want || removed.Cause.From != "127.0.0.1" {
		t.Errorf("cause %+v, want %s", removed.Cause, want)
	}
}

func TestPushes(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	h := newUDPClient(t, true)
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80")
	r.subscribe("orders", "udpPort="+h.port())
	address := "127.0.0.1:" + h.port()

	var got opsv1.Pushes
	for n, ip := range []string{"10.0.0.2", "10.0.0.3"} {
		r.register("serviceName=orders", "ip="+ip, "port=80")
		waittest.Until(t, "the push is recorded", func() bool {
			got = ask[opsv1.Pushes](r, "pushes", "service=orders", "subscriber="+address, "order=oldest")
			return len(got.Pushes) == n+1
		})
	}
	first, second := got.Pushes[0], got.Pushes[1]
	if first.Kind != "acknowledged" || first.Subscriber.Protocol != "udp" || first.Subscriber.Agent != "Nacos-Java-Client:v1.4.2" ||
		first.Took <= 0 || first.Took > float64(waittest.Patience.Milliseconds()) {
		t.Errorf("first push: %+v", first)
	}
	if second.Subscriber.Address != address || second.Revision <= first.Revision {
		t.Errorf("second push: %+v after %+v", second, first)
	}
	for _, tt := range []string{"subscriber=127.0.0.1:1", "service=other", "kind=push-failed", "until=1h"} {
		if got := ask[opsv1.Pushes](r, "pushes", tt); len(got.Pushes) != 0 {
			t.Errorf("%s: got %+v", tt, got)
		}
	}
	for query, want := range map[string]string{
		"subscriber=me": `400 subscriber: "me" is not an address with a port; write 10.0.0.7:4444 or [::1]:4444`,
		"kind=removed":  `400 kind: "removed" is not one of acknowledged, push failed, history lost`,
	} {
		if got := r.refusal("GET", "/rollcall/v1/pushes?"+query, http.NoBody); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}

func TestPushesNotKept(t *testing.T) {
	t.Parallel()
	r := newRig(t, withoutPushes)
	want := "404 no history of pushes is kept; the setting history.pushes is off"
	if got := r.refusal("GET", "/rollcall/v1/pushes", http.NoBody); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
