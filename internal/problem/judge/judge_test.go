package judge

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// The scenarios of package detect test the rules. These tests cover what the judge remembers, saves and forgets.

var (
	crash   = command.Cause{Kind: command.CauseDisconnect, API: "grpc", From: netip.IPv6Loopback()}
	silence = command.Cause{Kind: command.CauseBeatLost}
	request = command.Cause{Kind: command.CauseRequest, API: "grpc", Op: "deregister"}
)

// world is a judge with the registrations that it has been told of.
type world struct {
	*Judge
	time       int64
	registered map[string]Change
}

func newWorld() *world {
	return &world{Judge: New(), time: 1000 * day, registered: map[string]Change{}}
}

func serviceNamed(name string) registry.ServiceKey {
	return registry.ServiceKey{Namespace: "public", Group: "g", Name: name}
}

func (w *world) put(service string, i registry.Instance, cause command.Cause) (id string) {
	c := Change{Kind: registry.InstanceRegistered, At: w.time, Cause: cause, Service: serviceNamed(service), Instance: &i, Client: registry.ClientID(i.IP)}
	id = fmt.Sprint(service, i.Key())
	w.registered[id] = c
	w.Apply(&c)
	return id
}

func (w *world) start(service, ip string) (id string) {
	return w.put(service, registry.Instance{IP: ip, Cluster: "c", Healthy: true, Enabled: true, Weight: 1}, request)
}

func (w *world) remove(id string, cause command.Cause) {
	c := w.registered[id]
	delete(w.registered, id)
	c.Kind = registry.InstanceRemoved
	c.At = w.time
	c.Cause = cause
	w.Apply(&c)
}

func (w *world) pass(d int64) Result {
	w.time += d
	return w.Round(Moment{Now: w.time, Config: func(catalog.Key) *catalog.Config { return nil }})
}

func (w *world) sync() {
	w.Sync(w.time, func(yield func(*Change) bool) {
		for _, id := range slices.Sorted(maps.Keys(w.registered)) {
			c := w.registered[id]
			c.At = w.time
			if !yield(&c) {
				return
			}
		}
	})
}

func (w *world) restart(t *testing.T) {
	var data bytes.Buffer
	err := w.Save(&data)
	if err == nil {
		w.Judge, err = Load(data.Bytes())
	}
	if err != nil {
		t.Fatal(err)
	}
	w.sync()
}

// checkCounts compares what the judge has counted with the registrations.
func (w *world) checkCounts(t *testing.T) {
	t.Helper()
	available := map[string]int{}
	for _, c := range w.registered {
		if c.Instance.IsAvailable() && c.Instance.Site() == "" {
			available[c.Service.Name+"/"+c.Instance.Cluster]++
		}
	}
	registrations := 0
	for key, svc := range w.services {
		for _, cl := range svc.Clusters {
			registrations += len(cl.available) + len(cl.unavailable) + len(cl.copies)
			if want := available[key.Name+"/"+cl.Name]; len(cl.available) != want || cl.Served != (want > 0) {
				t.Fatalf("the cluster %s of %s is %+v, want %d available", cl.Name, key.Name, cl, want)
			}
		}
	}
	judged := slices.DeleteFunc(slices.Clone(w.appsByAge), func(a *app) bool { return a.isForgotten })
	if len(judged) != len(w.apps) || slices.ContainsFunc(judged, func(a *app) bool { return w.apps[a.Key] != a }) {
		t.Fatalf("a round would look at %v, want %v", judged, w.apps)
	}
	departed := 0
	for _, a := range w.apps {
		up := 0
		for i, inst := range a.Instances {
			if i > 0 && a.Instances[i-1].address().compare(inst.address()) > 0 || !slices.Contains(w.hosts.at(inst.IP), inst) {
				t.Fatalf("%s has not indexed the instance %+v", a.Key, inst)
			}
			if inst.Up != (inst.available > 0) || inst.Up && inst.Missing {
				t.Fatalf("%s has the instance %+v", a.Key, inst)
			}
			if inst.Up {
				up++
			}
		}
		if up != int(a.up) {
			t.Fatalf("%s has counted %d instances, want %d", a.Key, a.up, up)
		}
		departed += len(a.Instances) - up
	}
	if registrations != len(w.registered) || w.departed != departed {
		t.Fatalf("got %d registrations and %d departures, want %d and %d", registrations, w.departed, len(w.registered), departed)
	}
}

func (w *world) checkEmpty(t *testing.T) {
	t.Helper()
	atHosts := 0
	for _, b := range &w.hosts.buckets {
		atHosts += len(b)
	}
	sizes := []int{len(w.apps), len(w.appsByAge), len(w.services), atHosts, len(w.clients), len(w.relays), w.departed, len(w.ends)}
	if slices.Max(sizes) != 0 {
		t.Errorf("the judge remembers %v", sizes)
	}
}

