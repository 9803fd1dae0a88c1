package audit

import (
	"context"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// crashAfter runs the trail and its history during work, and returns a copy of the files that a kill a second later leaves.
func (r *rig) crashAfter(work func()) (dir string) {
	ctx, cancel := context.WithCancel(r.t.Context())
	done := make(chan error)
	go func() { done <- r.trail.history.Run(ctx) }()
	stop := r.run()
	work()
	time.Sleep(time.Second)
	synctest.Wait()
	dir = r.t.TempDir()
	r.must(os.CopyFS(dir, os.DirFS(r.dir)))
	stop()
	cancel()
	r.must(<-done)
	return dir
}

// repeatable returns a request of each kind whose repeats are counted for long.
func repeatable() map[string]func(*rig) {
	return map[string]func(*rig){
		"read":     func(r *rig) { r.read("bob", 1, "db.yaml") },
		"export":   func(r *rig) { r.Exported(by("bob", 1), "") },
		"search":   func(r *rig) { r.ConfigsSearched(by("bob", 1), "") },
		"password": func(r *rig) { r.PasswordAccepted(by("bob", 1)) },
	}
}

func TestRepeatsOutlastACrash(t *testing.T) {
	for name, request := range repeatable() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				var last time.Time
				dir := r.crashAfter(func() {
					for range 4 {
						time.Sleep(66 * time.Second)
						last = time.Now()
						request(r)
					}
				})
				time.Sleep(3 * readWindow)
				for crash := range 2 { // the second one must not double the count
					r = openRig(t, dir)
					if got := r.query(history.Filter{Actor: "bob", Since: last, Until: last}); len(got) != 1 || got[0].Repeat.Count != 3 {
						t.Errorf("crash %d: got %+v, want one record of 3 repeats", crash, got)
					}
					dir = r.crashAfter(func() {})
					if strings.Contains(r.lines.String(), "count=3") != (crash == 0) {
						t.Errorf("crash %d: only the first start must log the count:\n%s", crash, &r.lines)
					}
				}
			})
		})
	}
}

func TestCrashOfABusyReaderLosesAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const versions = 100
		r := newRig(t)
		r = openRig(t, r.crashAfter(func() {
			for range 100 {
				time.Sleep(20 * time.Second)
				for n := range versions {
					r.read("mirror", 1, strconv.Itoa(n))
				}
			}
		}))
		if got := r.query(history.Filter{Actor: "mirror", Since: time.Now().Add(-saveInterval - sweepInterval)}); len(got) != versions {
			t.Errorf("got %d records for the last minute, want %d", len(got), versions)
		}
		if lines := r.trail.journal.lines; lines > 3*versions+maxOutdated {
			t.Errorf("the journal has grown to %d lines", lines)
		}
	})
}

func TestStopWritesAllCounts(t *testing.T) {
	for name, request := range repeatable() {
		r := newRig(t)
		for range 3 {
			request(r)
		}
		r.stop()
		if got := openRig(t, r.dir).records("bob"); len(got) != 2 || got[0].Repeat.Count != 2 || !strings.Contains(r.lines.String(), "count=2") {
			t.Errorf("%s: got %+v, want a record and a log line of 2 repeats:\n%s", name, got, &r.lines)
		}
	}
}

func TestCountWithoutItsRecordIsReported(t *testing.T) {
	r := newRig(t)
	count := history.Repeat{Of: 7, Count: 2, First: 1000, Last: 2000}
	r.trail.journal.add([]history.Repeat{count})
	r.must(r.trail.journal.appendText([]byte("\n7 3 1000 30"))) // a cut line
	if got := openRig(t, r.dir).records(""); len(got) != 1 || got[0].Event.Kind != history.Omitted || got[0].Repeat != count {
		t.Errorf("got %+v, want an omission of %+v", got, count)
	}
}

func FuzzDecodeCounts(f *testing.F) {
	f.Add([]byte("\n7 2 1000 2000.\n7 3 10"))
	f.Fuzz(func(t *testing.T, text []byte) {
		counts := decodeCounts(text)
		if again := decodeCounts(encodeCounts(slices.Collect(maps.Values(counts)))); !maps.Equal(counts, again) {
			t.Errorf("%v became %v", counts, again)
		}
	})
}
