package registry

import (
	"strings"
	"testing"
	"time"
)

// fleet registers n instances of orders, on the ports from 1 to n.
func (w *world) fleet(n int) {
	for port := range int32(n) {
		w.register(httpOwner, at("10.0.0.1", port+1))
	}
	w.rec.take()
}

// beatPorts sends heartbeats for the instances on the ports from one to another.
func (w *world) beatPorts(from, to int32) {
	for port := from; port <= to; port++ {
		w.beat(at("10.0.0.1", port))
	}
}

// tally returns the number of events since its last call, by kind.
func (w *world) tally() string {
	count := map[EventKind]int{}
	for _, e := range w.rec.events {
		count[e.Kind]++
	}
	w.rec.take()
	var words []string
	for _, kind := range []EventKind{InstanceHealthy, InstanceUnhealthy, ExpiryHeld, ExpiryReleased, InstanceRemoved} {
		if n := count[kind]; n > 0 {
			words = append(words, strings.ReplaceAll(string(kind), " ", "-")+":"+string(rune('0'+n/10))+string(rune('0'+n%10)))
		}
	}
	return strings.Join(words, " ")
}

func (w *world) expect(step, want string) {
	w.t.Helper()
	if got := w.tally(); got != want {
		w.t.Errorf("%s: got %q, want %q", step, got, want)
	}
}

func TestBrake(t *testing.T) {
	for _, tt := range []struct {
		name           string
		fleet, beating int32
		holds          bool
	}{
		{"nine", 9, 0, false},
		{"ten", 10, 0, true},
		{"ten of twenty", 20, 10, true},
		{"ten of twenty-one", 21, 11, false},
		{"nine of eighteen", 18, 9, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t)
			w.fleet(int(tt.fleet))
			for range 7 {
				w.beatPorts(1, tt.beating)
				w.pass(5 * time.Second)
			}
			if w.Held(orders()) != tt.holds {
				t.Errorf("held: %v, want %v; events %s", w.Held(orders()), tt.holds, w.tally())
			}
		})
	}
}

func TestBrakeHoldsOnce(t *testing.T) {
	w := newWorld(t)
	w.fleet(12)
	w.pass(15001 * time.Millisecond)
	w.expect("marked", "unhealthy:12") // instances are marked unhealthy without delay
	w.pass(15 * time.Second)
	if e := w.rec.events[0]; e.Cause.String() != "brake: 12 of 12 instances stopped sending heartbeats at once" || e.Revision != 0 {
		t.Errorf("the brake says %q, revision %d", e.Cause, e.Revision)
	}
	w.expect("due", "expiry-held:01")
	for range 29 {
		w.pass(time.Second)
	}
	w.expect("held", "")
	w.deregister(httpOwner, at("10.0.0.1", 1))
	w.expect("an explicit removal is not delayed", "removed:01")
	w.beatPorts(2, 3)
	w.expect("nor is a recovery", "healthy:02")
	w.pass(999 * time.Millisecond)
	w.expect("to the end", "")
	w.pass(time.Millisecond)
	w.expect("released after one delete timeout", "expiry-released:01 removed:09")
	if w.Held(orders()) {
		t.Error("removals are still held")
	}
	w.pass(28 * time.Second)
	w.expect("an instance that came back expires as usual", "unhealthy:02")
}

// The brake does not hold removals again right after a release, only after a pause.
func TestBrakeRearms(t *testing.T) {
	w := newWorld(t)
	w.fleet(10)
	w.pass(30001 * time.Millisecond)
	w.pass(30 * time.Second)
	w.expect("first time", "unhealthy:10 expiry-held:01 expiry-released:01 removed:10")
	w.fleet(10)
	w.pass(29 * time.Second) // until 89 s; the brake is active again from 90 s
	w.expect("silent again", "unhealthy:10")
	w.pass(1001 * time.Millisecond)
	w.expect("armed", "expiry-held:01")

	w = newWorld(t)
	w.fleet(10)
	w.pass(30001 * time.Millisecond)
	w.pass(30 * time.Second)
	w.tally()
	for port := range int32(10) {
		w.register(httpOwner, at("10.0.0.1", port+1), times("", "1000", "5000"))
	}
	w.tally()
	w.pass(5001 * time.Millisecond)
	w.expect("too early to be armed", "unhealthy:10 removed:10")
}

