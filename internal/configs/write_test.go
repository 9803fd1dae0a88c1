package configs_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
)

func TestChecks(t *testing.T) {
	store := configs.New(configs.NewState(configs.DefaultConfig()), nil, configs.Unlimited{}, configs.Options{})
	long := func(n int) *string { return new(strings.Repeat("商", n)) }
	for _, test := range []struct {
		change catalog.Change
		code   command.Code
		param  string
	}{
		{catalog.Change{Key: catalog.Key{Namespace: "a.b:c", Group: "组", DataID: *long(256)}, Content: "1", Patch: catalog.Patch{Description: long(128)}}, 0, ""},
		{catalog.Change{Key: key(*long(257))}, command.ValueTooLong, "dataId"},
		{catalog.Change{Key: key("a b")}, command.InvalidConfigName, "dataId"},
		{catalog.Change{Key: key("a\xff")}, command.InvalidConfigName, "dataId"},
		{catalog.Change{Key: catalog.Key{DataID: "a"}}, command.ValueMissing, "group"},
		{catalog.Change{Key: key("a"), Content: "\t\n"}, command.ValueMissing, "content"},
		{catalog.Change{Key: key("a"), Content: strings.Repeat("x", 10<<20+1)}, command.ContentTooLarge, "content"},
		{catalog.Change{Key: key("a"), Content: "1", Patch: catalog.Patch{Use: long(33)}}, command.ValueTooLong, "use"},
		{catalog.Change{Key: key("a"), Content: "1", Patch: catalog.Patch{Tags: new("a,b,c,d,e,f")}}, command.ValueTooLong, "config_tags"},
		{catalog.Change{Key: key("a"), Content: "1", Gray: &catalog.Rule{Percent: 101}}, command.InvalidArgument, "percent"},
		{catalog.Change{Key: key("a"), Content: "1", Past: []catalog.Change{{Action: catalog.Promote}}}, command.InvalidArgument, "past"},
	} {
		err := store.CheckChange(&test.change)
		if refused, _ := errors.AsType[*command.Error](err); codeOf(err) != test.code || err != nil && refused.Param != test.param {
			t.Errorf("%.40s: got %v, want code %d for %q", test.change.Key, err, test.code, test.param)
		}
	}
}

func TestSyntaxPolicies(t *testing.T) {
	broken := configs.Options{CheckSyntax: func(_, _, _ string) error { return errors.New("line 1") }}
	for _, strict := range []bool{false, true} {
		cfg := configs.DefaultConfig()
		cfg.RefuseBadSyntax = strict
		store, _ := configstest.Start(t, cfg, broken)
		outcome, err := store.WriteOne(t.Context(), catalog.Change{Key: key("a"), Content: "{"}, catalog.Author{})
		if strict && codeOf(err) != command.InvalidSyntax || !strict && (err != nil || outcome.Version.Warning != "line 1") {
			t.Errorf("strict %v: %+v, %v", strict, outcome, err)
		}
		configstest.Publish(t, store, key("cipher-aes-a.json"), "{")
	}
}

func TestUncheckedContentIsStoredWithAWarning(t *testing.T) {
	store, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{CheckSyntax: func(_, _, _ string) error { return configs.ErrUnchecked }})
	outcomes, err := store.Write(t.Context(), configs.Request{Changes: []catalog.Change{{Key: key("a"), Content: "x"}}, Syntax: configs.SyntaxRefuse})
	if err != nil || !strings.Contains(outcomes[0].Version.Warning, "not checked") {
		t.Errorf("got %+v, %v", outcomes, err)
	}
}

func TestQuota(t *testing.T) {
	bubble(t, func(c *configs.Config) { c.MaxTotal, c.MaxCount = 10, 2 }, func(r rig) {
		r.publish(key("a"), "12345")
		r.publish(key("b"), "1234")
		for _, change := range []catalog.Change{
			{Key: key("c"), Content: "1"},
			{Key: key("b"), Content: "123456"},
			{Key: key("a"), Content: "12", Gray: &catalog.Rule{Tag: "t"}},
			{Key: key("a"), Content: "1", Gray: &catalog.Rule{Addresses: "10.0.0.1"}},
		} {
			if _, err := r.WriteOne(r.t.Context(), change, catalog.Author{}); codeOf(err) != command.LimitExceeded {
				r.t.Errorf("%+v: got %v, want LimitExceeded", change, err)
			}
		}
		r.write(catalog.Change{Key: key("a"), Action: catalog.Delete})
		r.publish(key("c"), "123456")
	})
}

func TestLargeWrite(t *testing.T) {
	bubble(t, nil, func(r rig) {
		content := strings.Repeat("商店\r\n", 10<<20/8)
		if v := r.publish(key("a"), content); v.Content != content {
			r.t.Error("the content has changed")
		}
	})
}

