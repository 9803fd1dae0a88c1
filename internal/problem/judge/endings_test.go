package judge

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// stepWorld is a judge with one configuration.
type stepWorld struct {
	*world
	t       *testing.T
	catalog *catalog.Catalog
	config  *catalog.Config
}

func newStepWorld(t *testing.T) *stepWorld {
	w := &stepWorld{world: newWorld(), t: t, catalog: catalog.New()}
	w.publish("old", nil)
	w.pass(day)
	return w
}

func (w *stepWorld) pass(d int64) {
	w.time += d
	w.RecordAnswer("run", w.time)
	w.Round(Moment{Now: w.time, Config: w.catalog.Get})
}

func (w *stepWorld) publish(content string, rule *catalog.Rule) {
	key := catalog.Key{Namespace: "public", Group: "g", DataID: "a"}
	command, err := catalog.Encode(&catalog.Write{At: w.time, Changes: []catalog.Change{{Key: key, Content: content, Gray: rule}}})
	if err == nil {
		err = w.catalog.Apply(command).Err
	}
	if err != nil {
		w.t.Fatal(err)
	}
	w.config = w.catalog.Get(key)
}

func (w *stepWorld) publishStep() { w.publish("new", &catalog.Rule{Percent: 50}) }

// listen records a client that starts now.
func (w *stepWorld) listen(ip, app, content string) {
	w.RecordListen(Listen{Key: w.config.Key, Run: "run", ID: uint64(w.listens), IP: ip, App: app, MD5: catalog.Sum(content), Born: w.time, Since: w.time})
}

// end records a connection that ends now.
func (w *stepWorld) end(ip, app, content string, age int64) {
	if e, ok := w.EndingOf(Life{Key: w.config.Key, IP: ip, App: app, MD5: catalog.Sum(content), Born: w.time - age, Left: w.time}); ok {
		w.RecordEnding(e)
	}
}

func (w *stepWorld) endTwice(ip, app, content string) {
	w.end(ip, app, content, hour)
	w.pass(20 * second)
	w.end(ip, app, content, 10*second)
}

func (w *stepWorld) tally() *Tally {
	w.pass(togetherTime)
	return w.count(w.config, w.config.Gray[0], &watch{})
}

