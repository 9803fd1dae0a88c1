package configs_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
)

// The Go SDK reads each key that the answer to a listen names, and would apply the outdated version.
func TestHoldingStoreOffersNoKeys(t *testing.T) {
	bubble(t, nil, func(r rig) {
		r.publish(key("orders.yaml"), "old")
		r.Hold(true)
		if got := r.KeysOfSmallNamespace("", 10); len(got) != 0 {
			t.Errorf("during a hold: got %v, want no keys", got)
		}
		r.Hold(false)
		if got := r.KeysOfSmallNamespace("", 10); len(got) != 1 {
			t.Errorf("after the hold: got %v, want orders.yaml", got)
		}
	})
}

func TestEndOfHoldNamesWhatListenersLose(t *testing.T) {
	var all memberstest.Cluster
	var members []rig
	for _, id := range []string{"a", "b"} {
		store, log := configstest.Start(t, configs.DefaultConfig(), configs.Options{Members: all.Add(id, id+":8848")})
		r := rig{store, t, log}
		r.publish(key("changed"), "monday")
		r.publish(key("same"), "monday")
		r.Hold(true)
		r.connect(catalog.Client{}).listen(slices.Concat(held(key("same"), "monday"), held(key("never"), "")))
		members = append(members, r)
	}
	expect := func(want ...string) {
		t.Helper()
		if got := members[0].DescribeEndOfHold(t.Context()); !slices.EqualFunc(got, want, strings.HasPrefix) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expect("All connected listeners already have the same content as this server (listeners: 4).")
	members[0].connect(catalog.Client{}).listen(held(key("changed"), "friday"))
	members[1].connect(catalog.Client{}).listen(slices.Concat(held(key("changed"), "friday"), held(key("new"), "friday")))
	all.Add("c", "c:8848") // it does not answer
	expect("public/G/new would be deleted for 1 client.", "public/G/changed would revert to version 1 for 2 clients.", "Cannot list the listeners of member c:8848")
}