func TestRandomChanges(t *testing.T) {
	for seed := range uint64(30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
			w := newWorld()
			for range 600 {
				service := pick("a", "b", "c")
				ids := slices.Sorted(maps.Keys(w.registered))
				switch n := random.IntN(20); {
				case n < 6:
					w.put(service, registry.Instance{
						IP: pick("1", "2", "3"), Cluster: pick("x", "y"), Healthy: random.IntN(5) > 0, Enabled: random.IntN(5) > 0, Weight: 1,
						Metadata: registry.NewMetadata(map[string]string{"application": pick("", "a", "shop")}),
						Rare:     &registry.Rare{Site: pick("", "", "", "west")},
					}, request)
				case n < 13 && len(ids) > 0:
					w.remove(pick(ids...), []command.Cause{crash, silence, request}[random.IntN(3)])
				case n == 13:
					w.RecordDemand(&Demand{Service: serviceNamed(service), Clusters: pick("", "x", "x,y"), At: w.time})
				case n == 14:
					w.DeleteService(serviceNamed(service), "alice")
				case n == 15 && len(ids) > 0:
					delete(w.registered, pick(ids...)) // its event is dropped
					w.sync()
				case n == 16:
					w.restart(t)
				default:
					w.pass([]int64{second, minute, hour, day, emptyRetention}[random.IntN(5)])
				}
				w.checkCounts(t)
			}
			for id := range w.registered {
				w.remove(id, crash)
			}
			for range 4 {
				w.pass(emptyRetention)
			}
			w.checkEmpty(t)
		})
	}
}

func TestOutageIsForgottenAnHourAfterItsLastCaller(t *testing.T) {
	w := newWorld()
	id := w.start("orders", "1")
	w.pass(30 * day)
	w.RecordDemand(&Demand{Service: serviceNamed("orders"), At: w.time})
	w.remove(id, crash)
	w.pass(second)
	for range 48 {
		w.RecordDemand(&Demand{Service: serviceNamed("orders"), At: w.time})
		w.pass(30 * minute)
	}
	if r := w.pass(29 * minute); len(r.Incidents) != 1 || len(r.Ends) != 0 {
		t.Fatalf("got %+v, want the outage", r)
	}
	if r := w.pass(minute); len(r.Incidents) != 0 || len(r.Ends) != 1 || r.Ends[0].Reason != problem.Forgotten {
		t.Fatalf("got %+v, want the outage to be forgotten", r)
	}
}

func TestCallerReturnsAfterTheWeekend(t *testing.T) {
	w := newWorld()
	w.remove(w.start("orders", "1"), request)
	for range 3 {
		w.pass(day)
	}
	caller := Caller{Connection: 7, Since: w.time}
	w.pass(warningTime)
	w.RecordDemand(&Demand{Service: serviceNamed("orders"), At: w.time, Caller: caller})
	if r := w.pass(second); len(r.Incidents) != 1 {
		t.Fatalf("got %+v, want the outage", r)
	}
}

// The server is killed after the provider has crashed, and before it has saved the judge's state again.
func TestOutageAfterTheLastSaveIsFound(t *testing.T) {
	w := newWorld()
	id := w.start("orders", "1")
	w.pass(hour)
	delete(w.registered, id)
	w.restart(t)
	w.pass(second)
	w.pass(warningTime)
	w.RecordDemand(&Demand{Service: serviceNamed("orders"), At: w.time, Caller: Caller{Connection: 7, Since: 1}})
	if r := w.pass(second); len(r.Incidents) != 1 || r.Incidents[0].Last.How != Vanished {
		t.Fatalf("got %+v, want the outage", r)
	}
}

func TestLoadTestLeavesNothingBehind(t *testing.T) {
	w := newWorld()
	for i := range manyDeparted + 1 {
		w.remove(w.start(fmt.Sprint(i%(manyEmpty+1)), fmt.Sprint(i)), request)
	}
	w.pass(second)
	w.pass(2 * sweepEvery)
	w.checkEmpty(t)
}

func TestFullHostPrefersRegisteredInstances(t *testing.T) {
	w := newWorld()
	w.start("other", "2")
	w.remove(w.start("gone", "1"), request)
	for i := range maxAtHost + 1 {
		w.start(fmt.Sprint(i), "1")
	}
	there := w.hosts.at("1")
	if len(there) != maxAtHost || there[0].app.Key.Name != "0" || there[maxAtHost-1].app.Key.Name != fmt.Sprint(maxAtHost-1) {
		t.Errorf("got %d instances from %s on, want the first %d that are registered", len(there), there[0].app.Key.Name, maxAtHost)
	}
}

