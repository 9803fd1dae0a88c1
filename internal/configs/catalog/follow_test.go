package catalog_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

func applyTo(t *testing.T, c *catalog.Catalog, cmd catalog.Command) error {
	t.Helper()
	data, err := catalog.Encode(cmd)
	if err != nil {
		t.Fatal(err)
	}
	return c.Apply(data).Err
}

// copyChanges does what a follower does, and returns its new position.
func copyChanges(t *testing.T, primary, follower *catalog.Catalog, position int64) int64 {
	t.Helper()
	changes := primary.ChangesSince(position)
	cp := &catalog.Copy{Converts: true}
	listed := map[catalog.Key]bool{}
	for _, c := range changes.Configs {
		var k catalog.CopiedKey
		var text bytes.Buffer
		if err := errors.Join(c.CopySince(position).Encode(&text), json.Unmarshal(text.Bytes(), &k)); err != nil {
			t.Fatalf("%s does not survive JSON: %v", c.Key, err)
		}
		cp.Keys = append(cp.Keys, &k)
		listed[c.Key] = true
	}
	for _, c := range follower.List("", "") {
		if changes.Complete && !listed[c.Key] {
			cp.Keys = append(cp.Keys, &catalog.CopiedKey{Key: c.Key})
		}
	}
	if err := follower.ApplyCopy(cp).Err; err != nil {
		t.Fatal(err)
	}
	return changes.LastID
}

func liveState(c *catalog.Catalog) (lines []string) {
	for _, config := range c.List("", "") {
		for _, v := range slices.Concat([]*catalog.Version{config.Current}, config.Gray) {
			if v != nil {
				lines = append(lines, fmt.Sprint(config.Key, config.Source, v.Gray, v.Content, v.Attributes()))
			}
		}
	}
	return lines
}

// TestFollowerEqualsPrimary copies at random times, while the primary prunes its history.
func TestFollowerEqualsPrimary(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		primary := catalog.New()
		follower := catalog.New()
		var position int64
		for now := int64(1); now < 300; now++ {
			change := catalog.Change{Key: catalog.Key{Group: "g", DataID: fmt.Sprint(random.IntN(5))}, Content: fmt.Sprint(random.IntN(3))}
			write := &catalog.Write{At: now, Limits: catalog.Limits{Versions: 3}}
			switch random.IntN(9) {
			case 0:
				change.Action = catalog.Delete
			case 1:
				change.Gray = &catalog.Rule{Percent: 1 + random.IntN(2)}
			case 2:
				change.Action = catalog.Delete
				change.GrayName = "percent"
			case 3:
				change.Action = catalog.Promote
			case 4:
				change.Patch.Description = new(fmt.Sprint(now))
			case 5:
				write.Author.Source = fmt.Sprint("folder", random.IntN(2))
				write.Adopt = true
			case 6:
				_ = applyTo(t, primary, &catalog.Prune{Before: now - int64(random.IntN(10)), Bytes: int64(1 + random.IntN(3000))})
			}
			write.Changes = []catalog.Change{change}
			_ = applyTo(t, primary, write) // a promotion may be refused
			if random.IntN(6) == 0 {
				position = copyChanges(t, primary, follower, position)
				if got, want := liveState(follower), liveState(primary); !slices.Equal(got, want) {
					t.Fatalf("seed %d, step %d:\n got %q\nwant %q", seed, now, got, want)
				}
			}
		}
	}
}

func TestCopyIsWholeOrAbsent(t *testing.T) {
	a, b := catalog.Key{Group: "g", DataID: "a"}, catalog.Key{Group: "g", DataID: "b"}
	primary := catalog.New()
	follower := catalog.New()
	if err := applyTo(t, primary, &catalog.Write{Changes: []catalog.Change{{Key: a, Content: "1"}, {Key: b, Content: "1"}}}); err != nil {
		t.Fatal(err)
	}
	withoutVersions := primary.Get(b).CopySince(100)
	err := follower.ApplyCopy(&catalog.Copy{Keys: []*catalog.CopiedKey{primary.Get(a).CopySince(0), withoutVersions}}).Err
	if !errors.Is(err, catalog.ErrCopyIncomplete) || follower.Get(a) != nil {
		t.Errorf("got %v and %v, want a refusal without effect", err, follower.Get(a))
	}

	copyChanges(t, primary, follower, 0)
	follower.SetPrimary("east")
	write := &catalog.Write{Changes: []catalog.Change{{Key: a, Content: "2"}}}
	if err := applyTo(t, follower, write); err == nil || !strings.Contains(err.Error(), "primary site east") {
		t.Errorf("a change of a followed key: %v", err)
	}
	follower.SetPrimary("")
	if err := applyTo(t, follower, write); err != nil || follower.Get(a).Followed {
		t.Errorf("a change after a promotion: %v", err)
	}
}