// slowLog stores one kind of command, but reports that it does not know whether it has.
type slowLog struct {
	configs.Log
	state *configs.State
	slow  string
}

func (l slowLog) Propose(_ context.Context, data []byte) (any, error) {
	result := l.state.Apply(data, 0, 0)
	if command.Name(data) == l.slow {
		return nil, &command.Error{Code: command.Unavailable, Uncertain: true, Msg: "unknown"}
	}
	return result.Value, result.Err
}

func TestLargeWriteIsUncertainOnlyIfItMayTakeEffect(t *testing.T) {
	for _, slow := range []string{"config/part", "config/commit"} {
		state := configs.NewState(configs.DefaultConfig())
		store := configs.New(state, slowLog{state: state, slow: slow}, configs.Unlimited{}, configs.Options{})
		_, err := store.WriteOne(t.Context(), catalog.Change{Key: key("a"), Content: strings.Repeat("x", 1<<20)}, catalog.Author{})
		if refusal, ok := errors.AsType[*command.Error](err); !ok || refusal.Uncertain != store.Peek(key("a")).Exists() {
			t.Errorf("slow %s: got %#v", slow, err)
		}
	}
}

func TestLeaderPrunes(t *testing.T) {
	bubble(t, func(c *configs.Config) { c.HistorySize, c.HistoryAge = 100_000, time.Hour }, func(r rig) {
		for i := range 50 {
			r.publish(key("a"), fmt.Sprint(i, strings.Repeat("x", 5000)))
		}
		synctest.Wait()
		if stats := r.Stats(); stats.OldBytes > 100_000 || stats.OldVersions < 15 {
			r.t.Errorf("beyond the size: %+v", stats)
		}
		part, _ := catalog.Encode(&catalog.Part{Upload: "abandoned", MaxStaged: 10, Data: []byte("x")})
		r.Apply(part, 0, 0)
		time.Sleep(62 * time.Minute)
		var snapshot strings.Builder
		if err := r.Snapshot()(&snapshot); err != nil || strings.Contains(snapshot.String(), "abandoned") || r.Stats().OldVersions != 10 {
			r.t.Errorf("after an hour: %+v, %v, or the part is left", r.Stats(), err)
		}
	})
}

func TestWildcards(t *testing.T) {
	store, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{})
	configstest.Publish(t, store, key("a"), "ab*ab")
	for pattern, want := range map[string]int{"": 1, "*": 1, "ab*": 1, "*ab": 1, "a*b*a*b": 1, "ab": 0, "a_*": 0, "*ab*ab*ab*": 0, "ab*ab*ab": 0, "AB*": 0} {
		if found, err := store.Search(t.Context(), configs.Query{Content: pattern, Wildcards: true}); err != nil || len(found.Configs) != want {
			t.Errorf("%q found %d, %v; want %d", pattern, len(found.Configs), err, want)
		}
	}
	if found, _ := store.Search(t.Context(), configs.Query{Content: "ab*"}); len(found.Configs) > 0 {
		t.Error("a star was a wildcard in an exact search")
	}
}

func TestReadDoesNotAllocate(t *testing.T) {
	fetches := 0
	store, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{Fetched: func(configs.Fetch) bool { fetches++; return false }})
	configstest.Publish(t, store, key("a"), "1")
	client := &catalog.Client{Address: "10.0.0.1"}
	if n := testing.AllocsPerRun(100, func() { _, _ = store.Read(t.Context(), key("a"), client) }); n > 0 || fetches != 1 {
		t.Errorf("%v allocations for a read, and %d fetches reported", n, fetches)
	}
}

// The duration of a search must tell nothing about contents that the caller may not read.
func TestFilterComesBeforeTheContent(t *testing.T) {
	bubble(t, nil, func(r rig) {
		r.publish(key("a"), "secret")
		asked := 0
		found, err := r.Search(r.t.Context(), configs.Query{Content: "other", Filter: func(*catalog.Config) bool { asked++; return true }})
		if err != nil || len(found.Configs) != 0 || asked != 1 {
			r.t.Errorf("found %d, %v, after %d calls of the filter; want none after 1", len(found.Configs), err, asked)
		}
	})
}

func TestUnrecordedFetchIsReportedAgain(t *testing.T) {
	reports := 0
	missesFirst := func(configs.Fetch) bool {
		reports++
		return reports == 1
	}
	store, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{Fetched: missesFirst})
	configstest.Publish(t, store, key("a"), "1")
	for range 3 {
		if _, err := store.Read(t.Context(), key("a"), &catalog.Client{Address: "10.0.0.1", User: "shop"}); err != nil {
			t.Fatal(err)
		}
	}
	if reports != 2 {
		t.Errorf("three equal reads were reported %d times, want 2", reports)
	}
}
