package consensus

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// erased is the result of [eraseSecret], which removes the command secret from a [counts].
type erased struct{}

func (erased) MustPurge() bool { return true }

const (
	secret      = "the password is hush"
	eraseSecret = "erase it"
)

// filesWithSecret returns the files of a log that have the secret. It ignores files that vanish meanwhile.
func filesWithSecret(cfg Config) (paths []string) {
	_ = filepath.WalkDir(cfg.Dir, func(path string, _ fs.DirEntry, _ error) error {
		if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(secret)) {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}

// storeSecret puts the secret into the log and into both snapshots of all members.
func storeSecret(t *testing.T, members ...*running) {
	t.Helper()
	members[0].propose(t, secret)
	for range keptSnapshots {
		members[0].propose(t, "other")
		time.Sleep(time.Second)
		for _, m := range members {
			if err := m.Compact(); err != nil {
				t.Fatal(err)
			}
		}
	}
	members[0].propose(t, secret)
}

// wantPurged waits until no file of a member has the secret, and checks that nothing else is lost.
func wantPurged(t *testing.T, r *running) {
	t.Helper()
	until(t, "the purge of "+r.cfg.ID+" is done", func() bool {
		state, _ := os.ReadFile(filepath.Join(r.cfg.Dir, purgeName))
		return string(state) == purgeDone && r.fsm.purge.due.Load() == 0
	})
	if got := filesWithSecret(r.cfg); got != nil {
		t.Errorf("the secret is still in %v", got)
	}
	if got := len(snapshotsOf(t, r.cfg)); got != keptSnapshots {
		t.Errorf("%s has %d snapshots, want %d", r.cfg.ID, got, keptSnapshots)
	}
	if r.state.count(secret) != 0 || r.state.count("other") != keptSnapshots {
		t.Errorf("%s has the secret %d times and the other command %d times", r.cfg.ID, r.state.count(secret), r.state.count("other"))
	}
}

func TestPurgeOfAStandaloneServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, testConfig(t))
		storeSecret(t, r)
		if err := os.CopyFS(filepath.Join(r.cfg.Dir, damagedPrefix+"1-2-3"), os.DirFS(snapshotsOf(t, r.cfg)[0])); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if got := filesWithSecret(r.cfg); len(got) != 4 {
			t.Fatalf("without an erasure, the secret is in %v, want the log and three snapshots", got)
		}
		r.propose(t, eraseSecret)
		if err := r.AwaitPurge(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := filesWithSecret(r.cfg); got != nil {
			t.Errorf("after the wait, the secret is in %v", got)
		}
		wantPurged(t, r)

		// The next start has nothing to do, and either snapshot can still replace the other.
		r.propose(t, "later")
		newest := snapshotsOf(t, r.cfg)[0]
		r = restart(t, r)
		time.Sleep(time.Minute)
		if got := snapshotsOf(t, r.cfg)[0]; got != newest {
			t.Errorf("the start has taken the snapshot %s", got)
		}
		if err := os.WriteFile(filepath.Join(newest, "state.bin"), []byte("damaged"), 0o600); err != nil {
			t.Fatal(err)
		}
		r = restart(t, r)
		if r.state.count("other") != keptSnapshots || r.state.count("later") != 1 {
			t.Error("the older snapshot has not replaced the damaged one")
		}
	})
}

// The snapshots cover the erasure after the first of them, so a start no longer applies it.
func TestPurgeContinuesAfterARestart(t *testing.T) {
	for step := range 1 + keptSnapshots {
		synctest.Test(t, func(t *testing.T) {
			r := start(t, testConfig(t))
			storeSecret(t, r)
			r.propose(t, eraseSecret)
			time.Sleep(purgeQuiet + time.Duration(step)*purgeSpacing - purgeSpacing/2)
			if filesWithSecret(r.cfg) == nil {
				t.Fatal("the purge is already over")
			}
			wantPurged(t, restart(t, r))
		})
	}
}

// countSnapshots counts the snapshots that a member writes from now on.
func countSnapshots(t *testing.T, r *running) (count func() int) {
	seen := map[string]bool{}
	look := func() {
		paths, _ := filepath.Glob(filepath.Join(r.cfg.Dir, snapshotsName, "*[0-9]"))
		for _, path := range paths {
			seen[path] = true
		}
	}
	look()
	before := len(seen)
	asked := make(chan chan int)
	go func() {
		for ticks := time.Tick(purgeSpacing / 4); ; look() {
			select {
			case <-ticks:
			case answer := <-asked:
				answer <- len(seen) - before
			case <-t.Context().Done():
				return
			}
		}
	}()
	return func() int {
		answer := make(chan int)
		asked <- answer
		return <-answer
	}
}

func TestErasuresShareAPurge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, testConfig(t))
		storeSecret(t, r)
		snapshots := countSnapshots(t, r)
		var waiting sync.WaitGroup
		for range 4 {
			r.propose(t, eraseSecret)
			waiting.Go(func() {
				if err := r.AwaitPurge(t.Context()); err != nil || filesWithSecret(r.cfg) != nil {
					t.Errorf("after the wait, got %v, and the secret is in %v", err, filesWithSecret(r.cfg))
				}
			})
			time.Sleep(700 * time.Millisecond)
		}
		waiting.Wait()
		wantPurged(t, r)
		if got := snapshots(); got != keptSnapshots {
			t.Errorf("got %d snapshots, want those of one purge", got)
		}
	})
}

