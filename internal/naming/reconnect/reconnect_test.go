package reconnect

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestDecide(t *testing.T) {
	for name, tt := range map[string]struct {
		end              End
		unhealthy, close float64 // in seconds
	}{
		"by its client":               {End{SDK: "java"}, 0, 0},
		"by an unknown client":        {End{}, 0, 0},
		"stopped server":              {End{ServerStopped: true}, 15, 45},
		"unreachable server":          {End{ServerUnreachable: true}, 30, 45},
		"redirect":                    {End{SDK: "java", Redirected: true}, 15, 45},
		"redirect of Python":          {End{SDK: "python", Redirected: true}, 45, 45},
		"redirect during a stall":     {End{SDK: "go", Redirected: true, Stalled: true}, 15, 45},
		"mirror":                      {End{SDK: "rollcall-go", Mirror: true, Redirected: true}, 45, 45},
		"stall":                       {End{SDK: "java", Stalled: true}, 20, 20},
		"stall and proxy":             {End{SDK: "java", Stalled: true, ProxyEnded: true}, 20, 20},
		"proxy":                       {End{SDK: "java", ProxyEnded: true}, 15, 15},
		"proxy of Rust":               {End{SDK: "rust", ProxyEnded: true}, 25, 25},
		"proxy of an unknown SDK":     {End{ProxyEnded: true}, 45, 45},
		"after a loss":                {End{SDK: "java", Unsettled: true}, 5, 5},
		"after a loss, with Python":   {End{SDK: "python", Unsettled: true}, 45, 45},
		"after a loss, with Go's SDK": {End{SDK: "go", Unsettled: true}, 5, 5},
	} {
		got := Decide(tt.end, 45*time.Second)
		if got.Unhealthy.Seconds() != tt.unhealthy || got.Close.Seconds() != tt.close || (got.Reason.Text == "") != (tt.close == 0) {
			t.Errorf("%s: got %+v, want %v s and %v s with a reason", name, got, tt.unhealthy, tt.close)
		}
		for _, limit := range []time.Duration{0, 3 * time.Second} {
			if got := Decide(tt.end, limit); got.Close > limit || got.Unhealthy > got.Close {
				t.Errorf("%s: got %+v with a reconnect time of %v", name, got, limit)
			}
		}
	}
}

