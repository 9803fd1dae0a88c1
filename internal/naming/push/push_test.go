package push

import (
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestFirstChangeIsPushedAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		time.Sleep(time.Minute)
		h.register(service1(0), 1, 1)
		synctest.Wait()
		calls := r.all()
		if len(calls) != 1 || calls[0].at != time.Minute || calls[0].revision != h.store.View(service1(0)).Revision {
			t.Fatalf("got %+v, want one push of the current view at once", calls)
		}
		time.Sleep(time.Minute)
		if n := len(r.all()); n != 1 {
			t.Errorf("%d pushes for one change, want 1", n)
		}
	})
}

func TestWindow(t *testing.T) {
	for _, test := range []struct {
		name    string
		changes []int // milliseconds
		backlog time.Duration
		want    []time.Duration
	}{
		{"burst", []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}, 0, ms(0, 10)},
		{"two far apart", []int{0, 100}, 0, ms(0, 100)},
		{"second change just before the window ends", []int{0, 9}, 0, ms(0, 10)},
		{"second change just after the window", []int{0, 12}, 0, ms(0, 12)},
		{"one change per window", []int{0, 1, 11, 21, 31}, 0, ms(0, 10, 20, 30, 40)},
		{"several changes per window double it", []int{0, 1, 2, 11, 12, 31, 32, 71, 72, 151}, 0, ms(0, 10, 30, 70, 150, 310)},
		{"a window without changes resets it", []int{0, 1, 2, 100, 101}, 0, ms(0, 10, 100, 110)},
		{"a slow push makes it longer", []int{0, 10}, 30 * time.Millisecond, ms(0, 300)},
		{"MaxWindow limits it", []int{0, 10}, time.Hour, ms(0, 500)},
	} {
		t.Run(test.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, h *rig, r *recorder) {
				r.backlog = test.backlog
				for i, at := range test.changes {
					time.Sleep(time.Until(r.start.Add(time.Duration(at) * time.Millisecond)))
					h.register(service1(0), 1, float64(i+1))
				}
				time.Sleep(time.Minute)
				if got := r.times(); !closeTo(got, test.want) {
					t.Errorf("pushed at %v, want %v", got, test.want)
				}
				calls := r.all()
				if last := calls[len(calls)-1]; last.revision != h.store.View(service1(0)).Revision {
					t.Errorf("the last push has revision %d, want the last one", last.revision)
				}
				if want := len(test.changes) + 1; h.seen.changes != want { // and the creation of the service
					t.Errorf("observed %d changes, want %d", h.seen.changes, want)
				}
				if n := h.pusher.Pending(); n != 0 {
					t.Errorf("%d services pending, want 0", n)
				}
			})
		})
	}
}

// slack is how late a push may be, in fake time.
const slack = time.Millisecond

// closeTo reports whether each time is at most slack later than the wanted one.
func closeTo(got, want []time.Duration) bool {
	return slices.EqualFunc(got, want, func(g, w time.Duration) bool {
		return g >= w && g <= w+slack
	})
}

func TestStreamOfChanges(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		for i := range 2000 { // one each 5 ms for 10 s
			h.register(service1(0), 1, float64(i+1))
			time.Sleep(5 * time.Millisecond)
		}
		time.Sleep(time.Second)
		times := r.times()
		if len(times) < 50 || len(times) > 60 {
			t.Errorf("%d pushes in 10 s, want about five a second after the start", len(times))
		}
		for i := 1; i < len(times); i++ {
			if gap := times[i] - times[i-1]; gap > 200*time.Millisecond+slack {
				t.Errorf("a gap of %v between pushes", gap)
			}
		}
	})
}

// New instances of a growing service wait no longer than other changes, however busy the senders are.
func TestGrowingServiceIsPushedWithinMaxWindow(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		r.backlog = time.Hour
		for port := range int32(4) {
			h.register(service1(0), port+1, 1)
			time.Sleep(400 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		if got, want := r.times(), ms(0, 500, 1000, 1500); !closeTo(got, want) {
			t.Errorf("pushed at %v, want %v", got, want)
		}
	})
}

