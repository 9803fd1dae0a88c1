package audit

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

type fixedClock struct{ now command.Instant }

func (c *fixedClock) Now() command.Instant { return c.now }

// rig is an open recorder with a small history and the smallest trail.
type rig struct {
	*Recorder
	t     *testing.T
	dir   string
	clock fixedClock
	trail *Trail
	notes []history.Note
	lines bytes.Buffer // of the log
}

func newRig(t *testing.T) *rig { return openRig(t, t.TempDir()) }

func openRig(t *testing.T, dir string) *rig {
	r := &rig{t: t, dir: dir}
	r.clock.now.Wall = time.Now().UnixMilli()
	cfg := history.DefaultConfig(filepath.Join(dir, "history"))
	cfg.MemoryBytes = 64 << 10
	cfg.SegmentBytes = 64 << 10
	cfg.TotalBytes = cfg.SegmentBytes
	h, err := history.New(cfg, slog.New(slog.DiscardHandler))
	r.must(err)
	limits := Config{MaxAge: time.Hour, TotalBytes: minTotalBytes}
	r.trail, err = NewTrail(limits, filepath.Join(dir, "audit"), h, slog.New(slog.NewTextHandler(&r.lines, nil)))
	r.must(err)
	r.must(h.Open(0))
	h.SetRecoveryFloor(math.MaxUint64)
	r.Recorder = New(&r.clock)
	r.LoggedIn(by("too early", 0))
	r.Open(r.trail, func(n history.Note) { r.notes = append(r.notes, n) })
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// stop does what a stopping server does.
func (r *rig) stop() {
	ended, cancel := context.WithCancel(r.t.Context())
	cancel()
	r.must(r.trail.Run(ended))
	r.must(r.trail.history.Run(ended))
}

// records returns the trail, newest first.
func (r *rig) records(actor string) []history.Record {
	page, err := r.trail.Query(r.t.Context(), history.Filter{Trails: true, OnlyTrails: true, Configs: true, Actor: actor, Limit: history.MaxLimit})
	r.must(err)
	return page.Records
}

func by(user string, host int) command.Cause {
	return command.Cause{Actor: user, From: netip.AddrFrom4([4]byte{10, 0, byte(host >> 8), byte(host)})}
}

func TestRepeatsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = r.trail.Run(ctx) })
		for range 10 {
			r.LoginFailed(by("bob", 1), phrase.Plain("wrong\nlevel=ERROR"))
		}
		if got := r.records(""); len(got) != 1 || got[0].Repeat.Count != 10 {
			t.Errorf("got %+v, want one record that counts 10", got)
		}
		time.Sleep(shortWindow + 2*sweepInterval)
		if got := r.records(""); len(got) != 2 ||
			got[0].Repeat != (history.Repeat{Count: 9, Of: got[1].Seq, First: r.clock.now.Wall, Last: r.clock.now.Wall}) || got[1].Repeat.Count != 0 {
			t.Errorf("got %+v, want a record of 9 repeats", got)
		}
		cancel()
		running.Wait()
		if lines := r.lines.String(); strings.Count(lines, "\n") != 2 || strings.Count(lines, "user=bob address=10.0.0.1") != 2 {
			t.Errorf("want two lines with user and address:\n%s", lines)
		}
	})
}

func TestFloodOfFailedLoginsIsOneRecordAndAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		for host := range failedLoginsPerMinute + 500 {
			r.LoginFailed(by("bob", host), phrase.Plain("wrong"))
		}
		if got := r.records(""); len(got) != failedLoginsPerMinute+2 || got[1].Repeat.Count != 500 || got[0].Event.Kind != history.Omitted {
			t.Errorf("got %d records, the last %+v", len(got), got[0])
		}
		r.AccessRefused(by("alice", 1), "dev", phrase.Plain("no permission"))
		time.Sleep(time.Minute)
		r.LoginFailed(by("alice", 1), phrase.Plain("wrong"))
		if got := r.records("alice"); len(got) != 2 {
			t.Errorf("got %+v, want the refusal during the flood and the login after it", got)
		}
		r.stop()
		if !strings.Contains(r.lines.String(), "count=499") {
			t.Error("the stop has not written the count")
		}
	})
}

func TestClientsDisplaceNothingElse(t *testing.T) {
	r := newRig(t)
	r.BackupMade(by("bob", 1), "")
	r.Exported(by("bob", 1), "")
	r.LoginFailed(by("bob", 1), phrase.Plain("wrong"))
	publish := func(user, group string) {
		author := catalog.Author{User: user, API: "http-v1", From: by(user, 1).From}
		r.ConfigsChanged([]catalog.Event{{Key: catalog.Key{Group: group, DataID: "com.example.Orders"}, Author: author}})
	}
	publish("bob", "G")
	const processes = 400
	random := rand.New(rand.NewPCG(1, 2))
	for host := range processes {
		user := fmt.Sprint(random.Perm(400)) // it cannot be compressed much
		r.LoggedIn(by(user, host))
		publish(user, "mapping")
		r.ConfigFetched(configs.Fetch{Key: catalog.Key{DataID: "a"}, User: user})
	}
	r.stop()
	if got, all := len(r.records("bob")), len(r.records("")); got != 4 || all >= 2*processes {
		t.Errorf("bob has %d of %d records, want 4 in a trail that has overflowed", got, all)
	}
	if got := strings.Count(r.lines.String(), "\n"); got != 4+3*processes {
		t.Errorf("%d log lines, want %d", got, 4+3*processes)
	}
}

func TestFetchesAreLimited(t *testing.T) {
	r := newRig(t)
	fetch := func(times int, user string) {
		for range times {
			r.ConfigFetched(configs.Fetch{Key: catalog.Key{DataID: "a"}, Address: "no address", Peer: by("", 1).From, User: user})
		}
	}
	fetch(fetchBurst+5, "")
	r.clock.now.Lease += 2 * fetchInterval
	fetch(3, "")
	if len(r.notes) != fetchBurst+2 || r.UnrecordedFetches() != 6 {
		t.Errorf("%d recorded and %d unrecorded, want %d and 6", len(r.notes), r.UnrecordedFetches(), fetchBurst+2)
	}
	fetch(3, "alice")
	if got := r.records("alice"); len(got) != 1 || got[0].Event.Cause.From != by("", 1).From {
		t.Errorf("got %+v, want the first fetch of alice, with the address of her connection", got)
	}
}

func TestLargeWriteNamesWhatIsLeftOut(t *testing.T) {
	r := newRig(t)
	r.ConfigsChanged(make([]catalog.Event, maxChangeNotes+7))
	if last := r.notes[len(r.notes)-1].Detail; len(r.notes) != maxChangeNotes || !strings.Contains(last, "7 more versions") {
		t.Errorf("got %d notes, the last %q", len(r.notes), last)
	}
}
