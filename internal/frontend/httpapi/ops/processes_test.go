package ops_test

import (
	"crypto/md5"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// connectAs opens a connection that states an address and the name of an application.
func connectAs(r *rig, module, ip, name string) *grpctest.Client {
	r.t.Helper()
	c := grpctest.Dial(r.t, r.Addr())
	stream := c.Open(r.t)
	stream.Send(r.t, grpctest.Message{
		Head: grpcv2.Head{Type: grpcv2.ConnectionSetup, ClientIP: ip},
		Body: `{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"module":"` + module + `","AppName":"` + name + `"},"abilityTable":{}}`,
	})
	stream.Expect(r.t, grpcv2.SetupAck)
	return c
}

func registerOver(r *rig, c *grpctest.Client, service, ip string, port int) {
	r.t.Helper()
	c.Call(r.t, "InstanceRequest", fmt.Sprintf(`{"namespace":"public","serviceName":%q,"groupName":"DEFAULT_GROUP","type":"registerInstance",`+
		`"instance":{"ip":%q,"port":%d,"weight":1,"healthy":true,"enabled":true,"ephemeral":true}}`, service, ip, port))
}

func TestProcessWithTwoPortsCountsOnce(t *testing.T) {
	t.Parallel()
	r := newQuietRig(t)
	startDubbo(r, "pay", "10.0.0.2")
	registerOver(r, connectAs(r, "naming", "10.0.0.2", "unknown"), "pay", "10.0.0.2", 8081)
	shared := startDubbo(r, "pay", "10.0.0.1")
	registerOver(r, shared, "pay-http", "10.0.0.1", 8081)

	all := ask[opsv1.Applications](r, "applications")
	if all.Total != 1 || all.Processes != (opsv1.ProcessCount{Total: 2, Available: 2}) || all.Size.Instances != 4 {
		t.Errorf("got %+v, want one application with 2 processes at 4 addresses", all)
	}
	if points := ask[opsv1.Timeline](r, "applications/timeline", "application=pay").Points; points[len(points)-1].Healthy != 2 {
		t.Errorf("got the timeline %+v, want it to end with 2", points)
	}
	shared.Close()
	waittest.Until(t, "one process is missing", func() bool {
		a := ask[opsv1.Application](r, "application", "application=pay")
		return a.Summary.Processes == opsv1.ProcessCount{Total: 2, Available: 1, Missing: 1} && slices.Equal(a.Processes[0].Ports, []int32{8081, 20880})
	})
	for _, s := range ask[opsv1.Services](r, "services").Services {
		if s.Missing > 1 {
			t.Errorf("got %+v, want at most one missing instance", s)
		}
	}
}

func TestDubboConsumerIsNotTakenForItsNeighbor(t *testing.T) {
	t.Parallel()
	r := newQuietRig(t)
	const ip = "10.0.0.1"
	stock := startDubbo(r, "stock", "10.0.0.2")
	registerOver(r, connectAs(r, "naming", ip, "unknown"), "system", ip, 80)
	connectAs(r, "naming", ip, "unknown").Call(t, "SubscribeServiceRequest",
		`{"namespace":"public","serviceName":"providers:stock.A::","groupName":"DEFAULT_GROUP","subscribe":true}`)
	connectAs(r, "config", ip, "unknown").Call(t, grpcv2.ConfigListen, `{"listen":true,"configListenContexts":[{"group":"g","dataId":"job.migration"}]}`)

	// The names come from the detector of problems, which learns of a registration after its answer.
	waittest.Until(t, "both providers are named", func() bool {
		clients := ask[opsv1.Clients](r, "clients").Clients
		return slices.ContainsFunc(clients, func(c opsv1.Client) bool { return c.Application == "stock" }) &&
			slices.ContainsFunc(clients, func(c opsv1.Client) bool { return c.Application == "system" })
	})
	if a := ask[opsv1.Application](r, "application", "application=system"); len(a.Callees)+len(a.Configs) != 0 {
		t.Errorf("got %+v, want neither callees nor configurations", a)
	}
	var names []string
	for _, c := range ask[opsv1.Clients](r, "clients").Clients {
		names = append(names, c.Application)
	}
	if slices.Sort(names); !slices.Equal(names, []string{"", "job", "stock", "system"}) {
		t.Errorf("the clients belong to %q", names)
	}
	stock.Close()
	waittest.Until(t, "the problem names the consumer's address", func() bool {
		incidents := ask[opsv1.Problems](r, "problems").Incidents
		return len(incidents) == 1 && incidents[0].Callers != nil && slices.Equal(incidents[0].Callers.Names, []string{ip})
	})
}

func TestListenersOnASharedMachine(t *testing.T) {
	t.Parallel()
	r := newQuietRig(t)
	const ip = "10.0.0.1"
	registerOver(r, connectAs(r, "naming", ip, "unknown"), "job", ip, 81)
	registerOver(r, connectAs(r, "naming", ip, "unknown"), "job-admin", ip, 82)
	for _, l := range [][]string{{"unknown", "common.yml", "job-dev.yml"}, {"unknown", "common.yml", "job-admin-dev.yml"}, {"unknown", "rules"}, {"mail", "job.yml"}} {
		c := connectAs(r, "config", ip, l[0])
		for _, dataID := range l[1:] {
			r.do("PUT", "/rollcall/v1/config?dataId="+dataID, strings.NewReader("a: 1"))
			c.Call(t, grpcv2.ConfigListen, fmt.Sprintf(`{"listen":true,"configListenContexts":[{"group":"DEFAULT_GROUP","dataId":%q,"md5":"%x"}]}`, dataID, md5.Sum([]byte("a: 1"))))
		}
	}
	a := ask[opsv1.Application](r, "application", "application=job")
	var got []string
	for _, c := range a.Configs {
		got = append(got, fmt.Sprint(c.DataID, " ", len(c.Listeners)))
	}
	slices.Sort(got)
	if want := []string{"common.yml 1", "job-dev.yml 1"}; !slices.Equal(got, want) || a.UnlinkedListeners != 1 {
		t.Errorf("got %q and %d unlinked listeners, want %q and 1", got, a.UnlinkedListeners, want)
	}
}

func TestMirrorIsNoCaller(t *testing.T) {
	t.Parallel()
	r := newQuietRig(t)
	r.register("serviceName=mail", "ip=10.0.0.4", "port=25", "ephemeral=false")
	for _, name := range []string{opsv1.MirrorApp, "shop"} {
		connectAs(r, "naming", "10.0.0.9", name).Call(t, "SubscribeServiceRequest", `{"namespace":"public","serviceName":"mail","groupName":"DEFAULT_GROUP","subscribe":true}`)
	}
	if got := describeMap(ask[opsv1.ApplicationMap](r, "applications/map")); got != "shop 0/0 +0, mail 1/1 +0, shop>mail" {
		t.Errorf("got the map %s", got)
	}
}

func TestHistoryNamesApplications(t *testing.T) {
	t.Parallel()
	r := newQuietRig(t)
	c := startDubbo(r, "pay", "10.0.0.1")
	registerOver(r, c, "providers:Nameless::", "10.0.0.1", 20881)
	registerOver(r, c, "web", "10.0.0.1", 8080)
	page := ask[opsv1.History](r, "history", "applications=true", "kind=registered", "since=24h")
	var names []string
	for _, e := range page.Events {
		names = append(names, e.Instance.Application)
		if e.Instance.Metadata != nil {
			t.Errorf("%s has the metadata %v, want none", e.Service.Service, e.Instance.Metadata)
		}
	}
	if want := []string{"web", "", "pay", "pay", "pay"}; !slices.Equal(names, want) {
		t.Errorf("got the applications %q, want %q", names, want)
	}
	if page.Begins == 0 {
		t.Error("the answer does not say that the history is shorter than a day")
	}
	if covered := ask[opsv1.History](r, "history", "applications=true", fmt.Sprint("since=", page.Begins)); covered.Begins != 0 {
		t.Errorf("got the beginning %d for a period that the history covers, want none", covered.Begins)
	}
}