func TestChangeDuringPushIsNotLost(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		weight := 1.0
		r.during = func(key registry.ServiceKey) {
			if weight < 3 {
				weight++
				h.register(key, 1, weight)
			}
		}
		h.register(service1(0), 1, weight)
		time.Sleep(time.Minute)
		calls := r.all()
		if len(calls) != 3 || calls[2].revision != h.store.View(service1(0)).Revision {
			t.Errorf("got %+v, want three pushes, the last with the last state", calls)
		}
	})
}

func TestPushRecipients(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		key := service1(0)
		grpc := &recorder{start: r.start}
		h.pusher.routes = append(h.pusher.routes, Route{registry.ProtocolGRPC, grpc})
		h.subscribe(key, addr(1), registry.ProtocolUDP)
		h.subscribe(key, addr(2), registry.ProtocolGRPC)
		refused := &registry.Subscriber{Service: key, SubscriberKey: addr(3), Protocol: registry.ProtocolUDP, Refused: "not its own address"}
		h.apply(&registry.Subscribe{Meta: h.meta(), Subscriber: refused})
		h.register(key, 1, 1)
		h.register(service1(9), 1, 1) // has no subscribers
		synctest.Wait()
		if calls := r.all(); len(calls) != 1 || !slices.Equal(calls[0].ports, []uint16{20000, 20001}) {
			t.Errorf("udp got %+v, want the ports 20000 and 20001", calls)
		}
		if calls := grpc.all(); len(calls) != 1 || !slices.Equal(calls[0].ports, []uint16{20002}) {
			t.Errorf("grpc got %+v, want the port 20002", calls)
		}
	})
}

func TestDeletedService(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		key := service1(0)
		h.apply(&registry.Register{Meta: h.meta(), Service: key, Owner: registry.Owner{Kind: registry.OwnerDurable}, Instance: registry.Instance{
			IP: "10.0.0.1", Port: 1, Cluster: registry.DefaultCluster, Weight: 1, Healthy: true, Enabled: true,
		}})
		time.Sleep(time.Second)
		h.apply(&registry.DeleteService{Meta: h.meta(), Service: key})
		time.Sleep(time.Second)
		// Both commands have two events: the service and its instance.
		if calls := r.all(); len(calls) != 2 || calls[0].revision == 0 || calls[1].revision != 0 {
			t.Errorf("got %+v, want one push of the service and one without a view", calls)
		}
		if h.seen.empty != 1 {
			t.Errorf("%d empty pushes observed, want 1", h.seen.empty)
		}
	})
}

// A push counts as a removal if any of the changes that it merges is one.
func TestRemovals(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		key := service1(0)
		h.register(key, 1, 1)
		synctest.Wait()
		h.register(key, 1, 0)
		h.register(key, 2, 1)
		time.Sleep(time.Second)
		h.register(key, 3, 1)
		time.Sleep(time.Second)
		h.apply(&registry.Deregister{Meta: h.meta(), Service: key, Instance: registry.InstanceKey{IP: "10.0.0.1", Port: 3, Cluster: registry.DefaultCluster}})
		synctest.Wait()
		var got []bool
		for _, call := range r.all() {
			got = append(got, call.removal)
		}
		if want := []bool{false, true, false, true}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestPushDisabled(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		h.setSwitch("pushEnabled", "false")
		for n := range 3 {
			h.subscribe(service1(n), addr(n), registry.ProtocolUDP)
			h.register(service1(n), 1, 1)
			h.register(service1(n), 2, 1)
		}
		time.Sleep(time.Hour)
		if n := len(r.all()); n != 0 {
			t.Fatalf("%d pushes while pushEnabled is false, want 0", n)
		}
		if n := h.pusher.Pending(); n != 3 {
			t.Errorf("%d services pending, want 3", n)
		}
		h.setSwitch("pushEnabled", "true")
		time.Sleep(10 * time.Millisecond)
		if n := len(r.all()); n != 3 {
			t.Errorf("%d pushes after pushEnabled was set to true, want 3", n)
		}
	})
}