func TestProxyEnded(t *testing.T) {
	provider := func(self, instance string) Departure {
		return Departure{Own: self, Registered: instance}
	}
	for name, tt := range map[string]struct {
		gone      []Departure
		remaining int
		want      bool
	}{
		"two providers":                    {[]Departure{provider("a", "a"), provider("b", "b")}, 0, true},
		"most providers":                   {[]Departure{provider("a", "a"), provider("b", "b")}, 1, true},
		"half of the providers":            {[]Departure{provider("a", "a"), provider("b", "b")}, 2, false},
		"a provider and a listener":        {[]Departure{provider("a", "a"), {Own: "b"}}, 0, true},
		"two PROXY sources":                {[]Departure{{Own: "a", Source: "x"}, {Own: "a", Source: "y"}}, 0, true},
		"providers on one machine":         {[]Departure{provider("m", "a"), provider("m", "b")}, 0, true},
		"one process with two frameworks":  {[]Departure{provider("a", "a"), provider("a", "a"), {Own: "a"}}, 0, false},
		"one container with a mapped port": {[]Departure{provider("a", "host"), {Own: "a"}}, 0, false},
		"two workers with a mapped port":   {[]Departure{provider("a", "host"), provider("a", "host"), {Own: "a"}}, 0, false},
		"one program with a PROXY header":  {[]Departure{{Own: "a", Registered: "b", Source: "c"}, {Own: "a", Source: "c"}}, 0, false},
		"a client without an own address":  {[]Departure{provider("a", "a"), provider("", "a")}, 0, false},
	} {
		if got := ProxyEnded(tt.gone, tt.remaining); got != tt.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// run advances a clock for some seconds, and calls each before every tick.
func run(c *Clock, seconds int, delay time.Duration, isBusy bool, each ...func()) {
	for range seconds {
		time.Sleep(Tick)
		for _, f := range each {
			f()
		}
		c.Advance(delay, isBusy)
	}
}

// newReturn returns a function that notes the return of another instance with each call.
func newReturn(c *Clock) func() {
	var ref registry.InstanceRef
	return func() {
		ref.Instance.Port++
		c.NoteReturn(ref)
	}
}

// repeatReturn returns a function that lets the same instance be awaited and return with each call.
func repeatReturn(c *Clock, cause registry.WaitCause) func() {
	return func() {
		c.NoteWait(registry.InstanceRef{}, cause)
		c.NoteReturn(registry.InstanceRef{})
	}
}

func TestWaited(t *testing.T) {
	for name, tt := range map[string]struct {
		fault      func(*Clock)
		want, here float64 // in seconds
	}{
		"no fault":            {func(c *Clock) { run(c, 30, 0, false) }, 30, 30},
		"a busy server":       {func(c *Clock) { run(c, 30, time.Second, true) }, 30, 30},
		"clients that return": {func(c *Clock) { run(c, 30, 0, false, newReturn(c)) }, 30, 30},
		"clients that return to a busy server": {func(c *Clock) {
			run(c, 30, 0, true, newReturn(c))
			run(c, 10, 0, true)
		}, 6, 40},
		"a crash loop on a busy server":       {func(c *Clock) { run(c, 200, 0, true, repeatReturn(c, registry.WaitProxy)) }, 195, 200},
		"repeated redirects on a busy server": {func(c *Clock) { run(c, 200, 0, true, repeatReturn(c, registry.WaitRedirect)) }, 0, 200},
		"a short wave of returns": {func(c *Clock) {
			run(c, 5, 0, false, slices.Repeat([]func(){newReturn(c)}, crowd)...)
			run(c, 25, 0, false)
		}, 30, 30},
		"a wave that may become long": {func(c *Clock) {
			run(c, 12, 0, false)
			run(c, 5, 0, false, slices.Repeat([]func(){newReturn(c)}, crowd)...)
		}, 13, 17},
		"a long wave of returns": {func(c *Clock) {
			run(c, 30, 0, false, slices.Repeat([]func(){newReturn(c)}, crowd)...)
			run(c, 20, 0, false)
		}, 11, 50},
		"a stall": {func(c *Clock) {
			run(c, 10, stallDelay, false)
			run(c, 30, 0, false)
		}, 11, 11},
		"an endless stall": {func(c *Clock) { run(c, 400, stallDelay, true) }, 100, 100},
		"stalls without a calm between them": {func(c *Clock) {
			for range 20 {
				run(c, 1, stallDelay, true)
				run(c, 29, 0, false)
			}
		}, 300, 300},
		"a stall after a calm": {func(c *Clock) {
			run(c, 300, stallDelay, true)
			run(c, 100, 0, false)
			run(c, 200, stallDelay, true)
		}, 100, 100},
		"a stall of another member": {func(c *Clock) {
			c.NoteCluster(Load{IsBusy: true, IsStalled: true}, true)
			run(c, 30, 0, false)
		}, 0, 30},
		"a pause": {func(c *Clock) {
			time.Sleep(time.Hour)
			run(c, 10, 0, false)
		}, 11, 11},
		"no quorum": {func(c *Clock) {
			c.NoteCluster(Load{}, false)
			run(c, 600, 0, false)
		}, 0, 600},
		"a link that flaps": {func(c *Clock) {
			leads := time.Now().Add(-time.Hour)
			for range 5 {
				c.NoteCluster(Load{}, false)
				run(c, 3, 0, false)
				c.NoteCluster(Load{}, true)
				c.ConfirmQuorum(leads)
				run(c, 4, 0, false)
			}
		}, 35, 35},
		"a member that finds the new leader late": {func(c *Clock) {
			c.NoteCluster(Load{}, false)
			run(c, 30, 0, false)
			c.ConfirmQuorum(time.Now().Add(-20 * time.Second))
		}, 20, 30},
	} {
		synctest.Test(t, func(t *testing.T) {
			var c Clock
			c.Advance(0, false)
			since := time.Now()
			tt.fault(&c)
			if got, here := c.Waited(since), c.WaitedHere(since); got.Seconds() != tt.want || here.Seconds() != tt.here {
				t.Errorf("%s: waited %v, and %v here; want %v s and %v s", name, got, here, tt.want, tt.here)
			}
			if got := c.Waited(time.Now()); got != 0 {
				t.Errorf("%s: a wait that begins now has lasted %v", name, got)
			}
		})
	}
}

func TestOverloadIsReportedWhileItCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Clock
		c.Advance(0, false)
		for _, step := range []struct {
			seconds int
			delay   time.Duration
			want    bool
		}{{5, time.Second, false}, {1, stallDelay, true}, {19, 0, true}, {1, 0, false}, {280, stallDelay, true}, {1, stallDelay, false}} {
			run(&c, step.seconds, step.delay, true)
			if got := c.IsOverloaded(); got != step.want {
				t.Errorf("after %d s with a delay of %v: IsOverloaded = %v", step.seconds, step.delay, got)
			}
		}
	})
}

func TestOnlyStallsDelayHeartbeats(t *testing.T) {
	for name, tt := range map[string]struct {
		fault func(*Clock)
		want  bool
	}{
		"returns to a busy server": {func(c *Clock) { run(c, 30, time.Second, true, newReturn(c)) }, false},
		"a stall":                  {func(c *Clock) { run(c, 30, stallDelay, true) }, true},
		"an endless stall":         {func(c *Clock) { run(c, 400, stallDelay, true) }, false},
		"a stall of another member": {func(c *Clock) {
			c.NoteCluster(Load{IsBusy: true, IsStalled: true}, true)
			run(c, 30, 0, false)
		}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var c Clock
			c.Advance(0, false)
			tt.fault(&c)
			if got := c.AreHeartbeatsLate(); got != tt.want {
				t.Errorf("%s: got %v", name, got)
			}
		})
	}
}
