package registry

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// lead moves both clocks and applies what is due, as the leader of a cluster does whose other
// members have heard nothing.
func (w *world) lead(d time.Duration) {
	w.t.Helper()
	w.advance(d)
	due := w.Overdue(w.now)
	for _, lease := range due.Leases {
		state, _ := w.LeaseState(lease)
		if c := w.Expiry(lease, w.now, w.now.Lease-state.Heard); c != nil {
			w.must(c)
		}
	}
	for _, c := range due.Others {
		w.must(c)
	}
}

func leaseOf(k InstanceKey) Lease { return Lease{orders(), k} }

func TestOverdueReportsAndChangesNothing(t *testing.T) {
	w := newWorld(t)
	w.register(httpOwner, port(1))
	w.register(httpOwner, port(2), func(i *Instance) { i.Marked = true })
	w.register(durableOwner, port(3))
	w.rec.take()
	for _, step := range []struct {
		pass time.Duration
		want []Lease
	}{
		{15 * time.Second, nil},
		{500 * time.Millisecond, []Lease{leaseOf(port(1))}},
		{500 * time.Millisecond, nil},
		{time.Second, []Lease{leaseOf(port(1))}}, // again, because no command was applied
	} {
		w.advance(step.pass)
		if got := w.Overdue(w.now).Leases; !slices.Equal(got, step.want) {
			t.Errorf("after %v: got %v, want %v", w.now.Lease, got, step.want)
		}
	}
	w.events()

	w.must(&SetSwitch{Meta: w.meta(), Entry: "check", Value: "false"})
	w.advance(time.Minute)
	if got := w.Overdue(w.now).Leases; len(got) != 0 {
		t.Errorf("with health checks switched off: got %v", got)
	}
}

func TestExpiryOfALease(t *testing.T) {
	const nothing, marked, removed = "", "15s without a beat", "30s without a beat"
	for _, tt := range []struct {
		name    string
		change  func(*Instance)
		owner   Owner
		keep    bool // expiry.remove is off
		silence time.Duration
		want    string
	}{
		{name: "at the timeout", silence: 15 * time.Second, want: nothing},
		{name: "after the timeout", silence: 15*time.Second + 1, want: marked},
		{name: "at the delete timeout", silence: 30 * time.Second, want: marked},
		{name: "after the delete timeout", silence: 30*time.Second + 1, want: removed},
		{name: "unhealthy already", change: unhealthy, silence: 20 * time.Second, want: nothing},
		{name: "without removal", keep: true, silence: time.Hour, want: marked},
		{name: "marked", change: func(i *Instance) { i.Marked = true }, silence: time.Hour, want: nothing},
		{name: "persistent", owner: durableOwner, silence: time.Hour, want: nothing},
	} {
		cfg := DefaultConfig()
		cfg.Expire = !tt.keep
		w := newWorldWith(t, cfg)
		i := instanceAt(port(1))
		if tt.change != nil {
			tt.change(&i)
		}
		w.must(&Register{Meta: w.meta(), Service: orders(), Owner: tt.owner, Instance: i, Changed: 7})
		got := w.Expiry(leaseOf(port(1)), w.now, tt.silence)
		want := ExpireLease{
			Meta:    Meta{At: w.now, Cause: command.Cause{Kind: command.CauseBeatLost, Detail: tt.want}},
			Service: orders(), Instance: port(1), Changed: 7, Remove: tt.want == removed,
		}
		if got != nil && got.Cause.DetailCode.Name() == "no-beat" {
			want.Cause.DetailCode = got.Cause.DetailCode
		}
		if (got == nil) != (tt.want == nothing) || got != nil && *got != want {
			t.Errorf("%s: got %+v, want %q", tt.name, got, tt.want)
		}
	}
}

func TestExpireLeaseSparesALaterRegistration(t *testing.T) {
	w := newWorld(t)
	w.must(&Register{Meta: w.meta(), Service: orders(), Instance: instanceAt(port(1)), Changed: 8})
	w.rec.take()
	for _, remove := range []bool{false, true} {
		w.must(&ExpireLease{Meta: w.meta(), Service: orders(), Instance: port(1), Changed: 7, Remove: remove})
	}
	w.events()
	for _, remove := range []bool{false, true} {
		w.must(&ExpireLease{Meta: w.meta(), Service: orders(), Instance: port(1), Changed: 8, Remove: remove})
	}
	if got := w.tally(); got != "unhealthy:01 removed:01" {
		t.Errorf("got %s", got)
	}
}

