package catalog

import (
	"errors"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// withLeak returns a catalog in which the versions 2 and 3 of "a" have a secret, 4 ends a gray release, and 5 and 6 are served.
func withLeak(t *testing.T) *Catalog {
	c := New()
	for at, change := range []Change{
		{Content: "first"},
		{Content: "hush", DataKey: "hush", Warning: "hush"},
		{Content: "hush", Gray: &Rule{Tag: "x"}},
		{Action: Delete, GrayName: "tag_x"},
		{Content: "mended"},
		{Content: "next", Gray: &Rule{Tag: "y"}},
	} {
		change.Key = named("a")
		write(t, c, int64(at+1), change)
	}
	return c
}

func TestErase(t *testing.T) {
	c := withLeak(t)
	const stored = `{"op":"config/erase","body":{"at":9,"key":{"namespace":"","group":"G","dataId":"a"},"versions":[3,2,2]}}` + "\n"
	for _, want := range []int{2, 0} {
		if applied := c.Apply([]byte(stored)); applied.Err != nil || len(applied.Erased) != want || len(applied.Events) > 0 {
			t.Fatalf("got %+v, want %d erased versions and no new one", applied, want)
		}
	}
	state := snapshot(t, c)
	if !strings.HasPrefix(state, `{"catalog":{"format":3,`) {
		t.Errorf("earlier releases would accept the snapshot %.40s", state)
	}
	again := restored(t, state)
	if strings.Contains(state, "hush") || again.Usage() != c.Usage() {
		t.Errorf("got the usage %+v, want %+v, and no secret in\n%s", c.Usage(), again.Usage(), state)
	}
	for _, c := range []*Catalog{c, again} {
		config := c.Get(named("a"))
		if v := config.Version(2); !v.IsErased() || v.MD5 != (MD5{}) || v.At != 2 || c.ByID(v.ID) != config || config.WithMD5(MD5{}) != nil {
			t.Errorf("version 2 is %+v", v)
		}
		if changes := c.ChangesSince(1); changes.Complete {
			t.Error("the erasure has left a gap in the IDs")
		}
		undo, _ := config.UndoSince(c.Moment(3, 10))
		for _, changes := range [][]Change{{{Key: config.Key, Action: Rollback}}, {{Key: config.Key, Action: Rollback, ToVersion: 3}}, undo} {
			if _, err := c.Plan(&Write{Changes: changes}); err == nil || !strings.Contains(err.Error(), "erased") {
				t.Errorf("%+v: got %v, want a refusal because of the erasure", changes, err)
			}
		}
	}
}

func TestEraseIsRefusedWhole(t *testing.T) {
	c := withLeak(t)
	before := snapshot(t, c)
	for number, want := range map[int64]command.Code{4: command.InvalidArgument, 5: command.ConfigConflict, 6: command.ConfigConflict, 7: command.ConfigNotFound} {
		err := c.Apply(encode(t, &Erase{Key: named("a"), Versions: []int64{2, number}})).Err
		if refusal, ok := errors.AsType[*command.Error](err); !ok || refusal.Code != want || snapshot(t, c) != before {
			t.Errorf("version %d: got %v, want the code %v and no change", number, err, want)
		}
	}
}