func TestPushDisabledDuringWindow(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		h.register(service1(0), 1, 1)
		synctest.Wait()
		h.register(service1(0), 1, 2)
		h.setSwitch("pushEnabled", "false")
		time.Sleep(time.Minute) // the window ends meanwhile
		h.setSwitch("pushEnabled", "true")
		time.Sleep(10 * time.Millisecond)
		if n := len(r.all()); n != 2 {
			t.Errorf("%d pushes, want 2", n)
		}
	})
}

func TestSchedule(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		key := service1(0)
		h.register(key, 1, 1)
		time.Sleep(time.Second)
		before := len(r.all())
		other := h.subscribe(key, addr(1), registry.ProtocolUDP)
		gone := h.subscribe(key, addr(2), registry.ProtocolUDP)
		changed := h.clock.Now()
		for _, delay := range ms(500, 700, 300, 900) { // the earliest counts
			h.pusher.Schedule(other, delay, changed)
		}
		h.pusher.Schedule(gone, 300*time.Millisecond, command.Instant{})
		h.apply(&registry.Unsubscribe{Meta: h.meta(), Service: key, Subscriber: gone.SubscriberKey})
		time.Sleep(time.Minute)
		calls := r.all()[before:]
		if len(calls) != 1 || !slices.Equal(calls[0].ports, []uint16{20001}) {
			t.Fatalf("got %+v, want one push to port 20001", calls)
		}
		if want := time.Second + 300*time.Millisecond; !closeTo([]time.Duration{calls[0].at}, []time.Duration{want}) {
			t.Errorf("pushed at %v, want %v", calls[0].at, want)
		}
		if calls[0].changed != changed || calls[0].revision == 0 {
			t.Errorf("got %+v, want the view and the time of the change", calls[0])
		}
		if services, wakeups := h.sizes(); services != 1 || wakeups != 0 {
			t.Errorf("the pusher holds %d services and %d wakeups, want 1 and 0", services, wakeups)
		}
	})
}

func TestScheduledPushDoesNotWaitForTheWindow(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		r.backlog = time.Hour // the window is 500 ms
		h.register(service1(0), 1, 1)
		synctest.Wait()
		h.register(service1(0), 1, 2)
		h.pusher.Schedule(h.store.Subscriber(service1(0), addr(0)), 100*time.Millisecond, command.Instant{})
		time.Sleep(time.Minute)
		if got, want := r.times(), ms(0, 100, 500); !closeTo(got, want) {
			t.Errorf("pushed at %v, want %v", got, want)
		}
	})
}

func TestDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newRig(t, DefaultConfig())
		r := &recorder{start: time.Now(), backlog: time.Hour}
		h.udp = r
		for n := range 3 {
			h.subscribe(service1(n), addr(n), registry.ProtocolUDP)
		}
		stop := h.run()
		for n := range 3 {
			h.register(service1(n), 1, 1)
		}
		synctest.Wait()
		for n := range 2 { // the merge windows delay these
			h.register(service1(n), 1, 2)
		}
		stop()
		if calls := r.all(); len(calls) != 5 || calls[4].at > 10*time.Millisecond {
			t.Errorf("got %+v, want five pushes at once", calls)
		}
	})
}

func TestDrainIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newRig(t, DefaultConfig())
		r := &recorder{start: time.Now(), during: func(registry.ServiceKey) { time.Sleep(300 * time.Millisecond) }}
		h.udp = r
		stop := h.run()
		h.setSwitch("pushEnabled", "false")
		for n := range 100 {
			h.subscribe(service1(n), addr(n), registry.ProtocolUDP)
			h.register(service1(n), 1, 1)
		}
		ended := make(chan struct{})
		if _, err := h.store.Apply(&registry.SetSwitch{Meta: h.meta(), Entry: "pushEnabled", Value: "true"}); err != nil {
			t.Fatal(err)
		}
		go func() { stop(); close(ended) }()
		<-ended
		if took := time.Since(r.start); took > drainLimit+time.Second {
			t.Errorf("stopping took %v, want at most about %v", took, drainLimit)
		}
	})
}