func TestControlsOfAStep(t *testing.T) {
	once := func(w *stepWorld) { w.end("10.0.0.2", "shop", "old", hour) }
	twice := func(w *stepWorld) { w.endTwice("10.0.0.2", "shop", "old") }
	for name, tt := range map[string]struct {
		control       func(*stepWorld)
		before, after int64 // from the control's end to the step, and from there to the canary's ends
		canaryEnds    int
		want          string
	}{
		"one end":                       {func(*stepWorld) {}, 0, 0, 1, "1 ends, 0 loops, 0 alike"},
		"one end like a control's":      {once, minute, 0, 1, "0 ends, 0 loops, 0 alike"},
		"the same in a long rollout":    {once, minute, 2 * hour, 1, "0 ends, 0 loops, 0 alike"},
		"the control has ended earlier": {once, 3 * minute, 0, 1, "1 ends, 0 loops, 0 alike"},
		"two ends":                      {once, minute, 0, 2, "1 ends, 1 loops, 0 alike"},
		"two ends like a control's":     {twice, 14 * minute, 0, 2, "0 ends, 0 loops, 1 alike"},
		"both in a long rollout":        {twice, minute, 2 * hour, 2, "0 ends, 0 loops, 1 alike"},
		"the control's loop is old":     {twice, 16 * minute, 0, 2, "1 ends, 1 loops, 0 alike"},
		"another application loops":     {func(w *stepWorld) { w.endTwice("10.0.0.2", "job", "old") }, minute, 0, 2, "1 ends, 1 loops, 0 alike"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newStepWorld(t)
			tt.control(w)
			w.pass(tt.before)
			w.publishStep()
			w.pass(tt.after)
			w.restart(t)
			w.pass(second)
			if tt.canaryEnds == 1 {
				for range 4 { // the workers of one host
					w.end("10.0.0.1", "shop", "new", hour)
					w.pass(second)
				}
			} else {
				w.endTwice("10.0.0.1", "shop", "new")
			}
			tally := w.tally()
			if got := fmt.Sprintf("%d ends, %d loops, %d alike", len(tally.Ends), len(tally.Loops), tally.LoopsAlike); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

func TestStartThatEndsIsAbsent(t *testing.T) {
	for name, tt := range map[string]struct {
		app    string // of the start
		then   func(*stepWorld)
		absent int
	}{
		"it stays away":              {"shop", func(*stepWorld) {}, 1},
		"for an hour":                {"shop", func(w *stepWorld) { w.pass(hour) }, 1},
		"it is a job":                {"job", func(*stepWorld) {}, 0},
		"it is a job without a name": {"", func(*stepWorld) {}, 0},
		"a provider has no name either": {"", func(w *stepWorld) {
			w.start("stock", "10.0.0.3")
			w.listen("10.0.0.3", "", "old")
		}, 1},
		"it is back":             {"shop", func(w *stepWorld) { w.listen("10.0.0.9", "shop", "new") }, 0},
		"it is replaced":         {"shop", func(w *stepWorld) { w.listen("10.0.0.8", "shop", "new") }, 0},
		"by a control":           {"shop", func(w *stepWorld) { w.listen("10.0.0.8", "shop", "old") }, 1},
		"by another application": {"shop", func(w *stepWorld) { w.listen("10.0.0.8", "stock", "new") }, 1},
		"a control ends too":     {"shop", func(w *stepWorld) { w.end("10.0.0.2", "shop", "old", hour) }, 0},
		"one start replaces one of two": {"shop", func(w *stepWorld) {
			w.end("10.0.0.7", "shop", "new", second)
			w.pass(second)
			w.listen("10.0.0.8", "shop", "new")
		}, 1},
		"the return of another is no replacement": {"shop", func(w *stepWorld) {
			w.end("10.0.0.7", "shop", "new", second)
			w.pass(second)
			w.listen("10.0.0.7", "shop", "new")
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newStepWorld(t)
			w.listen("10.0.0.1", "shop", "old")
			w.pass(second)
			w.publishStep()
			w.pass(10 * second)
			w.end("10.0.0.9", tt.app, "new", second)
			absent := func() int {
				w.pass(second)
				return len(w.tallies(w.config.Key, w.watches[w.config.Key], 0)[0].Absent)
			}
			absent()
			tt.then(w)
			if got := absent(); got != tt.absent {
				t.Errorf("%d clients are absent, want %d", got, tt.absent)
			}
		})
	}
}

// Each connection has an address of its own, which is the worst case.
func TestEndsTakeBoundedMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("it records 600,000 ends")
	}
	const perMinute, minutes, limit = 10_000, 20, 20 << 20
	for name, tt := range map[string]struct {
		content string
		apps    int
		most    int
	}{
		"one application":   {"old", 1, sampleEndings},
		"many applications": {"old", 1000, maxSampled},
		"a step":            {"new", 1, maxEndings},
	} {
		t.Run(name, func(t *testing.T) {
			w := newStepWorld(t)
			if tt.content == "new" {
				w.publishStep()
			}
			before := heapSize()
			for n := range perMinute * minutes {
				if n%(perMinute/10) == 0 {
					w.pass(minute / 10)
				}
				w.end(fmt.Sprintf("10.%d.%d.%d", n>>16, n>>8&255, n&255), fmt.Sprint("job-", n%tt.apps), tt.content, second)
				if w.endingCount > tt.most {
					t.Fatalf("the judge has %d endings, want at most %d", w.endingCount, tt.most)
				}
			}
			if size := heapSize() - before; size > limit {
				t.Errorf("%d endings take %d bytes, want at most %d", w.endingCount, size, limit)
			}
			if tt.content == "new" && w.tally().ReturnedAt != w.time-togetherTime {
				t.Error("an end without room does not begin the hold again")
			}
			w.pass(2 * repeatTime)
			if len(w.endings) > 0 {
				t.Errorf("%d endings remain", w.endingCount)
			}
			runtime.KeepAlive(w)
		})
	}
}