func TestInstanceKeepsItsNewestConnections(t *testing.T) {
	w := newWorld()
	c := w.registered[w.start("orders", "1")]
	for i := range 2 * maxClients {
		c.Client = registry.ClientID(fmt.Sprint("client-", i))
		w.Apply(&c)
	}
	for i := range 2 * maxClients {
		known := w.Describe(registry.ClientID(fmt.Sprint("client-", i)), "", "").Registered != nil
		if known != (i >= maxClients) {
			t.Errorf("connection %d: known is %v", i, known)
		}
	}
}

// Dubbo registers the ports of two protocols over one connection, and then one of the ports over another.
func TestPortsOfAnEarlierConnectionAreOneProcess(t *testing.T) {
	w := newWorld()
	for _, port := range []int32{20882, 20883} {
		id := w.put("prices", registry.Instance{IP: "1", Port: port, Healthy: true, Enabled: true, Weight: 1}, request)
		if c := w.registered[id]; port == 20883 {
			c.Client = "second"
			w.Apply(&c)
		}
	}
	w.pass(establishedTime)
	for id := range w.registered {
		w.remove(id, crash)
	}
	if missing := w.Census()[0].Missing; len(missing) != 1 {
		t.Errorf("got the missing processes %+v, want one", missing)
	}
}

func FuzzLoad(f *testing.F) {
	w := newWorld()
	w.start("stock", "1")
	id := w.start("orders", "2")
	w.RecordDemand(&Demand{Service: serviceNamed("orders"), At: w.time})
	w.RecordListen(Listen{Key: catalog.Key{DataID: "a"}, IP: "2"})
	w.remove(id, crash)
	w.pass(second)
	var seed bytes.Buffer
	if err := w.Save(&seed); err != nil {
		f.Fatal(err)
	}
	f.Add(seed.Bytes())
	f.Fuzz(func(t *testing.T, data []byte) {
		loaded, err := Load(data)
		if err != nil {
			return
		}
		w := newWorld()
		w.Judge = loaded
		w.sync()
		w.remove(w.start("orders", "2"), crash)
		w.pass(second)
		w.pass(day)
		if err := w.Save(io.Discard); err != nil {
			t.Error(err)
		}
	})
}

func TestClockIsSetBack(t *testing.T) {
	w := newWorld()
	id := w.start("orders", "1")
	w.pass(hour)
	w.remove(id, request)
	wait := func(d int64) (r Result) {
		for end := w.time + d; w.time < end; {
			w.RecordDemand(&Demand{Service: serviceNamed("orders"), At: w.time})
			r = w.pass(second)
		}
		return r
	}
	wait(2 * minute)
	w.pass(-8 * hour)
	if r := wait(4 * minute); len(r.Incidents) != 1 || r.Incidents[0].Severity != problem.Critical {
		t.Fatalf("got %+v, want a critical incident", r)
	}
}

// The registry does not know an empty service, so reading the registry anew after the step would lose this outage.
func TestClockIsSetBackBeforeAProblemOpens(t *testing.T) {
	w := newWorld()
	w.remove(w.start("orders", "1"), crash)
	w.pass(2 * minute)
	w.pass(-8 * hour)
	w.RecordDemand(&Demand{Service: serviceNamed("orders"), At: w.time})
	if r := w.pass(second); len(r.Incidents) != 1 {
		t.Fatalf("got %+v, want the outage", r)
	}
}