// TestNoChangeIsLost makes random changes to services with and without subscribers while
// senders are slow at random. Every subscribed service must have been pushed with its last
// state, and with each state that lasted longer than MaxWindow and the slowest pushes.
func TestNoChangeIsLost(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			const services, steps = 20, 2000
			rnd := rand.New(rand.NewPCG(seed, 1))
			h := newRig(t, DefaultConfig())
			var mu sync.Mutex
			slow := rand.New(rand.NewPCG(seed, 2))
			r := &recorder{start: time.Now(), during: func(registry.ServiceKey) {
				mu.Lock()
				d := time.Duration(slow.IntN(3)) * time.Duration(slow.IntN(20)) * time.Millisecond
				mu.Unlock()
				time.Sleep(d)
			}}
			h.udp = r
			stop := h.run()
			defer stop()

			type state struct {
				key      registry.ServiceKey
				revision int64
			}
			var lasting []state                       // states that must be pushed
			watched := map[registry.ServiceKey]bool{} // services whose last change must be pushed
			for i := range steps {
				key := service1(rnd.IntN(services))
				switch rnd.IntN(10) {
				case 0:
					h.subscribe(key, addr(rnd.IntN(3)), registry.ProtocolUDP)
				case 1:
					h.apply(&registry.Unsubscribe{Meta: h.meta(), Service: key, Subscriber: addr(rnd.IntN(3))})
					watched[key] = watched[key] && h.store.HasSubscribers(key)
				default:
					h.register(key, int32(rnd.IntN(5)+1), float64(i+1))
					watched[key] = h.store.HasSubscribers(key)
				}
				if rnd.IntN(3) == 0 {
					time.Sleep(time.Duration(rnd.IntN(30)) * time.Millisecond)
				}
				if i%500 == 499 {
					h.subscribe(key, addr(7), registry.ProtocolUDP)
					h.register(key, 1, float64(i)+0.5)
					time.Sleep(2 * time.Second)
					lasting = append(lasting, state{key, h.store.View(key).Revision})
				}
			}
			time.Sleep(10 * time.Second)

			last := map[registry.ServiceKey]int64{}
			seen := map[state]bool{}
			for _, p := range r.all() {
				if p.revision < last[p.key] {
					t.Fatalf("seed %d: %v went back from %d to %d", seed, p.key, last[p.key], p.revision)
				}
				last[p.key] = p.revision
				seen[state{p.key, p.revision}] = true
			}
			for _, was := range lasting {
				if !seen[was] {
					t.Errorf("seed %d: %v lasted 2 s and was not pushed", seed, was)
				}
			}
			for key, waiting := range watched {
				if now := h.store.View(key).Revision; waiting && last[key] != now {
					t.Errorf("seed %d: %v: the last push has revision %d, want %d", seed, key, last[key], now)
				}
			}
			if n := h.pusher.Pending(); n != 0 {
				t.Errorf("seed %d: %d services pending, want 0", seed, n)
			}
			subscribed := 0
			for key := range watched {
				if h.store.HasSubscribers(key) {
					subscribed++
				}
			}
			if services, wakeups := h.sizes(); services != subscribed || wakeups != 0 {
				t.Errorf("seed %d: the pusher holds %d services and %d wakeups, want %d and 0", seed, services, wakeups, subscribed)
			}
		})
	}
}

func TestServicesWithoutSubscribersAreForgotten(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		for n := range 3000 {
			h.register(service1(n), 1, 1)
		}
		if services, _ := h.sizes(); services != 1 {
			t.Errorf("the pusher holds %d services, want the one with a subscriber", services)
		}
		for n := range 3000 {
			h.subscribe(service1(n), addr(0), registry.ProtocolUDP)
			h.register(service1(n), 1, 2)
		}
		for n := range 3000 {
			h.apply(&registry.Unsubscribe{Meta: h.meta(), Service: service1(n), Subscriber: addr(0)})
		}
		time.Sleep(time.Second)
		if services, wakeups := h.sizes(); services != 0 || wakeups != 0 {
			t.Errorf("the pusher holds %d services and %d wakeups, want none", services, wakeups)
		}
		if n := h.pusher.Pending(); n != 0 {
			t.Errorf("%d services pending, want 0", n)
		}
	})
}

