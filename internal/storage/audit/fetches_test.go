package audit

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

func fetchBy(user string, host int) configs.Fetch {
	from := by(user, host).From
	return configs.Fetch{Key: catalog.Key{DataID: "db.yaml"}, Number: 1, User: user, AccessKey: "AK1", Address: from.String(), Peer: from}
}

func (r *rig) gaps(f history.Filter) []history.Gap {
	f.Trails = true
	page, err := r.trail.Query(r.t.Context(), f)
	r.must(err)
	return page.Gaps
}

func TestTrailKeepsTheFirstFetchOfEachOrigin(t *testing.T) {
	const pods = 10
	for name, tt := range map[string]struct {
		change func(*configs.Fetch)
		added  int
	}{
		"the same again":   {func(*configs.Fetch) {}, 0},
		"another address":  {func(f *configs.Fetch) { *f = fetchBy("shop", 99) }, 1},
		"a stated address": {func(f *configs.Fetch) { f.Peer = by("", 99).From }, 1},
		"another key":      {func(f *configs.Fetch) { f.AccessKey = "AK2" }, 1},
		"another version":  {func(f *configs.Fetch) { f.Number++ }, 1},
	} {
		r := newRig(t)
		for host := range pods {
			r.ConfigFetched(fetchBy("shop", host))
		}
		f := fetchBy("shop", 1)
		tt.change(&f)
		r.ConfigFetched(f)
		if got := r.records("shop"); len(got) != pods+tt.added || got[0].Event.Cause.AccessKey != f.AccessKey {
			t.Errorf("%s: got %d records, the last %+v; want %d", name, len(got), got[0], pods+tt.added)
		}
		if got := r.gaps(history.Filter{OnlyTrails: true}); got != nil {
			t.Errorf("%s: a complete trail has the gaps %+v", name, got)
		}
	}
}

func TestPodsDisplaceNoPerson(t *testing.T) {
	r := newRig(t)
	r.read("alice", 1, "db.yaml")
	r.RegistrationRequested(by("alice", 1), "")
	for host := range personalAddresses {
		r.ConfigFetched(fetchBy("alice", host))
	}
	const pods = 2500
	random := rand.New(rand.NewPCG(1, 2))
	for host := range pods {
		f := fetchBy("shop", host)
		f.App = fmt.Sprint(random.Perm(50)) // it cannot be compressed much
		r.ConfigFetched(f)
	}
	r.stop()
	if alice, shop := len(r.records("alice")), len(r.records("shop")); alice != 2+personalAddresses || shop >= pods {
		t.Errorf("alice has %d records and the pods %d; want all of hers in a trail that has overflowed", alice, shop)
	}
	if got := r.gaps(history.Filter{DataID: "db.yaml"}); len(got) != 1 || got[0].Trail != string(addresses) || !got[0].IsFull {
		t.Errorf("got %+v, want the full part", got)
	}
	for _, f := range []history.Filter{{}, {Kinds: []history.Kind{history.LoggedIn}}, {DataID: "db.yaml", Since: time.Now().Add(time.Hour)}} {
		if got := r.gaps(f); got != nil {
			t.Errorf("%+v lacks nothing, but has the gaps %+v", f, got)
		}
	}
}

func TestOmittedFetchesAreAGap(t *testing.T) {
	r := newRig(t)
	r.fetches.fromNew.refilled = fetchBurst * fetchInterval // the burst is used up
	for host := range personalAddresses + 2 {
		r.ConfigFetched(fetchBy("shop", host))
	}
	want := []history.Gap{{Trail: string(addresses), Until: r.clock.now.Wall}}
	for _, f := range []history.Filter{{DataID: "db.yaml"}, {Actor: "shop"}, {OnlyTrails: true, IP: "10.0.0.4"}} {
		if got := r.gaps(f); !slices.Equal(got, want) {
			t.Errorf("%+v: got %+v, want %+v", f, got, want)
		}
	}
	if got := r.gaps(history.Filter{Actor: "shop", Since: time.UnixMilli(r.clock.now.Wall + 1)}); got != nil {
		t.Errorf("a later period has the gaps %+v", got)
	}
}
