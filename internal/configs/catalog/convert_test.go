package catalog_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// noted is a write in format 9, with the message and schema that v1.4 has for it.
type noted struct {
	note            phrase.Phrase
	change          catalog.Change
	message, schema string
}

func notedWrites() []noted {
	key := catalog.Key{Group: "g", DataID: "a"}
	tools := catalog.Key{Group: catalog.MCPToolsGroup, DataID: "x-mcp-tools.json"}
	step := func(percent int) catalog.Change {
		return catalog.Change{Key: key, Content: "new", Gray: &catalog.Rule{Percent: percent, Cutoff: percent}}
	}
	plan := func(message string) phrase.Phrase {
		return catalog.Plan{Steps: []int{10, 50}, Hold: 2 * time.Minute, Message: message}.Note()
	}
	return []noted{
		{phrase.Plain("rollout: soon"), catalog.Change{Key: key, Content: "old"}, "rollout: soon", ""},
		{plan("larger (pool)\n"), step(10), "larger (pool)\n (rollout: 10%, 50%, then all; 2m0s each)", ""},
		{plan(""), step(50), "rollout: 10%, 50%, then all; 2m0s each", ""},
		{catalog.Plan{Message: "by hand"}.Note(), step(60), "by hand", ""},
		{catalog.StoppedNote(phrase.Plain("2 failed")), catalog.Change{Action: catalog.Delete, Key: key, GrayName: "percent"}, "rollout stopped: 2 failed", ""},
		{catalog.GrayNameNote("canary"), catalog.Change{Key: key, Content: "new", Gray: &catalog.Rule{Label: "a=b"}}, "gray release canary", ""},
		{
			catalog.MCPNote{Action: catalog.MCPSwitchedOff, Server: "greeter", Version: "1.0", Tool: "bye"}.Note(),
			catalog.Change{Key: tools, Content: "{}", Patch: catalog.Patch{ReleasedOff: new(`["drop"]`)}},
			`switched off "bye" in version 1.0 of the MCP server greeter`, `released as off: ["drop"]`,
		},
	}
}

func mustApply(t *testing.T, c *catalog.Catalog, cmd catalog.Command) {
	t.Helper()
	data, err := catalog.Encode(cmd)
	if err := errors.Join(err, c.Apply(data).Err); err != nil {
		t.Fatal(err)
	}
}

// withNotes returns a catalog that got the first old writes in format 8, and the others in format 9.
func withNotes(t *testing.T, old int) *catalog.Catalog {
	c := catalog.New()
	for i, n := range notedWrites() {
		w := &catalog.Write{At: int64(i), Message: n.note.Text, MessageCode: n.note.Code, Changes: []catalog.Change{n.change}}
		if i < old && !w.ToFormat8() {
			t.Fatalf("format 8 has no place for %q", n.message)
		}
		mustApply(t, c, w)
	}
	return c
}