func TestLaterErasuresDoNotHoldUpAnEarlierOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, testConfig(t))
		storeSecret(t, r)
		r.propose(t, eraseSecret)
		var waiting sync.WaitGroup
		waiting.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
			defer cancel()
			if err := r.AwaitPurge(ctx); err != nil || filesWithSecret(r.cfg) != nil {
				t.Errorf("after the wait, got %v, and the secret is in %v", err, filesWithSecret(r.cfg))
			}
		})
		for range 50 {
			time.Sleep(130 * time.Millisecond)
			r.propose(t, eraseSecret)
		}
		waiting.Wait()
	})
}

// A script waits for each of its erasures, so they can share a purge only if it is told not to wait.
func TestLargeStoreRestsBetweenPurges(t *testing.T) {
	if testing.Short() {
		t.Skip("it writes 200 MB")
	}
	synctest.Test(t, func(t *testing.T) {
		r := start(t, testConfig(t))
		r.state.mu.Lock()
		r.state.seen[strings.Repeat("x", 48<<20)] = 1
		r.state.mu.Unlock()
		r.propose(t, eraseSecret)
		if err := r.AwaitPurge(t.Context()); err != nil {
			t.Fatal(err)
		}
		snapshots := countSnapshots(t, r)
		for range 5 {
			r.propose(t, secret)
			r.propose(t, eraseSecret)
			if err := r.AwaitPurge(t.Context()); err == nil {
				t.Fatalf("the files count as clean, and the secret is in %v", filesWithSecret(r.cfg))
			}
		}
		time.Sleep(5 * time.Second)
		if err := r.AwaitPurge(t.Context()); err != nil || filesWithSecret(r.cfg) != nil || snapshots() != keptSnapshots {
			t.Errorf("got %v and %d snapshots, and the secret is in %v", err, snapshots(), filesWithSecret(r.cfg))
		}
	})
}

func TestFailedPurgeIsReportedAndRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, testConfig(t))
		storeSecret(t, r)
		obstacle := filepath.Join(r.cfg.Dir, purgeName)
		if err := os.Mkdir(obstacle, 0o700); err != nil {
			t.Fatal(err)
		}
		r.propose(t, eraseSecret)
		if err := r.AwaitPurge(t.Context()); err == nil || !strings.Contains(err.Error(), obstacle) {
			t.Errorf("got the failure %v, want one that names %s", err, obstacle)
		}
		if err := os.Remove(obstacle); err != nil {
			t.Fatal(err)
		}
		wantPurged(t, r)
		until(t, "the failure has ended", func() bool { return r.PurgeFailure() == nil })
	})
}

func TestPurgeOfAllMembers(t *testing.T) {
	for _, absence := range []string{"none", "down", "cut off"} {
		t.Run(absence, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *trio) {
				c.form()
				a, b, lagging := c.members["a"], c.members["b"], c.members["c"]
				storeSecret(t, a, b, lagging)
				c.agree(secret, 2)
				switch absence {
				case "down":
					_ = lagging.stop()
				case "cut off":
					c.net.Cut(at("c"), at("a"))
					c.net.Cut(at("c"), at("b"))
				}
				b.propose(t, eraseSecret)
				wantPurged(t, a)
				wantPurged(t, b)
				a.propose(t, "later")
				if absence != "none" && filesWithSecret(lagging.cfg) == nil {
					t.Fatal("the absent member has lost the secret without hearing of the erasure")
				}
				c.net.HealAll()
				if absence == "down" {
					lagging = c.start(lagging.cfg)
				}
				wantPurged(t, lagging)
				c.agree("later", 1)
			})
		})
	}
}

// The leader repeats a message whose answer is lost. By then, the member may have cut its log after that message's
// predecessor, and the leader's snapshot may be too old for it.
func TestMemberCatchesUpAfterCuttingItsLog(t *testing.T) {
	for _, cause := range []string{"purge", "compaction"} {
		t.Run(cause, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *trio) {
				c.form()
				leader, lagging := c.members["a"], c.members["c"]
				isolate := func() {
					c.net.Cut(at("c"), at("a"))
					c.net.Cut(at("c"), at("b"))
				}
				isolate()
				storeSecret(t, leader)
				time.Sleep(2 * raftTimeout)
				const later = 10 * maxClusterBatch
				for range later {
					leader.propose(t, "later")
				}

				restore := c.net.Delay(100*time.Millisecond, func(_, _ string) bool { return true })
				c.net.HealAll()
				until(t, "the member has entries after the snapshot", func() bool { return lagging.state.count("later") > 0 })
				isolate()
				restore()
				until(t, "the member has purged", func() bool { return lagging.fsm.purge.due.Load() == 0 })
				if cause == "compaction" {
					for range keptSnapshots {
						time.Sleep(time.Second) // the name of a snapshot has the time
						if err := lagging.Compact(); err != nil {
							t.Fatal(err)
						}
					}
				}
				time.Sleep(2 * raftTimeout)
				c.net.HealAll()
				c.agree("later", later)
			})
		})
	}
}