// The text is what v0.4.0 saves for an application that is down.
func TestStateOfRelease4(t *testing.T) {
	const key = `"key":{"namespace":"public","group":"g","name":"orders"}`
	const last = `{"how":"disconnected","at":86400000000,"ip":"1","failing":false}`
	loaded, err := Load([]byte(`{"now":86400000000,"apps":[{` + key + `,"provides":[{"service":"orders"}],"quits":[1,2,3],"incident":` +
		`{"app":{},"since":1,"state":5,"last":` + last + `,"entries":[{"service":"orders","state":5,"last":` + last + `,"lastBad":86400000000}]}}],` +
		`"services":[{"key":{"ns":"public","group":"g","service":"orders"},"clusters":[]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	w := newWorld()
	w.Judge = loaded
	w.sync()
	if r := w.pass(second); len(r.Incidents) != 1 || r.Incidents[0].Entries[0].Severity != problem.Critical {
		t.Fatalf("got %+v, want a critical incident", r)
	}
}

// loadStopOfRelease4 returns a world with what v0.4.0 saves some time after a stop, and some time after the last demand.
func loadStopOfRelease4(t *testing.T, sinceStop, sinceDemand int64) *world {
	w := newWorld()
	last := fmt.Sprintf(`{"how":"deregistered","at":%d}`, w.time-sinceStop)
	state := fmt.Sprintf(`{"now":%[1]d,
		"apps":[{"key":{"namespace":"public","group":"g","name":"orders"},"provides":[{"service":"orders"}],
			"incident":{"app":{},"since":1,"bad":%[2]d,"failures":1,"state":2,"last":%[3]s,
				"entries":[{"service":"orders","state":2,"last":%[3]s,"lastBad":%[1]d}]}}],
		"services":[{"key":{"ns":"public","group":"g","service":"orders"},"clusters":[{"name":"c","app":"orders","last":%[3]s}],
			"demands":[{"at":%[4]d,"caller":{"connection":7,"since":1}}]}]}`,
		w.time, sinceStop, last, w.time-sinceDemand)
	var err error
	if w.Judge, err = Load([]byte(state)); err != nil {
		t.Fatal(err)
	}
	w.sync()
	return w
}

// v0.4.0 counts neither the time without an instance nor that of the callers. The first is derived, and the second
// begins with the upgrade.
func TestOutageOfRelease4KeepsItsTime(t *testing.T) {
	w := loadStopOfRelease4(t, 4*minute, 30*second)
	caller := Caller{Connection: 8, Since: w.time} // it has moved to another member
	for down := 4*minute + second; down < 10*minute; down += second {
		w.RecordDemand(&Demand{Service: serviceNamed("orders"), At: w.time, Caller: caller})
		in := w.pass(second).Incidents[0]
		if in.DownTime != down {
			t.Fatalf("the time without an instance is %d ms, want %d", in.DownTime, down)
		}
		isCritical := in.Severity == problem.Critical
		if waited := down - 4*minute; isCritical && waited < criticalTime || !isCritical && waited > criticalTime+5*second {
			t.Fatalf("the severity after %d ms is %s", down, in.Severity)
		}
	}
}

func TestOutageOfRelease4WithoutCallersStaysAWarning(t *testing.T) {
	w := loadStopOfRelease4(t, 7*minute, 4*minute)
	if r := w.pass(second); len(r.Incidents) != 1 || r.Incidents[0].Severity != problem.Warning {
		t.Fatalf("got %+v, want a warning", r)
	}
}

// The text is what v0.5.0 saves when one process runs, two are lost, one is lost after a spare has started, and one is stopped.
func TestShortageOfRelease5StaysOpen(t *testing.T) {
	w := newWorld()
	w.start("orders", "1")
	since := w.time - 2*hour
	loss := fmt.Sprintf(`"how":"disconnected","at":%d`, since)
	state := fmt.Sprintf(`{"now":%[1]d,
		"apps":[{"key":{"namespace":"public","group":"g","name":"orders"},"provides":[{"service":"orders"}],
			"instances":[{"ip":"1","up":true,"started":1},{"ip":"2","vacant":true,"left":{%[3]s}},{"ip":"3","vacant":true,"left":{%[3]s}},
				{"ip":"4","left":{%[3]s,"preceded":true}},{"ip":"5","vacant":true,"left":{"how":"stopped","at":%[1]d}}],
			"incident":{"app":{},"since":%[2]d,"bad":7200000,"down":30000,"failures":1,"state":1,"severity":"warning","last":{%[3]s},
				"entries":[{"service":"orders","state":1,"severity":"warning","last":{%[3]s},"lastBad":%[1]d}]}}],
		"services":[{"key":{"ns":"public","group":"g","service":"orders"},"clusters":[],"demands":[{"at":%[1]d}]}]}`, w.time, since, loss)
	var err error
	if w.Judge, err = Load([]byte(state)); err != nil {
		t.Fatal(err)
	}
	w.sync()
	for range 3 {
		in := w.pass(5 * minute).Incidents[0]
		if in.Recovering || in.Lost != 3 || in.Size != 4 || in.Since != since || in.DownTime != 30*second {
			t.Fatalf("got %+v, want 3 of 4 processes lost, with the saved times", in)
		}
		w.restart(t)
	}
}

func TestEmptyServiceBelongsToItsLastProvider(t *testing.T) {
	for _, setBack := range []int64{0, hour} {
		w := newWorld()
		const service = "providers:com.example.Orders::"
		provide := func(app, ip string) (id string) {
			metadata := registry.NewMetadata(map[string]string{"application": app, "dubbo": "2.0.2", "side": "provider"})
			return w.put(service, registry.Instance{IP: ip, Cluster: "c", Healthy: true, Enabled: true, Weight: 1, Metadata: metadata}, request)
		}
		shop := provide("shop", "10.0.0.1")
		w.pass(minute)
		laptop := provide("laptop", "10.8.0.1")
		w.pass(5 * second)
		w.remove(laptop, request)
		w.time -= setBack
		w.FollowClock(w.time)
		w.pass(5 * second)
		w.remove(shop, crash)
		if got := w.ProviderOf(serviceNamed(service)).Name; got != "shop" {
			t.Errorf("with a clock that was %d ms ahead, the provider is %s, want shop", setBack, got)
		}
	}
}
