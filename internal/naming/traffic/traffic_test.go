package traffic

import (
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"testing"

	"go.uber.org/goleak"

	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/naming/namingtest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

var (
	testCause    = namingtest.Cause()
	orders       = namingtest.Orders()
	key          = namingtest.Key
	registration = namingtest.Registration
	described    = namingtest.Described
	persistent   = namingtest.Persistent
	weighing     = namingtest.Weighing
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// rig is the controller of a standalone server. Package replica has the tests with a cluster.
type rig struct {
	*namingtest.Rig
	*Controller
}

func newRig(t *testing.T) *rig {
	r := namingtest.NewRig(t)
	c := New(r.Core, r.Store, nil)
	r.Events.Open(c)
	return &rig{r, c}
}

var errBehind = errors.New("the member cannot catch up")

type coreBehind struct{ Core }

func (coreBehind) Sync(context.Context) error { return errBehind }

func TestNothingIsDecidedWithOutdatedData(t *testing.T) {
	r := newRig(t)
	r.Register(registration(web))
	r.core = coreBehind{r.Core}
	errorOf := func(_ any, err error) error { return err }
	for name, err := range map[string]error{
		"PlanInstances":  errorOf(r.PlanInstances(t.Context(), Order{Action: Undrain}, orders, []registry.InstanceKey{web})),
		"PlanAddress":    errorOf(r.PlanAddress(t.Context(), Order{Action: Undrain}, machine, anyService)),
		"CountUndrained": errorOf(r.CountUndrained(t.Context(), &Plan{})),
		"RestartState":   errorOf(r.RestartState(t.Context(), firstRestart, machine, anyService, 0, nil)),
	} {
		if !errors.Is(err, errBehind) {
			t.Errorf("%s: got %v, want %v", name, err, errBehind)
		}
	}
}

// FuzzQuestions sends any question about callers and restarts to a member, and gives it any answer.
func FuzzQuestions(f *testing.F) {
	heartbeats := heartbeatQuestion{Leases: []registry.Lease{{Service: orders}}, Within: -1}
	memberstest.Seed(f, []drainedService{{Key: orders, Revision: 1, IsDubbo: true}, {}}, Callers{Subscribers: -1, Pending: 1},
		heartbeats, restartScope{IP: web.IP}, []restartReport{{}, {}})
	f.Fuzz(func(t *testing.T, message []byte) {
		var all memberstest.Cluster
		r := newRig(t)
		r.Controller = New(r.Core, r.Store, all.Add("a", "a:8848"))
		r.Register(registration(web))
		subscriber := registry.SubscriberKey{Addr: netip.MustParseAddrPort("10.0.0.9:9")}
		r.Must(r.Subscribe(t.Context(), testCause, &registry.Subscriber{SubscriberKey: subscriber, Service: orders, Protocol: registry.ProtocolUDP}))
		r.order(Order{Action: Drain, Restart: firstRestart}, machine)
		second := all.Add("b", "b:8848")
		for _, path := range []string{callAcknowledgements, callHeartbeats, callKeepAlives, callRestarts} {
			second.Tell(t, path, message)
		}
		r.restartsWithin(t.Context(), restartScope{IP: web.IP})
		r.recentKeepAlives(t.Context(), keepAliveQuestion{IDs: []string{firstRestart}})
		r.recentHeartbeats(t.Context(), heartbeats)
		callers := r.countCallers(t.Context(), []drainedService{{Key: orders}})
		if isInvalid := json.Unmarshal(message, new(Callers)) != nil; isInvalid != (len(callers.Unanswered) == 1) {
			t.Errorf("the callers are %+v", callers)
		}
	})
}
