package sites

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

func TestRollReachesThePrimary(t *testing.T) {
	config := &catalog.Config{Key: catalog.Key{DataID: "a"}, Gray: []*catalog.Version{{Gray: &catalog.Rule{Percent: 10}}}}
	now := time.UnixMilli(1 << 42)
	sent := &roll{After: now.Add(-time.Second).UnixMilli()}
	sent.Absent = slices.Repeat([]absentClients{{Digest: digest("other"), Count: 100_000, Names: []string{strings.Repeat("x", 500)}}}, maxFailing)
	sent.Absent[1].Digest, sent.Absent[1].Count = contentDigest(config.Key, stepOf(config)), 2
	sent.Untested = slices.Repeat([]absentClients{{Digest: digest("other"), Count: 100_000}}, maxFailing)
	sent.Untested[1] = absentClients{Digest: sent.Absent[1].Digest, Count: 3}
	received, err := parseRoll(sent.encode())
	if err != nil {
		t.Fatal(err)
	}
	if got := received.resultFor(config, now); got.AgeMillis != 1000 || got.Absent != 2 || got.Untested != 3 {
		t.Errorf("got %+v, want 2 absent clients and 3 untested applications a second ago", got)
	}
	if got := received.resultFor(config, now.Add(-time.Hour)); got.AgeMillis < time.Hour.Milliseconds() {
		t.Errorf("after the clocks were set back, got %+v, want a roll call that is too old for any step", got)
	}
}

func FuzzParseRoll(f *testing.F) {
	f.Add(`{"after":1,"absent":[{"digest":"a","count":-1}]}`)
	f.Add("null")
	f.Fuzz(func(t *testing.T, text string) {
		r, err := parseRoll(text)
		if r != nil && (err != nil || len(text) > maxRollBytes) {
			t.Errorf("%q gives a roll and %v", text, err)
		}
		r.resultFor(new(catalog.Config), time.Now())
	})
}