func TestOneOfTwoUnsubscribes(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		h.subscribe(service1(0), addr(1), registry.ProtocolUDP)
		h.apply(&registry.Unsubscribe{Meta: h.meta(), Service: service1(0), Subscriber: addr(0)})
		time.Sleep(time.Second)
		h.register(service1(0), 1, 1)
		synctest.Wait()
		if calls := r.all(); len(calls) != 1 || !slices.Equal(calls[0].ports, []uint16{20001}) {
			t.Errorf("got %+v, want one push to port 20001", calls)
		}
	})
}

func TestConfig(t *testing.T) {
	if err := DefaultConfig().Validate(); err != nil {
		t.Errorf("the defaults are invalid: %v", err)
	}
	for _, cfg := range []Config{{}, {time.Second, time.Millisecond}, {time.Second, time.Hour}} {
		if cfg.Validate() == nil {
			t.Errorf("%+v is valid, want an error", cfg)
		}
	}
}

// Clients of 1.x poll, and those of gRPC do not.
func TestSettingsArePushedOnlyOverGRPC(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newRig(t, DefaultConfig())
		udp, grpc := &recorder{}, &recorder{}
		key := service1(0)
		h.subscribe(key, addr(0), registry.ProtocolUDP)
		h.subscribe(key, addr(1), registry.ProtocolGRPC)
		go func() {
			_ = h.pusher.Run(t.Context(), Route{registry.ProtocolUDP, udp}, Route{registry.ProtocolGRPC, grpc})
		}()
		expect := func(step string, overUDP, overGRPC int) {
			t.Helper()
			synctest.Wait()
			if len(udp.all()) != overUDP || len(grpc.all()) != overGRPC {
				t.Errorf("%s: %d pushes over UDP and %d over gRPC, want %d and %d", step, len(udp.all()), len(grpc.all()), overUDP, overGRPC)
			}
		}
		h.register(key, 1, 1)
		time.Sleep(time.Minute)
		before, beforeGRPC := len(udp.all()), len(grpc.all())
		h.apply(&registry.ChangeService{Meta: h.meta(), Service: key})
		expect("a service", before, beforeGRPC+1)
		time.Sleep(time.Minute)
		h.apply(&registry.ChangeCluster{Meta: h.meta(), Service: key, Cluster: "c"})
		expect("a cluster", before, beforeGRPC+2)
		h.register(key, 2, 1)
		h.apply(&registry.ChangeService{Meta: h.meta(), Service: key})
		time.Sleep(time.Minute)
		expect("an instance and a service in one window", before+1, beforeGRPC+3)
	})
}

// Senders measure the delay of a push from this time.
func TestPushCarriesTheTimeOfItsFirstChange(t *testing.T) {
	bubble(t, func(t *testing.T, h *rig, r *recorder) {
		var times []command.Instant
		for port := range int32(3) {
			times = append(times, h.clock.Now())
			h.register(service1(0), port+1, 1)
			time.Sleep(time.Millisecond)
		}
		time.Sleep(time.Minute)
		if calls := r.all(); len(calls) != 2 || calls[0].changed != times[0] || calls[1].changed != times[1] {
			t.Errorf("got %+v for changes at %v", calls, times)
		}
	})
}

func TestNoLastPushWhilePushesAreDisabled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newRig(t, DefaultConfig())
		r := &recorder{}
		h.udp = r
		h.subscribe(service1(0), addr(0), registry.ProtocolUDP)
		h.setSwitch("pushEnabled", "false")
		stop := h.run()
		h.register(service1(0), 1, 1)
		stop()
		if got := r.all(); len(got) != 0 {
			t.Errorf("pushed %+v", got)
		}
	})
}
