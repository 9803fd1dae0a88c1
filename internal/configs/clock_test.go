package configs_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// skewedRig has a store whose clock the test sets.
type skewedRig struct {
	rig
	skew *atomic.Int64
}

func withClock(t *testing.T, test func(r skewedRig)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(365 * 24 * time.Hour) // a rollback refuses the year before the simulated time begins
		skew := new(atomic.Int64)
		now := func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
		store, log := configstest.Start(t, configs.DefaultConfig(), configs.Options{Now: now})
		test(skewedRig{rig{store, t, log}, skew})
	})
}

// publishAt publishes with a clock that is wrong by skew, and returns a true time after that.
func (r skewedRig) publishAt(skew time.Duration, dataID, content string) time.Time {
	r.t.Helper()
	time.Sleep(time.Minute)
	r.skew.Store(int64(skew))
	r.publish(key(dataID), content)
	r.skew.Store(0)
	return time.Now().Add(time.Second)
}

// wantUndo checks the plan for a rollback: "ID=CONTENT" for each change, or "refused".
func (r skewedRig) wantUndo(what string, since time.Time, want string) {
	r.t.Helper()
	scope := configs.Scope{Namespace: key("a").Canonical().Namespace}
	undo, err := r.PlanUndo(r.t.Context(), configs.UndoRequest{Scope: scope, Since: since, Permissions: onlyKey(""), Accepted: confirm.Everything()})
	var got []string
	for _, c := range undo.Changes {
		content := ""
		if c.Action == catalog.Rollback {
			content = r.Peek(c.Key).Version(c.ToVersion).Content
		}
		got = append(got, c.Key.DataID+"="+content)
	}
	if codeOf(err) == command.ConfigConflict && strings.Contains(err.Error(), "a clock was wrong") {
		got = []string{"refused"}
	} else if err != nil {
		r.t.Fatal(err)
	}
	if strings.Join(got, " ") != want {
		r.t.Errorf("%s: the rollback is %q, want %q", what, got, want)
	}
}

func TestVersionAfterOneInTheFutureHasTheTrueTime(t *testing.T) {
	withClock(t, func(r skewedRig) {
		r.publishAt(8*time.Hour, "a", "1")
		r.publishAt(0, "a", "2")
		if got := time.Until(time.UnixMilli(r.Peek(key("a")).Current.At)); got != 0 {
			r.t.Errorf("the version is dated %v ahead", got)
		}
	})
}

func TestRollbackAfterTheClockWasAhead(t *testing.T) {
	withClock(t, func(r skewedRig) {
		first := r.publishAt(0, "a", "1")
		beforeJump := r.publishAt(0, "a", "2")
		r.publishAt(8*time.Hour, "a", "3")
		inJump := r.publishAt(8*time.Hour, "b", "1")
		r.publishAt(0, "a", "4")
		afterJump := r.publishAt(0, "new", "1")
		r.publishAt(0, "a", "5")

		r.wantUndo("after the jump", afterJump, "a=4")
		r.wantUndo("well before the jump", first, "a=1 b= new=")
		r.wantUndo("just before the jump", beforeJump, "refused")
		r.wantUndo("in the jump", inJump, "refused")

		time.Sleep(9 * time.Hour)
		later := r.publishAt(0, "a", "6")
		r.publishAt(0, "a", "7")
		r.wantUndo("when the wrong times have passed", afterJump, "refused")
		r.wantUndo("after the wrong times", later, "a=6")
		r.wantUndo("before the wrong times", first, "a=1 b= new=")
	})
}

func TestRollbackAfterTheClockWasBehind(t *testing.T) {
	withClock(t, func(r skewedRig) {
		first := r.publishAt(0, "a", "1")
		r.publishAt(0, "a", "2")
		r.publishAt(-8*time.Hour, "a", "3")
		afterJump := r.publishAt(0, "a", "4")
		r.publishAt(0, "a", "5")
		r.wantUndo("before the jump", first, "refused")
		r.wantUndo("after the jump", afterJump, "a=4")
	})
}

func TestClockThatIsBrieflyAheadPrunesNothing(t *testing.T) {
	withClock(t, func(r skewedRig) {
		r.publishAt(0, "a", "1")
		r.write(catalog.Change{Key: key("a"), Action: catalog.Delete})
		r.skew.Store(int64(365 * 24 * time.Hour))
		time.Sleep(30 * time.Minute)
		if r.Peek(key("a")) == nil {
			r.t.Error("the history of a deleted key is gone")
		}
		time.Sleep(time.Hour)
		if r.Peek(key("a")) != nil {
			r.t.Error("the history stays although the clock has kept its new time")
		}
	})
}
