package catalog

import (
	"fmt"
	"hash/fnv"
	"strings"
	"testing"
)

// Running gray releases must keep their clients in every release.
func TestRankIsStable(t *testing.T) {
	key, other := Key{Namespace: "prod", Group: "G", DataID: "shop.crt"}, Key{Namespace: "prod", Group: "G", DataID: "shop.key"}
	for i := range 100 {
		address := fmt.Sprint("10.0.0.", i)
		h := fnv.New64a()
		_, _ = h.Write([]byte("prod\x00G\x00shop.crt\x00" + address + "\x00"))
		x := h.Sum64()
		x = (x ^ x>>32) * 0x9e3779b97f4a7c15 >> 32
		want := int(x%100*1_000_000 + x/100%1_000_000)
		if own, borrowed := (Rule{}).Rank(key, address), (Rule{RankBy: key.Ranking()}).Rank(other, address); own != want || borrowed != want {
			t.Fatalf("%s has the rank %d, and %d for a key with the same ranking; want %d", address, own, borrowed, want)
		}
	}
}

func TestFurtherAddressesOfAStep(t *testing.T) {
	key := Key{Namespace: "prod", Group: "G", DataID: "a"}
	rule := Rule{Percent: 1, Cutoff: 1}.With("10.0.0.11").With("fe80::1%eth0").With("10.0.0.11").With("10.0.0.2,10.0.0.3").With("::1%a,b").With("")
	if rule.Also != "10.0.0.11,fe80::1%eth0" || !rule.Selects(key, "10.0.0.11") || rule.Selects(key, "10.0.0.1") {
		t.Errorf("got %+v, want a rule that selects exactly two addresses", rule)
	}
	if next := (Rule{Percent: 2, Cutoff: 2}).Including(key, rule); next.Also != rule.Also {
		t.Errorf("the next step is %+v, want the addresses of %+v", next, rule)
	}
	if all := (Rule{Percent: 100}).Including(key, rule); all.Also != "" {
		t.Errorf("a step for all clients lists %s", all.Also)
	}
	full := Rule{Percent: 1, Also: strings.Repeat("x", MaxAlso-len("10.0.0.1"))}
	if full.With("10.0.0.1") != full {
		t.Error("the list has grown beyond its limit")
	}
}
