package naming

import (
	"maps"
	"strconv"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

func TestLastLookups(t *testing.T) {
	r := newRig(t)
	type lookup struct {
		at         int64
		connection uint64
	}
	start := r.Now().Wall
	_, _, err := r.Lookup(orders, registry.Query{Clusters: []string{"a", "b"}})
	r.must(err)
	r.advance(1500 * time.Millisecond)
	r.NoteLookup(orders, "", "shop", "c1")
	r.advance(time.Second)
	r.NoteLookup(orders, "", problem.ToolApp, "c2") // a command is no caller
	got := map[string]lookup{}
	r.LastLookups(orders, func(clusters string, at int64, connection uint64) { got[clusters] = lookup{at, connection} })
	if want := (map[string]lookup{"a,b": {start, 0}, "": {start + 1000, registry.ClientID("c1").Hash()}}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	other := orders
	other.Namespace = "dev"
	r.LastLookups(other, func(string, int64, uint64) { t.Error("the service of another namespace was looked up") })
}

func TestChoicesOfClustersAreBounded(t *testing.T) {
	r := newRecentLookups()
	for n := range 2 * maxServiceChoices {
		r.addChoice(0, strconv.Itoa(n))
	}
	if got := len(r.clusters[0]); got != maxServiceChoices {
		t.Errorf("one service has %d choices", got)
	}
	for service := range uint64(maxChoices + 1) {
		r.addChoice(service, "a")
	}
	if len(r.clusters) > maxChoices {
		t.Errorf("%d services have choices", len(r.clusters))
	}
}
