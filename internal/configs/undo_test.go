package configs_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// onlyKey permits everything for one data ID, or for all if it is empty.
type onlyKey string

func (o onlyKey) MayRead(k catalog.Key) bool  { return o == "" || k.DataID == string(o) }
func (o onlyKey) MayWrite(k catalog.Key) bool { return o.MayRead(k) }

func TestUndoKnowsNoDeletionsThatAFullHistoryHasDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := configs.DefaultConfig()
		cfg.HistorySize = 1 // too small even for the deletion
		store, _ := configstest.Start(t, cfg, configs.Options{})
		configstest.Publish(t, store, key("a"), "x")
		horizonSince := func(since time.Time) time.Time {
			scope := configs.Scope{Namespace: key("a").Canonical().Namespace}
			undo, err := store.PlanUndo(t.Context(), configs.UndoRequest{Scope: scope, Since: since, Permissions: onlyKey("")})
			if err != nil {
				t.Fatal(err)
			}
			return undo.Horizon
		}
		before := time.Now()
		time.Sleep(time.Second)
		if _, err := store.WriteOne(t.Context(), catalog.Change{Action: catalog.Delete, Key: key("a")}, catalog.Author{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		if got := horizonSince(before); !got.After(before) {
			t.Errorf("an undo of the deletion has the horizon %v", got)
		}
		if got := horizonSince(time.Now()); !got.IsZero() {
			t.Errorf("an undo to a later time has the horizon %v", got)
		}
	})
}

func TestUndoHasAHorizonOnlyAfterALoss(t *testing.T) {
	// "a" publishes a new content, "a-" deletes, and "wait" lets the history expire.
	for steps, isUnknown := range map[string]bool{
		"":                       false,
		"a b b-":                 false,
		"a a- a wait":            false,
		"a a a a a a b wait b b": false,
		"a a- wait":              true,
		"a a- wait a":            true,
		"a a a a a b b- wait":    true,
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg := configs.DefaultConfig()
			cfg.HistoryAge = time.Hour
			cfg.HistoryVersions = 2
			store, _ := configstest.Start(t, cfg, configs.Options{})
			since := time.Now()
			time.Sleep(2 * cfg.HistoryAge)
			for i, step := range strings.Fields(steps) {
				name, deletes := strings.CutSuffix(step, "-")
				switch {
				case step == "wait":
					time.Sleep(3 * cfg.HistoryAge)
				case deletes:
					if _, err := store.WriteOne(t.Context(), catalog.Change{Action: catalog.Delete, Key: key(name)}, catalog.Author{}); err != nil {
						t.Fatal(err)
					}
				default:
					configstest.Publish(t, store, key(name), strings.Repeat("x", i+1))
				}
			}
			scope := configs.Scope{Namespace: key("a").Canonical().Namespace}
			undo, err := store.PlanUndo(t.Context(), configs.UndoRequest{Scope: scope, Since: since, Permissions: onlyKey(""), Accepted: confirm.Everything()})
			if err != nil || undo.Horizon.IsZero() == isUnknown {
				t.Errorf("%q: got the horizon %v (%v), want one: %t", steps, undo.Horizon, err, isUnknown)
			}
		})
	}
}

func TestUndoIsRefusedWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{})
		publish := func(dataID, content string) {
			time.Sleep(time.Second)
			if _, err := store.WriteOne(t.Context(), catalog.Change{Key: key(dataID), Content: content}, catalog.Author{}); err != nil {
				t.Fatal(err)
			}
		}
		publish("a", "1")
		request := configs.UndoRequest{Scope: configs.Scope{Namespace: key("a").Canonical().Namespace}, Since: time.Now(), Permissions: onlyKey("a")}
		publish("a", "2")
		publish("b", "2")
		if _, err := store.PlanUndo(t.Context(), request); !errors.Is(err, configs.ErrUndoForbidden) {
			t.Errorf("an undo that includes a hidden key: got %v", err)
		}

		request.Permissions = onlyKey("")
		undo, err := store.PlanUndo(t.Context(), request)
		if err != nil {
			t.Fatal(err)
		}
		publish("b", "3")
		_, err = store.Submit(t.Context(), configs.Submission{Request: configs.Request{Changes: undo.Changes}, Permissions: request.Permissions})
		if codeOf(err) != command.ConfigConflict || store.Peek(key("a")).Current.Content != "2" {
			t.Errorf("an undo after a further change: got %v, and a has %q", err, store.Peek(key("a")).Current.Content)
		}
	})
}
