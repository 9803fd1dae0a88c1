package registry

import (
	"slices"
	"testing"
	"time"
)

// visits advances the wheel and returns the names of the records that it visits.
func visits(w *wheel, now time.Duration) []string {
	var names []string
	w.advance(now, func(r *record) { names = append(names, r.inst.IP) })
	slices.Sort(names)
	return names
}

func wheelRecord(name string) *record { return &record{inst: &Instance{IP: name}} }

func TestWheel(t *testing.T) {
	var w wheel
	a := wheelRecord("a")
	b := wheelRecord("b")
	c := wheelRecord("c")
	d := wheelRecord("d")
	w.schedule(a, time.Second)
	w.schedule(b, time.Second)
	w.schedule(c, 999*time.Millisecond)
	w.schedule(d, time.Hour) // later than the wheel can represent
	w.schedule(b, 2*time.Second)
	for _, step := range []struct {
		now  time.Duration
		want []string
	}{
		{749 * time.Millisecond, nil},
		{750 * time.Millisecond, []string{"c"}}, // the whole tick is visited, possibly early
		{750 * time.Millisecond, nil},
		{1000 * time.Millisecond, []string{"a"}},
		{500 * time.Millisecond, nil}, // an earlier time has no effect
		{2 * time.Second, []string{"b"}},
		{63 * time.Second, nil},
		{64 * time.Second, []string{"d"}}, // visited when the wheel's range ends
		{10 * time.Hour, nil},
	} {
		if got := visits(&w, step.now); !slices.Equal(got, step.want) {
			t.Errorf("at %v: visited %v, want %v", step.now, got, step.want)
		}
	}
}

func TestWheelMovesEarlierAndForgets(t *testing.T) {
	var w wheel
	a := wheelRecord("a")
	b := wheelRecord("b")
	c := wheelRecord("c")
	for _, r := range []*record{a, b, c} {
		w.schedule(r, 10*time.Second)
	}
	w.schedule(b, 2*time.Second)
	w.unschedule(c)
	w.unschedule(c)
	if got := visits(&w, 3*time.Second); !slices.Equal(got, []string{"b"}) {
		t.Errorf("at 3s: %v", got)
	}
	w.schedule(b, time.Second) // in the past: visited at once
	if got := visits(&w, 3*time.Second); !slices.Equal(got, []string{"b"}) {
		t.Errorf("again: %v", got)
	}
	if got := visits(&w, time.Minute); !slices.Equal(got, []string{"a"}) {
		t.Errorf("at 1m: %v", got)
	}
}

// A record that is scheduled again during a visit is visited at most once more in the same
// call, however much time has passed, and later at its time.
func TestWheelPutsBack(t *testing.T) {
	for _, gap := range []time.Duration{0, wheelTick, 63 * time.Second, 64 * time.Second, 65 * time.Second, time.Hour} {
		var w wheel
		r := wheelRecord("r")
		other := wheelRecord("other")
		w.advance(time.Second, func(*record) {})
		w.schedule(r, time.Second)
		w.schedule(other, time.Second)
		now := time.Second + gap
		times := 0
		w.advance(now, func(at *record) {
			if at == r {
				times++
				w.schedule(r, now+wheelTick/2)
			}
		})
		if times != 1 && times != 2 {
			t.Errorf("gap %v: visited %d times", gap, times)
		}
		if got := visits(&w, now+2*wheelTick); !slices.Equal(got, []string{"r"}) {
			t.Errorf("gap %v: then visited %v, want r", gap, got)
		}
	}
}
