package audit

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

func (r *rig) coverage() *history.Coverage {
	page, err := r.trail.Query(r.t.Context(), history.Filter{Trails: true, DataID: "db.yaml"})
	r.must(err)
	return page.Coverage
}

// restart stops the trail, deletes some of its files, and opens it again a minute later.
func (r *rig) restart(deleted ...string) *rig {
	r.stop()
	for _, name := range deleted {
		r.must(os.RemoveAll(filepath.Join(r.dir, "audit", name)))
	}
	time.Sleep(time.Minute)
	return openRig(r.t, r.dir)
}

func TestCoverageRemembersEachLoss(t *testing.T) {
	for name, tt := range map[string]struct {
		event      func(*rig) *rig
		want       history.LossReason
		beginsAnew bool
	}{
		"restart":      {event: func(r *rig) *rig { return r.restart() }},
		"upgrade":      {event: func(r *rig) *rig { return r.restart(ledgerName) }},
		"no folder":    {event: func(r *rig) *rig { return r.restart(".") }, beginsAnew: true},
		"no part":      {event: func(r *rig) *rig { return r.restart("reads") }, want: history.FilesDeleted},
		"another part": {event: func(r *rig) *rig { return r.restart("logins") }},
		"crash":        {event: func(r *rig) *rig { return openRig(r.t, r.crashAfter(func() {})) }, want: history.Crashed},
		"deleted while running": {want: history.FilesDeleted, event: func(r *rig) *rig {
			r.must(os.RemoveAll(filepath.Join(r.dir, "audit", "reads")))
			return r
		}},
		"damaged ledger": {beginsAnew: true, event: func(r *rig) *rig {
			r.stop()
			r.must(os.WriteFile(r.trail.ledger.path, []byte("{"), 0o600))
			return openRig(r.t, r.dir)
		}},
		"restore": {want: history.Restored, beginsAnew: true, event: func(r *rig) *rig {
			r = r.restart(".")
			r.RestoredAtStart("backup")
			return r
		}},
		"no login": {want: history.NoLogin, event: func(r *rig) *rig {
			r.ConfigFetched(fetchBy("", 1))
			return r
		}},
		"removed member": {want: history.MemberRemoved, event: func(r *rig) *rig {
			r.trail.WatchMembers(func() []string { return []string{"gone"} })
			return r
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now().UnixMilli()
				r := newRig(t)
				r.read("bob", 1, "db.yaml")
				r.LoggedIn(by("bob", 1))
				r = tt.event(r.restart())
				for _, c := range []*history.Coverage{r.coverage(), r.restart().coverage()} {
					var got history.LossReason
					for _, loss := range c.Losses {
						got += loss.Reason
					}
					if got != tt.want || c.Began > began != tt.beginsAnew {
						t.Errorf("got %+v, want the loss %q; a beginning after %d: %t", c, tt.want, began, tt.beginsAnew)
					}
				}
			})
		})
	}
}

func TestDeletionByAgeLosesNothingAfterTheHorizon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.crashAfter(func() {
			for host := range 3 {
				r.read("bob", host, "db.yaml")
				time.Sleep(r.trail.maxAge + time.Minute)
			}
			r.read("ann", 1, "db.yaml")
		})
		if c := r.coverage(); len(c.Losses) != 1 || c.Losses[0].Until >= c.Horizon {
			t.Errorf("got %+v, want one deletion before the horizon", c)
		}
	})
}

func TestUnlistedReadsAreAGap(t *testing.T) {
	r := newRig(t)
	r.ConfigsRead(by("bob", 1), []history.ConfigVersion{{DataID: "a.yaml"}}, 5)
	if got, want := r.gaps(history.Filter{DataID: "db.yaml"}), []history.Gap{{Trail: string(reads), Until: r.clock.now.Wall}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestWarningBeforeAPartIsShortened(t *testing.T) {
	r := newRig(t)
	r.LoggedIn(by("bob", 1))
	r.stop()
	dir := filepath.Join(r.dir, "audit")
	files, err := filepath.Glob(filepath.Join(dir, "logins", "*"))
	r.must(err)
	for before, enough := range map[int64]int64{1: 2, 4: 5, 300: 350} {
		r.must(os.Truncate(files[0], history.TrailLimit(before<<20/6))) // full in v0.8.0
		if got := (Config{TotalBytes: before << 20}).Warnings(dir); len(got) != 1 || !strings.Contains(got[0], fmt.Sprintf("at least %dMiB", enough)) {
			t.Errorf("%d MiB: got %q, want the advice of %d MiB", before, got, enough)
		}
		if got := (Config{TotalBytes: enough << 20}).Warnings(dir); got != nil {
			t.Errorf("%d MiB: got %q, want no warning", enough, got)
		}
	}
}

// A repair of the file system or an interrupted copy can cut a file short.
func TestShortenedFileIsALoss(t *testing.T) {
	for name, keptOfLine := range map[string]int{"between lines": 0, "within a line": 10} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				r.read("ann", 1, "db.yaml")
				r = r.restart()
				r.read("bob", 2, "db.yaml")
				readAt := time.Now().UnixMilli()
				r = r.restart()
				r.stop()

				files, err := filepath.Glob(filepath.Join(r.dir, "audit", "reads", "*"))
				r.must(err)
				newest := files[len(files)-1]
				text, err := os.ReadFile(newest)
				r.must(err)
				lastLine := bytes.LastIndexByte(bytes.TrimSpace(text), '\n') + 1
				r.must(os.Truncate(newest, int64(lastLine+keptOfLine)))

				r = openRig(t, r.dir)
				for _, c := range []*history.Coverage{r.coverage(), r.restart().coverage()} {
					if len(c.Losses) != 1 || c.Losses[0].Reason != history.FilesDeleted || c.Losses[0].Until < readAt {
						t.Errorf("got %+v, want one deletion that includes the read at %d", c, readAt)
					}
				}
			})
		})
	}
}