func TestHeartbeatAtAnotherMemberCounts(t *testing.T) {
	w := newWorld(t)
	w.must(&Register{Meta: w.meta(), Service: orders(), Instance: instanceAt(port(1)), Agent: "sdk"})
	w.register(durableOwner, port(2))
	w.rec.take()
	w.Heard(leaseOf(port(1)), 10*time.Second)
	w.Heard(leaseOf(port(1)), 5*time.Second) // a late report
	if got, _ := w.LeaseState(leaseOf(port(1))); got != (LeaseState{Heard: 10 * time.Second, Timeout: 15 * time.Second, Agent: "sdk"}) {
		t.Errorf("got %+v", got)
	}
	if _, ok := w.LeaseState(leaseOf(port(2))); ok {
		t.Error("a persistent instance has a lease")
	}
	w.lead(25 * time.Second)
	w.expect("15 s after the heartbeat", "")
	w.lead(time.Second)
	w.expect("16 s after it", "unhealthy:01")
}

func TestBrakeOfALeader(t *testing.T) {
	w := newWorld(t)
	w.fleet(10)
	w.lead(16 * time.Second)
	w.expect("after the timeout", "unhealthy:10")
	w.lead(15 * time.Second)
	w.expect("after the delete timeout", "expiry-held:01")
	if got := w.HeldServices(); !slices.Equal(got, []ServiceKey{orders()}) {
		t.Errorf("held: %v", got)
	}
	w.lead(30 * time.Second)
	w.expect("after another one", "expiry-released:01 removed:10")
	if got := w.HeldServices(); len(got) != 0 {
		t.Errorf("still held: %v", got)
	}
}

func TestLeaderRemovesOnlyUnusedServices(t *testing.T) {
	w := newWorld(t)
	names := []string{"configured", "empty", "refilled"}
	for _, name := range names {
		w.registerIn(named(name), httpOwner, port(1))
		w.must(&Deregister{Meta: w.meta(), Service: named(name), Instance: port(1)})
	}
	w.must(&ChangeService{Meta: w.meta(), Service: named("configured")})
	w.registerIn(named("refilled"), durableOwner, port(1))
	w.rec.take()
	memory := DefaultConfig().EmptyServiceMemory
	w.lead(memory - time.Second)
	w.events()
	w.advance(time.Second)
	if got := w.Overdue(w.now).Others; len(got) != 1 {
		t.Errorf("due: %+v", got)
	}
	w.lead(overdueAgain) // the command is made again until it is applied
	w.events("service removed empty")

	for _, name := range names { // a command may arrive after the service is in use again
		w.must(&CleanService{Meta: w.meta(), Service: named(name)})
		w.RemoveEmpty(named(name), w.meta())
	}
	w.events()
	w.must(&Deregister{Meta: w.meta(), Service: named("refilled"), Owner: durableOwner, Instance: port(1)})
	w.rec.take()
	w.lead(memory)
	w.events("service removed refilled")
}

func TestLeaderEndsOverridesOfGoneInstances(t *testing.T) {
	w := newWorld(t)
	w.changeOverride(OverrideChange{Target: port(1), Set: Override{Enabled: new(false)}})
	w.rec.take()
	w.lead(DefaultConfig().OverrideMemory - 1)
	w.events()
	w.lead(1)
	w.expectOverride(port(1), nil)
}

func TestLeaseEndsWithTheShorterTimeout(t *testing.T) {
	w := newWorld(t)
	w.register(httpOwner, port(1), times("", "20000", "10000"))
	if got, _ := w.LeaseState(leaseOf(port(1))); got.Timeout != 10*time.Second {
		t.Errorf("got %+v", got)
	}
}

// A member that does not lead never calls Overdue.
func TestPruneFreesRemovedServices(t *testing.T) {
	w := newWorld(t)
	removed := ServiceKey{Namespace: DefaultNamespace, Group: DefaultGroup, Name: "removed"}
	empty := ServiceKey{Namespace: DefaultNamespace, Group: DefaultGroup, Name: "empty"}
	instance := Instance{IP: "10.0.0.1", Port: 1, Cluster: DefaultCluster}
	for _, key := range []ServiceKey{removed, empty} {
		w.must(&Register{Meta: w.meta(), Service: key, Owner: Owner{Kind: OwnerHTTP}, Instance: instance})
		w.must(&Deregister{Meta: w.meta(), Service: key, Owner: Owner{Kind: OwnerHTTP}, Instance: instance.Key()})
	}
	w.advance(time.Minute)
	w.must(&CleanService{Meta: w.meta(), Service: removed})
	w.Prune(w.now)
	if slices.ContainsFunc(w.shard(removed).emptied, func(svc *service) bool { return svc.key == removed }) {
		t.Error("the store still refers to the removed service")
	}
	w.advance(overdueAgain)
	if due := w.Overdue(w.now).Others; len(due) != 1 {
		t.Errorf("as the leader, the member finds %d commands due, want the removal of the empty service", len(due))
	}
}
