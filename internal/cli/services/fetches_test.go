package services

import (
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestOnlyFetchesOfChangesAreMentioned(t *testing.T) {
	event := func(minute int64, dataID, change string) opsv1.Event {
		return opsv1.Event{Time: minute * 60_000, Config: &opsv1.EventConfig{ConfigKey: opsv1.ConfigKey{DataID: dataID}, Version: 2, Change: change}}
	}
	fetches := []opsv1.Event{event(31, "unchanged", ""), event(30, "old", ""), event(29, "new", "")}
	changes := []opsv1.Event{event(29, "new", "updated"), event(21, "old", "updated")}
	if got := firstFetchOfChange(fetches, changes); got != &fetches[2] {
		t.Errorf("got %+v, want the fetch of the new version", got)
	}
	fetches[2].Config.Group, changes[0].Config.Group = "mapping", "mapping"
	if got := firstFetchOfChange(fetches, changes); got != nil {
		t.Errorf("got %+v, which Dubbo has written", got)
	}
}
