package configs_test

import (
	"bytes"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

func TestConversionWaitsForTheLastMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isUpgraded atomic.Bool
		store, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{CheckCommand: func(string) error {
			if isUpgraded.Load() {
				return nil
			}
			return errors.New("member b runs an older version")
		}})
		key := catalog.Key{Group: "g", DataID: "a"}
		write := func(rule catalog.Rule, note phrase.Phrase) error {
			changes := []catalog.Change{{Key: key, Content: "new", Gray: &rule}}
			_, err := store.Write(t.Context(), configs.Request{Changes: changes, Message: note.Text, MessageCode: note.Code})
			return err
		}
		step := catalog.Plan{Steps: []int{10}, Hold: time.Minute}.Note()
		for _, err := range []error{write(catalog.Rule{Percent: 10}, step), store.CheckUpgraded(t.Context())} {
			if err == nil || !strings.Contains(err.Error(), "finish the upgrade of the cluster first: member b") {
				t.Errorf("beside a member of v1.4, got the error %v", err)
			}
		}
		if err := write(catalog.Rule{Tag: "t"}, catalog.GrayNameNote("canary")); err != nil {
			t.Fatal(err)
		}
		var old bytes.Buffer
		if err := store.Backup()(&old); err != nil {
			t.Fatal(err)
		}
		wantConverted := func(when string, want bool) {
			t.Helper()
			time.Sleep(5 * time.Second)
			if name := catalog.GrayNameIn(store.Peek(key).Live("tag_t").MessageCode); store.IsConverted() != want || name != "canary" {
				t.Errorf("%s, converted is %t, and the release has the name %q", when, store.IsConverted(), name)
			}
		}
		wantConverted("beside a member of v1.4", false)
		isUpgraded.Store(true)
		wantConverted("after the upgrade", true)

		install, err := store.Restore(&old)
		if err != nil {
			t.Fatal(err)
		}
		install()
		wantConverted("after the restore of an old backup", true)
		if err := write(catalog.Rule{Percent: 10}, step); err != nil {
			t.Error(err)
		}
	})
}

func TestReleasedToolsSurviveAnExport(t *testing.T) {
	store, _ := configstest.New(configs.Unlimited{}, configs.DefaultConfig(), configs.Options{})
	publish := func(dataID string, patch catalog.Patch) catalog.Outcome {
		change := catalog.Change{Key: catalog.Key{Group: catalog.MCPToolsGroup, DataID: dataID}, Content: "{}", Patch: patch}
		done, err := store.WriteOne(t.Context(), change, catalog.Author{})
		if err != nil {
			t.Fatal(err)
		}
		return done
	}
	released := publish("a", catalog.Patch{ReleasedOff: new(`["drop"]`)})
	exported := archive.FromVersion(released.Key, released.Version)
	if got := publish("b", catalog.Patch{Schema: &exported.Schema}).Version.Attributes(); got != released.Version.Attributes() {
		t.Errorf("the import has the attributes %+v", got)
	}
	if got := publish("a", catalog.Patch{Schema: new("mine")}).Version.Attributes(); got.ReleasedOff != `["drop"]` {
		t.Errorf("after an edit of the schema, the attributes are %+v", got)
	}
}

func TestUnknownMessageCodeIsRefused(t *testing.T) {
	store, _ := configstest.New(configs.Unlimited{}, configs.DefaultConfig(), configs.Options{})
	long := phrase.Encode("gray-named", map[string]string{"name": strings.Repeat("x", catalog.MaxMessageCode)}, "")
	for _, code := range []phrase.Code{"{", `{"code":"disk-full"}`, long} {
		change := catalog.Change{Key: catalog.Key{Group: "g", DataID: "a"}, Content: "x"}
		imported := change
		imported.Original = &catalog.Original{MessageCode: code}
		for _, r := range []configs.Request{{Changes: []catalog.Change{change}, MessageCode: code}, {Changes: []catalog.Change{imported}}} {
			if _, err := store.Write(t.Context(), r); err == nil {
				t.Errorf("the code %.40q was stored", code)
			}
		}
	}
}
