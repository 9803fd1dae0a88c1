package configs_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
)

func TestEraseSkipsDeletions(t *testing.T) {
	store, _ := configstest.New(configs.Unlimited{}, configs.DefaultConfig(), configs.Options{})
	configstest.Publish(t, store, key("a"), "hush")
	if _, err := store.WriteOne(t.Context(), catalog.Change{Key: key("a"), Action: catalog.Delete}, catalog.Author{}); err != nil {
		t.Fatal(err)
	}
	configstest.Publish(t, store, key("a"), "hush again")
	configstest.Publish(t, store, key("a"), "mended")
	for _, refused := range [][]int64{{2}, {1, 2, 9}, {1, 2, 3, 4}} {
		if _, err := store.Erase(t.Context(), catalog.Erase{Key: key("a"), Versions: refused}); err == nil {
			t.Errorf("the versions %v were erased", refused)
		}
	}
	plan, err := store.Erase(t.Context(), catalog.Erase{Key: key("a"), Versions: []int64{1, 2, 3}})
	if c := store.Peek(key("a")); err != nil || len(plan.Versions) != 2 || !c.Version(1).IsErased() || !c.Version(3).IsErased() {
		t.Errorf("got %+v, %v; want the versions 1 and 3 to be erased", plan, err)
	}
}

func TestErase(t *testing.T) { synctest.Test(t, testErase) }

func testErase(t *testing.T) {
	store, log := configstest.New(configs.Unlimited{}, configs.DefaultConfig(), configs.Options{})
	leaked := configstest.Publish(t, store, key("a"), "hush")
	time.Sleep(time.Minute)
	configstest.Publish(t, store, key("a"), "mended")
	request := catalog.Erase{Key: key("a"), Versions: []int64{1}}
	for name, set := range map[string]func(bool){"a hold": store.Hold, "no leader": log.Cut.Store} {
		set(true)
		if _, err := store.Erase(t.Context(), request); err == nil || store.Peek(key("a")).Version(1).IsErased() {
			t.Fatalf("with %s: got %v, want a refusal", name, err)
		}
		set(false)
	}
	if _, err := store.Erase(t.Context(), request); err != nil {
		t.Fatal(err)
	}

	scope := configs.Scope{Namespace: key("a").Canonical().Namespace}
	undo, err := store.PlanUndo(t.Context(), configs.UndoRequest{Scope: scope, Since: time.UnixMilli(leaked.At), Permissions: onlyKey("")})
	if err != nil || len(undo.Changes) != 0 || len(undo.Erased) != 1 || len(undo.Unknown) != 1 {
		t.Errorf("a rollback to the time of the erased version: got %+v, %v; want the key to be skipped", undo, err)
	}

	if _, err := store.Poll(t.Context(), catalog.Client{Address: "10.0.0.1"}, []configs.Known{{Key: key("a"), MD5: leaked.MD5}}, time.Minute); err != nil {
		t.Fatal(err)
	}
	if got := store.ListenStatuses(configs.ListenQuery{}); len(got) != 1 || got[0].MD5 == leaked.MD5.String() || got[0].MD5 == "" || got[0].Current {
		t.Errorf("a client with the erased content: got %+v, want an outdated listener with a placeholder for its MD5", got)
	}
}
