package ops_test

import (
	"crypto/md5"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// startDubbo connects a process that sends no name. It provides the interfaces NAME.A to NAME.C, and
// subscribes to those and to the first of each callee.
func startDubbo(r *rig, name, ip string, callees ...string) *grpctest.Client {
	r.t.Helper()
	c := grpctest.Dial(r.t, r.Addr())
	stream := c.Open(r.t)
	stream.Say(r.t, grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"module":"naming","AppName":"unknown"},"abilityTable":{}}`)
	stream.Expect(r.t, grpcv2.SetupAck)
	for _, letter := range "ABC" {
		c.Call(r.t, "InstanceRequest", fmt.Sprintf(`{"namespace":"public","serviceName":"providers:%s.%c::","groupName":"DEFAULT_GROUP","type":"registerInstance",`+
			`"instance":{"ip":%q,"port":20880,"weight":2,"healthy":true,"enabled":true,"ephemeral":true,"metadata":{"application":%[1]q}}}`, name, letter, ip))
	}
	for _, callee := range append(callees, name) {
		c.Call(r.t, "SubscribeServiceRequest", `{"namespace":"public","serviceName":"providers:`+callee+`.A::","groupName":"DEFAULT_GROUP","subscribe":true}`)
	}
	return c
}

func newQuietRig(t *testing.T) *rig {
	t.Helper()
	return newRig(t, func(c *server.Config) { c.GRPC.ProbeAfter = 60 * waittest.Patience })
}

func describeMap(m opsv1.ApplicationMap) string {
	var parts []string
	for _, a := range m.Applications {
		parts = append(parts, fmt.Sprintf("%s %d/%d +%d", a.Application, a.Available, a.Instances, a.Distance))
	}
	for _, c := range m.Calls {
		parts = append(parts, m.Applications[c.From].Application+">"+m.Applications[c.To].Application)
	}
	return strings.Join(parts, ", ")
}

func TestApplications(t *testing.T) {
	t.Parallel()
	r := newQuietRig(t)
	stock := []*grpctest.Client{startDubbo(r, "stock", "10.0.0.1"), startDubbo(r, "stock", "10.0.0.2")}
	startDubbo(r, "orders", "10.0.0.1", "stock")
	startDubbo(r, "shop", "10.0.0.3", "orders")
	r.register("serviceName=mail", "ip=10.0.0.4", "port=25", "ephemeral=false")
	r.register("serviceName=consumers:stock.A::", "ip=10.0.0.1", "port=1", "ephemeral=false", "metadata=application=orders")

	for _, tt := range []struct{ params, want string }{
		{"", "mail 1/1 +0, orders 1/1 +0, shop 1/1 +0, stock 2/2 +0, orders>stock, shop>orders"},
		{"application=stock group=DEFAULT_GROUP", "mail 1/1 +0, orders 1/1 +1, shop 1/1 +2, stock 2/2 +0, orders>stock, shop>orders"},
		{"application=stock group=DEFAULT_GROUP limit=2", "orders 1/1 +1, stock 2/2 +0, orders>stock"},
		{"application=mail group=DEFAULT_GROUP limit=3", "mail 1/1 +0"},
		{"namespace=other", ""},
	} {
		if got := describeMap(ask[opsv1.ApplicationMap](r, "applications/map", strings.Fields(tt.params)...)); got != tt.want {
			t.Errorf("map with %q:\n got %s\nwant %s", tt.params, got, tt.want)
		}
	}
	for search, want := range map[string]int{"": 4, "STOCK.b": 1, "10.0.0.1:": 2, "nothing": 0} {
		if got := ask[opsv1.Applications](r, "applications", "search="+search); got.Total != want {
			t.Errorf("search %q: %+v, want %d", search, got, want)
		}
	}
	if got := r.refusal("GET", "/rollcall/v1/application?application=stok", http.NoBody); !strings.HasPrefix(got, `404 there is no application "stok"`) {
		t.Error(got)
	}
	if got := ask[opsv1.Subscribers](r, "subscribers", "service=providers:shop.A::").Subscribers; len(got) != 1 || got[0].App != "shop" {
		t.Errorf("subscribers: %+v", got)
	}

	stock[0].Close()
	waittest.Until(t, "the instance is missing in all services", func() bool {
		a := ask[opsv1.Application](r, "application", "application=stock")
		isShort := func(s opsv1.ServiceSummary) bool { return s.Missing == 1 && s.Instances == 1 }
		return a.Summary.ApplicationSize == opsv1.ApplicationSize{Instances: 2, Available: 1, Missing: 1} && a.Instances[0].State == opsv1.InstanceMissing &&
			len(a.Services) == 3 && isShort(a.Services[0]) && isShort(a.Services[2])
	})
	stock[1].Close()
	waittest.Until(t, "the map has the outage", func() bool {
		return describeMap(ask[opsv1.ApplicationMap](r, "applications/map")) == "mail 1/1 +0, orders 1/1 +1, shop 1/1 +2, stock 0/2 +0, orders>stock, shop>orders"
	})
	waittest.Until(t, "the outage is one critical problem", func() bool {
		about := ask[opsv1.About](r, "about")
		return about.Problems == 1 && about.Critical == 1
	})
	r.must("POST", "/rollcall/v1/silences?application=stock&for=1h&reason=planned")
	waittest.Until(t, "the silenced outage is not counted as critical", func() bool {
		about := ask[opsv1.About](r, "about")
		return about.Problems == 1 && about.Silenced == 1 && about.Critical == 0
	})

	var changes []string
	for _, c := range ask[opsv1.ApplicationChanges](r, "applications/changes", "application=stock").Changes {
		changes = append(changes, fmt.Sprint(c.Kind, " ", c.Instance.IP, " ", c.Services))
	}
	if want := []string{"removed 10.0.0.2 3", "removed 10.0.0.1 3", "registered 10.0.0.2 3", "registered 10.0.0.1 3"}; !slices.Equal(changes, want) {
		t.Errorf("changes: %q, want %q", changes, want)
	}
	for params, want := range map[string][2]int{"application=stock": {2, 0}, "namespace=public": {5, 3}} {
		timeline := ask[opsv1.Timeline](r, "applications/timeline", params)
		highest := slices.MaxFunc(timeline.Points, func(a, b opsv1.TimelinePoint) int { return a.Healthy - b.Healthy })
		got := [2]int{highest.Healthy, timeline.Points[len(timeline.Points)-1].Healthy}
		if got != want || timeline.Points[0].Healthy != 0 || len(timeline.Marks) != 1 || timeline.Marks[0].Application != "stock" {
			t.Errorf("timeline with %s: %+v, want the highest and the last to be %v", params, timeline, want)
		}
	}
}

func TestAddressActions(t *testing.T) {
	t.Parallel()
	r := newQuietRig(t)
	startDubbo(r, "stock", "10.0.0.1")
	startDubbo(r, "stock", "10.0.0.2")
	r.register("serviceName=mail", "ip=10.0.0.1", "port=25", "ephemeral=false", "namespaceId=dev")
	r.register("serviceName=mail", "ip=2001:db8::7", "port=25", "ephemeral=false")
	for _, tt := range []struct {
		request, want string
		available     int
	}{
		{"drain?address=10.0.0.1&dryRun=true", "200 4 changed, 0 unchanged", 4},
		{"drain?address=10.0.0.1", "409 nothing was changed", 4}, // mail has no other instance
		{"drain?address=10.0.0.1&namespace=public", "200 3 changed, 0 unchanged", 3},
		{"drain?address=10.0.0.1&confirm=true", "200 1 changed, 3 unchanged", 2},
		{"disable?address=10.0.0.2:20880", "409 nothing was changed", 2},
		{"enable?address=10.0.0.1", "200 0 changed, 4 unchanged", 2},
		{"undrain?address=10.0.0.1", "200 4 changed, 0 unchanged", 4},
		{"disable?address=10.0.0.2:20880", "200 3 changed, 0 unchanged", 3},
		{"enable?address=10.0.0.2:20880", "200 3 changed, 0 unchanged", 4},
		{"drain?address=[2001:DB8:0::7]:25&dryRun=true", "200 1 changed", 4},
		{"drain?address=10.0.0.1:1", "404 no instance", 4},
		{"drain?address=10.0.0.1:0", "400 address", 4},
		{"drain?address=", "400 address", 4},
		{"stop?address=10.0.0.1", "400 action", 4},
	} {
		status, body := r.do("POST", "/rollcall/v1/address/"+tt.request, http.NoBody)
		var answer struct {
			opsv1.AddressChange
			Error string
		}
		if err := json.Unmarshal([]byte(body), &answer); err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprintf("%d %s%d changed, %d unchanged", status, answer.Error, len(answer.Instances), answer.Unchanged)
		available := ask[opsv1.Applications](r, "applications", "namespace=*").Size.Available
		if !strings.HasPrefix(got, tt.want) || available != tt.available {
			t.Errorf("%s: %s with %d available, want %s with %d", tt.request, got, available, tt.want, tt.available)
		}
	}
	for _, i := range ask[opsv1.Instances](r, "instances", "service=providers:stock.B::").Instances {
		if i.Weight != 2 || i.Override != nil {
			t.Errorf("an action is not undone: %+v", i)
		}
	}
	const kinds = "kind=override-set,override-dropped"
	var entries []string
	for _, e := range ask[opsv1.History](r, "history", kinds, "order=oldest").Events {
		entries = append(entries, fmt.Sprint(e.Cause.Op, " ", e.Others+1))
	}
	if want := []string{"drain address 4", "undrain address 4", "disable address 3", "enable address 3"}; !slices.Equal(entries, want) {
		t.Errorf("history: %q, want %q", entries, want)
	}
	if own := ask[opsv1.History](r, "history", kinds, "service=providers:stock.B::").Events; len(own) != 4 {
		t.Errorf("the history of a service has %d entries, want 4", len(own))
	}
}

func TestAddressActionsNeedRights(t *testing.T) {
	t.Parallel()
	r := newGuardedRig(t)
	var writer opsv1.Login
	if err := json.Unmarshal([]byte(r.must("POST", "/rollcall/v1/tokens?"+query(r.admin, "name=deploy", "grant=rw prod:FINANCE:naming/payment-*"))), &writer); err != nil {
		t.Fatal(err)
	}
	const drain = "/rollcall/v1/address/drain?confirm=true&address=127.0.0.1&"
	if got := r.refusal("POST", drain+r.billing, http.NoBody); !strings.HasPrefix(got, "404 no instance is registered") {
		t.Errorf("a reader gets %s", got)
	}
	if got := r.must("POST", drain+"accessToken="+writer.Token); strings.Contains(got, "secret") || !strings.Contains(got, `"forbidden":3`) {
		t.Errorf("a writer of one service gets %s", got)
	}
	if size := ask[opsv1.Applications](r.rig, "applications", "namespace=*", r.admin).Size; size.Stopped != 1 || size.Available != 3 {
		t.Errorf("%+v, want one of four drained", size)
	}
}

// TestTimelineOverRestart checks that a restart of the server is no loss of instances.
func TestTimelineOverRestart(t *testing.T) {
	t.Parallel()
	data := servertest.WithDataDir(t.TempDir())
	r := newRig(t, data)
	r.register("serviceName=mail", "ip=10.0.0.1", "port=25", "ephemeral=false")
	r.register("serviceName=orders", "ip=10.0.0.2", "port=80", "metadata=preserved.heart.beat.timeout=600000,preserved.ip.delete.timeout=600000")
	registered := ask[opsv1.History](r, "history", "kind=registered").Events[0].Time
	r.Stop(t)
	r = newRig(t, data)
	points := ask[opsv1.Timeline](r, "applications/timeline").Points
	first := slices.IndexFunc(points, func(p opsv1.TimelinePoint) bool { return p.Time >= registered })
	if first < 0 || points[first].Time != registered || slices.ContainsFunc(points[first:], func(p opsv1.TimelinePoint) bool { return p.Healthy != 2 }) {
		t.Errorf("%+v, want 2 healthy instances since %d", points, registered)
	}
}

// TestListenerAtAnotherAddress has a client like that of Spring: it sends no name, registers another address than
// it states, and listens over a second connection.
func TestListenerAtAnotherAddress(t *testing.T) {
	t.Parallel()
	r := newQuietRig(t)
	r.do("PUT", "/rollcall/v1/config?dataId=orders.yaml", strings.NewReader("a: 1"))
	for module, call := range map[string][2]string{
		"naming": {"InstanceRequest", `{"namespace":"public","serviceName":"orders","groupName":"DEFAULT_GROUP","type":"registerInstance",` +
			`"instance":{"ip":"10.0.0.1","port":80,"weight":1,"healthy":true,"enabled":true,"ephemeral":true}}`},
		"config": {grpcv2.ConfigListen, fmt.Sprintf(`{"listen":true,"configListenContexts":[{"group":"DEFAULT_GROUP","dataId":"orders.yaml","md5":"%x"}]}`, md5.Sum([]byte("a: 1")))},
	} {
		c := grpctest.Dial(t, r.Addr())
		stream := c.Open(t)
		stream.Send(t, grpctest.Message{
			Head: grpcv2.Head{Type: grpcv2.ConnectionSetup, ClientIP: "192.0.2.9"},
			Body: `{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"module":"` + module + `","AppName":"unknown"},"abilityTable":{}}`,
		})
		stream.Expect(t, grpcv2.SetupAck)
		c.Call(t, call[0], call[1])
	}
	if got := ask[opsv1.ConfigStatus](r, "config/status", "dataId=orders.yaml").Listeners; len(got) != 1 || got[0].Application != "orders" {
		t.Errorf("listeners: %+v", got)
	}
	got := ask[opsv1.Application](r, "application", "application=orders").Configs
	if len(got) != 1 || got[0].Uncertain || !slices.Equal(got[0].Listeners, []opsv1.ApplicationListener{{IP: "10.0.0.1", Version: 1, Current: true}}) {
		t.Errorf("configurations: %+v", got)
	}
}
