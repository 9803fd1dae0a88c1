package history

import (
	"os"
	"slices"
	"testing"
)

// TestReleasedIndexFindsAllRecords queries a compressed file that v0.7.0 wrote. If the terms or the hash of the index
// change, queries skip the frames of such files.
func TestReleasedIndexFindsAllRecords(t *testing.T) {
	cfg := quick(t.TempDir())
	must(t, os.CopyFS(cfg.Dir, os.DirFS("testdata/released-6")))
	h := newTestLog(t, cfg, 0)
	replay := h.replayed(t, 0)
	if replay.Damaged != 0 {
		t.Fatalf("replay: %+v, want no damage", replay.Replayed)
	}
	for _, f := range []Filter{
		{Kinds: []Kind{"registered"}},
		{Namespace: "staging"},
		{Service: "providers:org.example.Orders:1.0.0:blue"},
		{Service: "only-subscribed"},
		{IP: "127.13.9.7"},
		{IP: "2001:db8::1"},
		{Actor: "nacos"},
		{Configs: true, DataID: "orders.yaml"},
	} {
		var want []uint64
		for i := range replay.records {
			if f.matches(&replay.records[i]) {
				want = append(want, replay.records[i].Seq)
			}
		}
		f.OldestFirst = true
		if got := h.paged(t, f); len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("%+v: got %v, want %v", f, got, want)
		}
	}
}
