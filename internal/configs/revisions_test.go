package configs_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
)

const revisionAge = 30 * 24 * time.Hour

// revisionRig has a store that removes unused revisions. These are numbered.
type revisionRig struct {
	rig
	mu      sync.Mutex
	named   []string
	unknown bool
	stop    func()
}

func withRevisions(t *testing.T, test func(r *revisionRig)) {
	synctest.Test(t, func(t *testing.T) {
		cfg := configs.DefaultConfig()
		cfg.HistoryAge = time.Minute // it must not shorten the life of revisions
		store, log := configstest.New(configs.Unlimited{}, cfg, configs.Options{})
		r := &revisionRig{rig: rig{store, t, log}, stop: func() {}}
		r.restart()
		test(r)
		r.stop()
	})
}

// restart runs the task anew, as another leader would.
func (r *revisionRig) restart() {
	r.stop()
	ctx, cancel := context.WithCancel(r.t.Context())
	var task sync.WaitGroup
	task.Go(func() {
		r.RemoveUnusedRevisions(ctx, func() ([]string, bool) {
			r.mu.Lock()
			defer r.mu.Unlock()
			return r.named, !r.unknown
		})
	})
	r.stop = func() {
		cancel()
		task.Wait()
	}
}

func revisionKey(n int) catalog.Key {
	return catalog.Key{Group: fmt.Sprintf("%032x", n), DataID: "orders"}
}

// provide publishes revisions as Dubbo does.
func (r *revisionRig) provide(numbers ...int) {
	for _, n := range numbers {
		r.publish(revisionKey(n), `{"app":"orders","revision":"`+revisionKey(n).Group+`","services":{}}`)
	}
}

// name sets the revisions that instances name.
func (r *revisionRig) name(numbers ...int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.named = nil
	for _, n := range numbers {
		r.named = append(r.named, revisionKey(n).Group)
	}
}

// after waits, and checks which revisions exist.
func (r *revisionRig) after(d time.Duration, want ...int) {
	r.t.Helper()
	time.Sleep(d)
	synctest.Wait() // a round may be due at the same instant
	r.expect(want...)
}

// expect checks which revisions exist.
func (r *revisionRig) expect(want ...int) {
	r.t.Helper()
	var got []int
	for n := range 20 {
		if r.Peek(revisionKey(n)).Exists() {
			got = append(got, n)
		}
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("the revisions are %v, want %v", got, want)
	}
}

// reload replaces the state with a snapshot or backup of itself.
func (r *revisionRig) reload(write func(io.Writer) error) {
	r.t.Helper()
	var saved bytes.Buffer
	if err := write(&saved); err != nil {
		r.t.Fatal(err)
	}
	install, err := r.Restore(&saved)
	if err != nil {
		r.t.Fatal(err)
	}
	install()
	r.restart()
}

func TestUnusedRevisionsAreRemoved(t *testing.T) {
	withRevisions(t, func(r *revisionRig) {
		r.provide(1, 2, 3, 4)
		r.name(1)
		r.after(revisionAge/2, 1, 2, 3, 4)
		r.name(1, 2) // for a few minutes
		r.after(3*time.Minute, 1, 2, 3, 4)
		r.name(1)
		r.after(revisionAge/2, 1, 2, 3, 4)
		r.provide(3) // a provider starts, and has not registered yet
		r.after(2*time.Hour, 1, 2, 3)
		r.after(revisionAge+2*time.Hour, 1)
		r.name()
		r.after(revisionAge, 1)
		r.after(3 * time.Hour)
	})
}

func TestAgeOfRevisionsSurvivesRestartsButNoRestore(t *testing.T) {
	withRevisions(t, func(r *revisionRig) {
		r.provide(1, 2)
		r.name(1)
		r.after(revisionAge-time.Minute, 1, 2)
		r.reload(r.Backup())
		r.after(revisionAge-time.Minute, 1, 2)
		r.reload(r.Snapshot())
		r.after(3*time.Hour, 1)
	})
}

func TestRevisionsAgeOnlyWhileInstancesAreWatched(t *testing.T) {
	withRevisions(t, func(r *revisionRig) {
		r.provide(1, 2)
		r.name(1)
		for _, obstacle := range []func(bool){r.log.Cut.Store, func(is bool) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.unknown = is
		}} {
			obstacle(true)
			r.after(24*time.Hour, 1, 2)
			obstacle(false)
		}
		r.after(revisionAge, 1, 2)
		r.after(3*time.Hour, 1)
	})
}

func TestBriefUseIsStoredAfterAFailure(t *testing.T) {
	withRevisions(t, func(r *revisionRig) {
		r.provide(1, 2)
		r.name(1)
		r.after(revisionAge/2+5*time.Minute, 1, 2)
		r.log.Cut.Store(true)
		r.name(1, 2)
		r.after(3*time.Minute, 1, 2)
		r.name(1)
		r.log.Cut.Store(false)
		r.after(3*time.Minute, 1, 2)
		r.restart()
		r.after(revisionAge-time.Hour, 1, 2)
	})
}
