package configs_test

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
)

// During a rolling upgrade the log has only legacy commands, and the store applies the new rules.
func TestRulesApplyWithAnOldMember(t *testing.T) {
	store, log := configstest.Start(t, configs.DefaultConfig(), configs.Options{})
	log.OldMember.Store(true)
	write := func(change catalog.Change) (*catalog.Version, error) {
		change.Key = key("cipher-a")
		outcome, err := store.WriteOne(t.Context(), change, catalog.Author{})
		return outcome.Version, err
	}
	if _, err := write(catalog.Change{Content: "1", DataKey: "K"}); err != nil {
		t.Fatal(err)
	}
	if v, err := write(catalog.Change{Content: "1", Patch: catalog.Patch{App: new("shop")}}); err != nil || v.DataKey != "K" {
		t.Errorf("after a change of an attribute: %+v, %v", v, err)
	}
	if v, err := write(catalog.Change{Content: "2", Gray: &catalog.Rule{Percent: 10, Cutoff: 23_000_001}}); err != nil || *v.Gray != (catalog.Rule{Percent: 24}) {
		t.Errorf("after a gray release with a cutoff: %+v, %v", v, err)
	}
	fix := configstest.Publish(t, store, key("cipher-a"), "fix")
	if _, err := write(catalog.Change{Action: catalog.Promote}); err == nil {
		t.Error("a promotion has undone a fix")
	}
	if _, err := write(catalog.Change{Action: catalog.Promote, Overwrite: fix.Number}); err != nil {
		t.Errorf("a confirmed promotion: %v", err)
	}
	adoption := configs.Request{Changes: []catalog.Change{{Key: key("cipher-a"), Content: "2"}}, Author: catalog.Author{Source: "git"}, Adopt: true}
	if _, err := store.Write(t.Context(), adoption); err == nil {
		t.Error("an adoption succeeded, although old members would ignore it")
	}
}
