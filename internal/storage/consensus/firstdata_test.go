package consensus

import (
	"os"
	"sync/atomic"
	"testing"
	"time"
)

// objector is a [FirstData] that objects until it is told otherwise.
type objector struct{ agrees, waits atomic.Bool }

func (o *objector) Verdict() (loads bool, objection string) {
	if o.agrees.Load() {
		return false, ""
	}
	return false, "there are backups"
}

func (o *objector) Waits(_, objection string) { o.waits.Store(objection != "") }

func TestOneObjectionHoldsAllFounders(t *testing.T) {
	for name, ids := range map[string][]string{"alone": {"a"}, "three": {"a", "b", "c"}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *trio) {
				first := &objector{}
				for _, id := range ids {
					cfg := c.config(id)
					if len(ids) > 1 {
						cfg = c.config(id, at("a"), at("b"), at("c"))
						cfg.Cluster.Expect = len(ids)
					}
					if id == "a" {
						cfg.Cluster.FirstData = first
					}
					c.start(cfg)
				}
				time.Sleep(time.Minute)
				for id, m := range c.members {
					if m.isReady() || !first.waits.Load() {
						t.Fatalf("%s is ready: %v; the objector knows that it waits: %v", id, m.isReady(), first.waits.Load())
					}
				}
				first.agrees.Store(true)
				for id, m := range c.members {
					until(t, id+" is ready", m.isReady)
				}
				if first.waits.Load() {
					t.Error("the objector still waits")
				}
			})
		})
	}
}

// A restore at the start replaces the data of a log that counts as new.
func TestOnlyALogThatNeverHadDataIsNew(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		check := func(what string, cfg Config, want bool) {
			t.Helper()
			if isNew, err := IsNew(cfg.Dir); isNew != want || err != nil {
				t.Errorf("%s: IsNew = %v, %v, want %v", what, isNew, err, want)
			}
		}
		removeMark := func(cfg Config) {
			t.Helper()
			if err := os.Remove(markOf(cfg.Dir)); err != nil {
				t.Fatal(err)
			}
		}
		waiting := c.config("b", at("absent"))
		check("no directory", waiting, true)
		m := c.start(waiting)
		time.Sleep(time.Second)
		_ = m.stop()
		check("a server that has waited for others", waiting, true)

		member := c.crashedSole()
		check("a member", member, false)
		removeMark(member)
		check("a member without its mark", member, false)

		standalone := testConfig(t)
		standalone.Simulated = true
		_ = start(t, standalone).stop()
		check("a standalone server", standalone, false)
		lost := copyOf(t, standalone)
		if err := os.RemoveAll(lost.Dir); err != nil {
			t.Fatal(err)
		}
		check("a standalone server that has lost its log", lost, false)
		removeMark(standalone)
		check("a standalone server without its mark", standalone, false)
	})
}
