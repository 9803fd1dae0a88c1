package configs_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
)

const anonymous = "anonymous client"

func writeAs(t *testing.T, store *configs.Store, user string, key catalog.Key, content string) error {
	change := catalog.Change{Key: key, Content: content}
	if content == "" {
		change.Action = catalog.Delete
	}
	_, err := store.WriteOne(t.Context(), change, catalog.Author{User: user})
	return err
}

func TestAnonymousVersionsArePrunedFirst(t *testing.T) {
	large := strings.Repeat("x", 20_000)
	definition := func(group string, i int) catalog.Key {
		return catalog.Key{Namespace: "test", Group: group, DataID: fmt.Sprintf("com.example.S%d:::provider:app", i)}
	}
	type write func(user string, key catalog.Key, content string)
	createAndDelete := func(group string) func(write, int) {
		return func(w write, i int) {
			w(anonymous, definition(group, i), large)
			w(anonymous, definition(group, i), "")
		}
	}
	for _, row := range []struct {
		name string
		loop func(w write, i int)
	}{
		{name: "Dubbo's group", loop: createAndDelete("dubbo")},
		{name: "another group", loop: createAndDelete("shop")},
		{name: "shrinking keys", loop: func(w write, i int) {
			w(anonymous, definition("shop", i), large)
			w(anonymous, definition("shop", i), "small")
		}},
		{name: "keys that a user has created", loop: func(w write, i int) {
			w("nacos", definition("shop", i), "small")
			createAndDelete("shop")(w, i)
		}},
	} {
		t.Run(row.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg := configs.DefaultConfig()
				cfg.HistorySize = 1 << 20
				store, _ := configstest.Start(t, cfg, configs.Options{AnonymousUser: anonymous})
				w := func(user string, key catalog.Key, content string) {
					if err := writeAs(t, store, user, key, content); err != nil {
						t.Fatal(err)
					}
					synctest.Wait()
				}
				team := catalog.Key{Namespace: "prod", Group: "g", DataID: "orders.yaml"}
				for i := range 12 {
					w("nacos", team, fmt.Sprint(i, large))
				}
				for i := range 200 {
					row.loop(w, i)
				}
				if got := len(store.Peek(team).Versions); got != 12 {
					t.Errorf("the team has %d of 12 versions", got)
				}
				if got := store.Usage().OldBytes; got > cfg.HistorySize {
					t.Errorf("the history has %d bytes", got)
				}

				// No deleted key comes back with a snapshot.
				var snapshot bytes.Buffer
				if err := store.Snapshot()(&snapshot); err != nil {
					t.Fatal(err)
				}
				restored := configs.NewState(cfg)
				install, err := restored.Restore(&snapshot)
				if err != nil {
					t.Fatal(err)
				}
				install()
				if got, want := restored.Usage(), store.Usage(); got != want {
					t.Errorf("after a snapshot, the totals are %+v, want %+v", got, want)
				}
			})
		})
	}
}

func TestAnonymousNamespaceDoesNotStopSmallOnes(t *testing.T) {
	for setting, limit := range map[string]func(*configs.Config){
		"configs.max-count": func(c *configs.Config) { c.MaxCount = 40 },
		"configs.max-total": func(c *configs.Config) { c.MaxTotal = 40 },
	} {
		cfg := configs.DefaultConfig()
		limit(&cfg)
		store, _ := configstest.Start(t, cfg, configs.Options{AnonymousUser: anonymous})
		fill := func(namespace string) (n int) {
			for n < 100 && writeAs(t, store, anonymous, catalog.Key{Namespace: namespace, Group: "mapping", DataID: fmt.Sprint(n)}, "x") == nil {
				n++
			}
			return n
		}
		_ = writeAs(t, store, anonymous, catalog.Key{Group: "g", DataID: "large"}, strings.Repeat("x", int(min(cfg.MaxTotal, cfg.MaxContent+1))))
		if refusal, ok := store.RefusesAnonymous(); ok {
			t.Errorf("%s: one large write to an empty store is reported as %+v", setting, refusal)
		}
		if got := fmt.Sprint(fill("test"), fill("prod"), fill("dev"), fill("more")); got != "20 2 2 0" {
			t.Errorf("%s: the namespaces got %s keys, want 20 2 2 0", setting, got)
		}
		if refusal, ok := store.RefusesAnonymous(); !ok || refusal.Setting != setting || refusal.Largest.Namespace != "test" {
			t.Errorf("%s: got %+v, %t, want a refusal that names the namespace test", setting, refusal, ok)
		}
		for n := range 5 {
			_ = writeAs(t, store, "nacos", catalog.Key{Namespace: "test", Group: "mapping", DataID: fmt.Sprint(n)}, "")
		}
		if refusal, ok := store.RefusesAnonymous(); ok {
			t.Errorf("%s: after deletions, the refusal %+v remains", setting, refusal)
		}
	}
}
