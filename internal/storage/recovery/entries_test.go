package recovery

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestEntriesAreRestored(t *testing.T) {
	batch := func(protocols ...string) func(*registry.Instance) {
		return func(i *registry.Instance) {
			entries := slices.Repeat([]registry.Instance{*i}, len(protocols))
			for n, protocol := range protocols {
				entries[n].Metadata = registry.NewMetadata(map[string]string{"protocol": protocol})
				entries[n].Rare = &registry.Rare{ID: protocol}
			}
			*i = registry.GroupEntries(entries)[0]
		}
	}
	for _, fromSnapshot := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			h := open(t, t.TempDir(), startTime.Wall).run()
			h.store.OpenClient("a")
			h.store.OpenClient("b")
			h.register(connected("a"), 1, batch("dubbo", "tri"))
			h.register(connected("b"), 1, batch("web"))
			if fromSnapshot {
				if err := h.save(); err != nil {
					t.Fatal(err)
				}
			}
			store := open(t, h.killed(), startTime.Wall).store
			var got []string
			for _, entry := range registry.EntriesOf(store.View(store.Instances()[0].Service).Instances) {
				protocol, _ := entry.Metadata.Get("protocol")
				got = append(got, entry.OwnID()+"="+protocol)
			}
			if want := []string{"dubbo=dubbo", "tri=tri", "web=web"}; !slices.Equal(got, want) {
				t.Errorf("with a snapshot %v: restored %q, want %q", fromSnapshot, got, want)
			}
		})
	}
}
