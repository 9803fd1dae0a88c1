package config

import (
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cli/remote"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func listening(addresses ...string) *opsv1.ConfigStatus {
	status := &opsv1.ConfigStatus{ConfigCount: opsv1.ConfigCount{Total: len(addresses)}}
	for _, address := range addresses {
		status.Listeners = append(status.Listeners, opsv1.ConfigListener{Address: address})
	}
	return status
}

func TestVerdict(t *testing.T) {
	const fetched = 100_000
	for _, tt := range []struct {
		name, fetchers string
		failures       map[string]int64 // address and time
		harmful        bool
	}{
		{"nobody fails", "a", nil, false},
		{"the only tester fails", "a", map[string]int64{"a": fetched + 8000}, true},
		{"another member's clock is behind", "a", map[string]int64{"a": fetched - 500}, true},
		{"it had failed before", "a", map[string]int64{"a": fetched - 60_000}, false},
		{"only others fail", "a", map[string]int64{"b": fetched}, false},
		{"both groups fail alike", "a b", map[string]int64{"a": fetched, "c": fetched}, false},
		{"a larger share fails", "a", map[string]int64{"a": fetched, "b": fetched, "c": fetched}, true},
		{"nobody is left to compare with", "a b c ::1", map[string]int64{"a": fetched}, true},
		{"other applications are no excuse", "a b", map[string]int64{"a": fetched, "x": fetched, "y": fetched}, true},
		{"another spelling of the address", "0:0:0:0:0:0:0:1", map[string]int64{"[::1]": fetched}, true},
		{"it crashed before any status showed it", "new", map[string]int64{"new": fetched}, true},
	} {
		var c cohorts
		c.addStatus(listening("a", "b", "c", "::1"), time.Now())
		for address := range strings.FieldsSeq(tt.fetchers) {
			c.addFetch(address, fetched)
		}
		for address, at := range tt.failures {
			c.addEvent(&opsv1.Event{Kind: "removed", Time: at, Instance: &opsv1.ChangedInstance{IP: address}})
		}
		if v := c.verdict(); v.harmful != tt.harmful {
			t.Errorf("%s: %+v, want harmful = %v", tt.name, v, tt.harmful)
		}
	}
}

func TestLostListeners(t *testing.T) {
	var c cohorts
	now := time.Now()
	c.addFetch("a", now.UnixMilli())
	partial := listening("b")
	partial.Unanswered = []opsv1.Unanswered{{ID: "its member"}}
	for i, step := range []struct {
		status             *opsv1.ConfigStatus
		undecided, harmful bool
	}{
		{listening("b"), true, false},
		{listening("a", "b"), false, false}, // it has moved to another member
		{partial, false, false},
		{partial, false, false},
		{listening("b"), true, false},
		{listening("b"), false, true},
	} {
		c.addStatus(step.status, now.Add(time.Duration(i)*goneAfter))
		if v := c.verdict(); v.undecided != step.undecided || v.harmful != step.harmful {
			t.Errorf("step %d: %+v", i, v)
		}
	}
}

func TestMirrorsTestNothing(t *testing.T) {
	mirror := opsv1.ConfigListener{Address: "a", App: remote.AppName, Protocol: "grpc"}
	shop := opsv1.ConfigListener{Address: "b", App: "shop", Protocol: "grpc"}
	if canTest(mirror) || !canTest(shop) {
		t.Errorf("canTest is %v for a mirror and %v for an application", canTest(mirror), canTest(shop))
	}
	for address, fetched := range map[string]int{"b": 0, "a": 1} {
		var c cohorts
		shop.Address = address
		c.addStatus(&opsv1.ConfigStatus{Listeners: []opsv1.ConfigListener{mirror, shop}}, time.Now())
		c.addFetch("a", 1)
		if v := c.verdict(); v.Fetched != fetched || v.Others != 1-fetched {
			t.Errorf("with the application at %s: %+v", address, v)
		}
	}
}