// The brake is released after its time even if all instances have recovered. Otherwise it
// would be displayed for ever, and could end in the middle of a later removal.
func TestBrakeEndsWithoutRemovals(t *testing.T) {
	w := newWorld(t)
	w.fleet(10)
	w.pass(30001 * time.Millisecond)
	w.expect("held", "unhealthy:10 expiry-held:01")
	for range 6 {
		w.beatPorts(1, 10)
		w.pass(5 * time.Second)
	}
	w.expect("recovered", "healthy:10 expiry-released:01")
	if w.Held(orders()) {
		t.Error("removals are still held")
	}
}

// Deleting a service while its removals are held also deletes the state of the brake.
func TestBrakeOfADeletedService(t *testing.T) {
	w := newWorld(t)
	w.fleet(10)
	w.pass(30001 * time.Millisecond)
	w.tally()
	w.empty(orders())
	w.fleet(1)
	if w.Held(orders()) {
		t.Error("removals are held in a new service with the same name")
	}
	w.pass(time.Minute)
	w.expect("later", "unhealthy:01 removed:01")
	if sh := w.shard(orders()); len(sh.held) != 0 {
		t.Errorf("%d services are still recorded as held", len(sh.held))
	}
}

func TestBrakeSettings(t *testing.T) {
	for _, tt := range []struct {
		brake Brake
		want  string
	}{
		{Brake{}, "unhealthy:10 removed:10"},
		{Brake{Enabled: true, MinInstances: 11}, "unhealthy:10 removed:10"},
		{Brake{Enabled: true, MinInstances: 2, MinShare: 1}, "unhealthy:10 expiry-held:01"},
	} {
		cfg := DefaultConfig()
		cfg.Brake = tt.brake
		w := newWorldWith(t, cfg)
		w.fleet(10)
		w.pass(time.Minute)
		if got := w.tally(); got != tt.want {
			t.Errorf("%+v: got %q, want %q", tt.brake, got, tt.want)
		}
	}
}

// While removals are held, instances are still marked unhealthy in time.
func TestBrakeDoesNotDelayMarking(t *testing.T) {
	w := newWorld(t)
	w.fleet(10)
	w.pass(30001 * time.Millisecond)
	w.tally()
	w.register(httpOwner, first, times("", "9000", "3000"))
	w.tally()
	for range 5 {
		w.pass(2 * time.Second)
	}
	w.expect("later", "unhealthy:01")
}

// The brake ignores instances of connections and persistent instances.
func TestBrakeCountsBeatingInstances(t *testing.T) {
	w := newWorld(t)
	w.OpenClient("c1")
	for port := range int32(30) {
		w.register(connection("c1"), at("10.0.0.2", port))
		w.register(durableOwner, at("10.0.0.3", port))
	}
	w.fleet(10)
	w.pass(30001 * time.Millisecond)
	w.expect("all that beat are silent", "unhealthy:10 expiry-held:01")
	w.must(&CloseClient{Meta: w.meta(), Client: "c1"})
	w.expect("a closed connection is not delayed", "removed:30")
}

func TestMarkedInstancesDoNotTriggerTheBrake(t *testing.T) {
	w := newWorld(t)
	for n := range int32(9) {
		w.register(httpOwner, at("10.0.0.2", n+1), func(i *Instance) { i.Marked = true })
	}
	w.fleet(1)
	w.pass(31 * time.Second)
	w.expect("after the delete timeout", "unhealthy:01 removed:01")
}

func TestBrakeHoldsForTheShortestDeleteTimeout(t *testing.T) {
	w := newWorld(t)
	w.register(httpOwner, at("10.0.0.2", 1), times("", "", "600000"))
	w.fleet(10)
	w.pass(31 * time.Second)
	w.expect("after the delete timeout", "unhealthy:11 expiry-held:01")
	w.pass(31 * time.Second)
	w.expect("after another one", "expiry-released:01 removed:10")
}