func textOf(t *testing.T, c *catalog.Catalog) string {
	var text strings.Builder
	if err := c.Snapshot(catalog.Whole)(&text); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func reopened(t *testing.T, c *catalog.Catalog) *catalog.Catalog {
	next := catalog.New()
	install, err := next.Restore(strings.NewReader(textOf(t, c)))
	if err != nil {
		t.Fatal(err)
	}
	install()
	return next
}

func TestFormat8HasTheSentencesOfTheLastRelease(t *testing.T) {
	c := withNotes(t, len(notedWrites()))
	text := textOf(t, c)
	if c.IsConverted() || !strings.Contains(text, `"format":1,`) || strings.Contains(text, "messageCode") || strings.Contains(text, "releasedOff") {
		t.Errorf("v1.4 would write another snapshot than\n%s", text)
	}
	for _, c := range []*catalog.Catalog{c, reopened(t, c)} {
		var versions []*catalog.Version
		for _, config := range c.List("", "") {
			versions = append(versions, config.Versions...)
		}
		for i, n := range notedWrites() {
			if v := versions[i]; v.Message != n.message || v.Attributes().Schema != n.schema || v.MessageCode != n.note.Code {
				t.Errorf("got %q with %s and the schema %q, want %q with %s and %q", v.Message, v.MessageCode, v.Attributes().Schema, n.message, n.note.Code, n.schema)
			}
		}
		want := catalog.Plan{Steps: []int{10, 50}, Hold: 2 * time.Minute, Message: "larger (pool)\n"}
		if plan, ok := versions[1].Step(); !ok || !reflect.DeepEqual(plan, want) {
			t.Errorf("the plan is %+v, want %+v", plan, want)
		}
	}
}

func TestConversionGivesTheSameDataAtAnyPosition(t *testing.T) {
	want := withNotes(t, 0)
	for old := 1; old <= len(notedWrites()); old++ {
		c := withNotes(t, old)
		for _, c := range []*catalog.Catalog{reopened(t, c), c} {
			mustApply(t, c, &catalog.Convert{})
			mustApply(t, c, &catalog.Convert{})
			if got := textOf(t, reopened(t, c)); got != textOf(t, want) || c.Usage() != want.Usage() {
				t.Errorf("after %d writes in format 8:\n%swant\n%s", old, got, textOf(t, want))
			}
		}
	}
}

// A member may have encoded its write just before the conversion.
func TestLateWriteInFormat8IsConverted(t *testing.T) {
	c := catalog.New()
	for i, n := range notedWrites() {
		w := &catalog.Write{At: int64(i), Message: n.note.Text, MessageCode: n.note.Code, Changes: []catalog.Change{n.change}}
		if i > 0 {
			w.ToFormat8()
		}
		mustApply(t, c, w)
	}
	if got, want := textOf(t, c), textOf(t, withNotes(t, 0)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestCopiesKeepTheFactsInBothFormats(t *testing.T) {
	primary := withNotes(t, 0)
	for _, tt := range []struct{ isOldCopy, converts bool }{{false, true}, {true, true}, {true, false}} {
		cp := &catalog.Copy{Converts: tt.converts}
		for _, config := range primary.List("", "") {
			k := config.CopySince(0)
			if tt.isOldCopy {
				k.ToFormat8()
			}
			var text bytes.Buffer
			cp.Keys = append(cp.Keys, new(catalog.CopiedKey))
			if err := errors.Join(k.Encode(&text), json.Unmarshal(text.Bytes(), cp.Keys[len(cp.Keys)-1])); err != nil {
				t.Fatal(err)
			}
		}
		follower := catalog.New()
		if err := follower.ApplyCopy(cp).Err; err != nil || follower.IsConverted() != tt.converts {
			t.Fatalf("%+v: converted is %t, error %v", tt, follower.IsConverted(), err)
		}
		mustApply(t, follower, &catalog.Convert{})
		for _, k := range cp.Keys {
			if !k.Matches(follower.Get(k.Key)) || !k.Supersedes(follower.Get(k.Key)) {
				t.Errorf("%+v: the follower does not recognize its copy of %s", tt, k.Key)
			}
			for i, want := range primary.Get(k.Key).Versions {
				if v := follower.Get(k.Key).Versions[i]; v.Message != want.Message || v.MessageCode != want.MessageCode || v.Attributes() != want.Attributes() {
					t.Errorf("%+v: got %q with %s, want %q with %s", tt, v.Message, v.MessageCode, want.Message, want.MessageCode)
				}
			}
		}
	}
}

func TestFormat8RefusesNewRules(t *testing.T) {
	for _, rule := range []catalog.Rule{{Percent: 10, Cutoff: 1, Also: "10.0.0.1"}, {Percent: 10, RankBy: "apply"}} {
		if w := (&catalog.Write{Changes: []catalog.Change{{Gray: &rule}}}); w.ToFormat8() {
			t.Errorf("members of v1.4 would get the rule %#v", rule)
		}
	}
}

func FuzzOldNote(f *testing.F) {
	for _, n := range notedWrites() {
		f.Add(n.message)
	}
	f.Fuzz(func(t *testing.T, message string) {
		note := catalog.OldNote(catalog.Key{Group: catalog.MCPToolsGroup}, &catalog.Rule{Percent: 10}, catalog.Updated, catalog.Author{}, message)
		w := &catalog.Write{Message: note.Text, MessageCode: note.Code}
		if w.ToFormat8(); w.Message != message {
			t.Errorf("%q has become %q", message, w.Message)
		}
	})
}
