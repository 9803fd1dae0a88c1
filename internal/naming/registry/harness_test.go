package registry

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// wall0 is the initial wall clock of a test: 2026-11-30T00:00:00Z.
const wall0 = 1795996800000

// recorder is a sink that records the events of a store.
type recorder struct{ events []Event }

func (r *recorder) Emit(e *Event) { r.events = append(r.events, *e) }

// take returns the events since the last call, one line each.
func (r *recorder) take() []string {
	var lines []string
	for i := range r.events {
		lines = append(lines, eventLine(&r.events[i]))
	}
	r.events = nil
	return lines
}

// eventLine formats the main fields of an event, without the revision.
func eventLine(e *Event) string {
	var b strings.Builder
	b.WriteString(string(e.Kind))
	if e.Service != (ServiceKey{}) {
		b.WriteString(" " + e.Service.Name)
	}
	if i := e.Instance; i != nil {
		fmt.Fprintf(&b, " %s:%d/%s", i.IP, i.Port, i.Cluster)
	}
	return b.String()
}

// world is a store with a clock that the test controls.
type world struct {
	*Store
	t   *testing.T
	now command.Instant
	rec *recorder
}

func newWorld(t *testing.T) *world { return newWorldWith(t, DefaultConfig()) }

func newWorldWith(t *testing.T, cfg Config) *world {
	rec := &recorder{}
	return &world{Store: NewStore(cfg, rec), t: t, now: command.Instant{Wall: wall0}, rec: rec}
}

func (w *world) meta() Meta {
	return Meta{At: w.now, Cause: command.Cause{Kind: command.CauseRequest, API: "test"}}
}

// advance moves both clocks without letting anything expire.
func (w *world) advance(d time.Duration) {
	w.now.Lease += d
	w.now.Wall += d.Milliseconds()
}

// pass moves both clocks in one step and then runs expiry.
func (w *world) pass(d time.Duration) Due {
	w.advance(d)
	return w.Expire(w.now)
}

// propose applies a command as package naming does.
func (w *world) propose(c Command) (Result, error) {
	if r, ok := c.(*Register); ok && r.Owner.Kind == OwnerDurable {
		w.Prepare(r)
	}
	if err := w.Check(c); err != nil {
		return Result{}, err
	}
	return w.Apply(c)
}

// empty deregisters all instances of a service and deletes it.
func (w *world) empty(key ServiceKey) {
	w.t.Helper()
	for _, st := range w.InstanceStatuses(key, w.now) {
		for _, o := range st.Owners {
			w.must(&Deregister{Meta: w.meta(), Service: key, Owner: o.Owner, Instance: st.Instance.Key()})
		}
	}
	w.must(&DeleteService{Meta: w.meta(), Service: key})
}

func (w *world) must(c Command) Result {
	w.t.Helper()
	res, err := w.propose(c)
	if err != nil {
		w.t.Fatalf("%T: %v", c, err)
	}
	return res
}

// refuse applies a command and checks that it fails with the code.
func (w *world) refuse(c Command, code command.Code) {
	w.t.Helper()
	_, err := w.propose(c)
	var refusal *command.Error
	if !errors.As(err, &refusal) || refusal.Code != code {
		w.t.Fatalf("%T: got error %v, want code %d", c, err, code)
	}
}

// events checks the events since the last call.
func (w *world) events(want ...string) {
	w.t.Helper()
	if got := strings.Join(w.rec.take(), "\n"); got != strings.Join(want, "\n") {
		w.t.Errorf("events:\n%s\nwant:\n%s", got, strings.Join(want, "\n"))
	}
}

// orders is the service that most tests use.
func orders() ServiceKey { return named("orders") }

func named(name string) ServiceKey {
	return ServiceKey{Namespace: DefaultNamespace, Group: DefaultGroup, Name: name}
}

func at(ip string, port int32) InstanceKey {
	return InstanceKey{IP: ip, Port: port, Cluster: DefaultCluster}
}

func instanceAt(k InstanceKey) Instance {
	return Instance{IP: k.IP, Port: k.Port, Cluster: k.Cluster, Weight: 1, Healthy: true, Enabled: true}
}

var httpOwner, durableOwner = Owner{Kind: OwnerHTTP}, Owner{Kind: OwnerDurable}

func connection(id ClientID) Owner { return Owner{Kind: OwnerConnection, Client: id} }

// register registers an instance of orders for an owner. The functions change it before.
func (w *world) register(o Owner, k InstanceKey, change ...func(*Instance)) {
	w.t.Helper()
	w.registerIn(orders(), o, k, change...)
}

func (w *world) registerIn(svc ServiceKey, o Owner, k InstanceKey, change ...func(*Instance)) {
	w.t.Helper()
	i := instanceAt(k)
	for _, f := range change {
		f(&i)
	}
	w.must(&Register{Meta: w.meta(), Service: svc, Owner: o, Instance: i})
}

func (w *world) deregister(o Owner, k InstanceKey) {
	w.t.Helper()
	w.must(&Deregister{Meta: w.meta(), Service: orders(), Owner: o, Instance: k})
}

func (w *world) beat(k InstanceKey) BeatState {
	m := w.meta()
	m.Cause.Kind = command.CauseBeat
	return w.Beat(&Beat{Meta: m, Service: orders(), Instance: k})
}

// find returns an instance of orders from the view, or nil.
func (w *world) find(k InstanceKey) *Instance {
	v := w.View(orders())
	if v == nil {
		return nil
	}
	return v.Find(k)
}

func metadata(pairs ...string) func(*Instance) {
	m := map[string]string{}
	for n := 0; n < len(pairs); n += 2 {
		m[pairs[n]] = pairs[n+1]
	}
	return func(i *Instance) { i.Metadata = NewMetadata(m) }
}

func weight(w float64) func(*Instance) { return func(i *Instance) { i.Weight = w } }

func unhealthy(i *Instance) { i.Healthy = false }

func disabled(i *Instance) { i.Enabled = false }

// times sets heartbeat interval, heartbeat timeout and delete timeout in milliseconds;
// empty ones are omitted.
func times(interval, timeout, remove string) func(*Instance) {
	m := map[string]string{KeyBeatInterval: interval, KeyBeatTimeout: timeout, KeyDeleteTimeout: remove}
	for k, v := range m {
		if v == "" {
			delete(m, k)
		}
	}
	return func(i *Instance) { i.Metadata = NewMetadata(m) }
}

func udpSubscriber(addr string) *Subscriber {
	return &Subscriber{
		SubscriberKey: SubscriberKey{Addr: netip.MustParseAddrPort(addr), Agent: "Nacos-Java-Client:v1.4.8"},
		Service:       orders(), Protocol: ProtocolUDP,
	}
}

func grpcSubscriber(id ClientID) *Subscriber {
	return &Subscriber{
		SubscriberKey: SubscriberKey{Client: id, Addr: netip.MustParseAddrPort("10.0.0.9:5000")},
		Service:       orders(), Protocol: ProtocolGRPC,
	}
}

// fieldsOf returns the words of a buffer as strings that share its memory.
func fieldsOf(buf []byte) []string {
	return strings.Fields(unsafe.String(unsafe.SliceData(buf), len(buf)))
}
