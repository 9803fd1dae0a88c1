package audit

import (
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

type wallClock struct{}

func (wallClock) Now() command.Instant { return command.Instant{Wall: time.Now().UnixMilli()} }

// run lets the trail run on the clock of a bubble until stop is called.
func (r *rig) run() (stop func()) {
	r.Recorder.clock = wallClock{}
	r.trail.clock = wallClock{}
	ctx, cancel := context.WithCancel(r.t.Context())
	done := make(chan error)
	go func() { done <- r.trail.Run(ctx) }()
	return func() {
		cancel()
		r.must(<-done)
	}
}

func (r *rig) read(user string, host int, dataID string) {
	r.ConfigsRead(by(user, host), []history.ConfigVersion{{Namespace: "dev", Group: "G", DataID: dataID, Version: 1}}, 0)
}

func (r *rig) query(f history.Filter) []history.Record {
	f.Trails = true
	f.Configs = true
	page, err := r.trail.Query(r.t.Context(), f)
	r.must(err)
	return page.Records
}

func TestRepeatedReadsWriteNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		stop := r.run()
		for range 40 {
			for n := range 5 {
				r.read("mirror", 1, strconv.Itoa(n))
			}
			time.Sleep(35 * time.Minute)
		}
		if got := r.records(""); len(got) != 5 || got[0].Repeat.Count != 40 {
			t.Errorf("got %+v in the first day, want one record for each of 5 versions", got)
		}
		stop()
		if got := strings.Count(r.lines.String(), "count=39"); got != 5 {
			t.Errorf("the stop has written %d counts, want 5", got)
		}
	})
}

func TestRepeatsAreFoundAtTheirOwnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		stop := r.run()
		began := time.Now()
		at := func(minute int) time.Time { return began.Add(time.Duration(minute) * time.Minute) }
		for range 3 { // at the minutes 0, 10 and 20
			r.read("bob", 1, "db.yaml")
			time.Sleep(10 * time.Minute)
		}
		for _, state := range []string{"counting", "written"} {
			for _, c := range []struct{ since, until, want int }{{-5, 25, 3}, {5, 25, 2}, {5, 15, 2}, {15, 9000, 2}, {21, 9000, 0}, {1, 9, 0}} {
				got := 0
				for _, record := range r.query(history.Filter{OnlyTrails: true, Since: at(c.since), Until: at(c.until)}) {
					got += int(max(record.Repeat.Count, 1))
					if times := record.Repeat; times.Count > 0 && (times.First != at(10).UnixMilli() || times.Last != at(20).UnixMilli()) {
						t.Errorf("%s: got %+v, want repeats from minute 10 to 20", state, times)
					}
				}
				if got != c.want {
					t.Errorf("%s: %d reads from minute %d to %d, want %d", state, got, c.since, c.until, c.want)
				}
			}
			time.Sleep(readWindow)
		}
		stop()
		if want := "at=" + at(20).Format("2006-01-02T15:04:05.000Z07:00"); !strings.Contains(r.lines.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, &r.lines)
		}
	})
}

func TestAddressSelectsTheCaller(t *testing.T) {
	r := newRig(t)
	for _, host := range []int{7, 77} {
		cause := by("bob", host)
		r.LoggedIn(cause)
		r.LoginFailed(cause, phrase.Plain("wrong"))
		r.ChangeRequested(cause, "")
		r.read("bob", host, "db.yaml")
		r.ConfigsChanged([]catalog.Event{{Key: catalog.Key{DataID: "db.yaml"}, Author: catalog.Author{User: "bob", API: "grpc", From: cause.From}}})
		r.ConfigFetched(configs.Fetch{Key: catalog.Key{DataID: "db.yaml"}, Number: int64(host), User: "bob", Address: "10.9.9.9", Peer: cause.From})
	}
	for n := range 150 { // so that these records are in older files
		r.LoggedIn(by(strings.Repeat("u", 300), 1000+n))
		r.read(strings.Repeat("u", 300), 1000+n, "other")
	}
	r.stop()
	for _, c := range []struct {
		filter history.Filter
		want   int
	}{
		{history.Filter{IP: "10.0.0.7", OnlyTrails: true}, 6},
		{history.Filter{IP: "::ffff:10.0.0.7", Actor: "bob"}, 6},
		{history.Filter{IP: "10.0.0.7", DataID: "db.yaml"}, 3},
		{history.Filter{IP: "10.0.0.7", Kinds: []history.Kind{history.LoggedIn}}, 1},
		{history.Filter{IP: "10.9.9.9", OnlyTrails: true}, 2},
		{history.Filter{IP: "10.0.0.8", OnlyTrails: true}, 0},
		{history.Filter{IP: "10.0.0.7"}, 0},
	} {
		if got := r.query(c.filter); len(got) != c.want {
			t.Errorf("%+v selects %d records, want %d", c.filter, len(got), c.want)
		}
	}
}

func TestShortages(t *testing.T) {
	r := newRig(t)
	r.read("bob", 1, "db.yaml")
	random := rand.New(rand.NewPCG(1, 2))
	for host := range 600 {
		var name strings.Builder // it cannot be compressed much
		for range 40 {
			name.WriteString(strconv.FormatUint(random.Uint64(), 36))
		}
		r.LoggedIn(by(name.String(), host))
	}
	r.stop()
	if got := r.trail.Shortages(); len(got) != 1 || got[0].Part != string(logins) {
		t.Errorf("got %+v, want only the part logins", got)
	}
	r.trail.maxAge = time.Nanosecond
	if got := r.trail.Shortages(); len(got) != 0 {
		t.Errorf("got %+v for a full part that reaches back far enough", got)
	}
}
