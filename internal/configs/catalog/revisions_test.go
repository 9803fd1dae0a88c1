package catalog

import (
	"fmt"
	"testing"
)

func numberedRevision(n int) Key { return Key{Group: fmt.Sprintf("%032x", n), DataID: "shop"} }

func TestReleasedAgingAppliesAsReleased(t *testing.T) {
	c := New()
	for n := range 25 {
		publish(t, c, numberedRevision(n), `"`+numberedRevision(n).Group+`"`, 1)
	}
	for range 2 {
		c.Apply([]byte(`{"op":"config/age-revisions","body":{"at":2,"period":10,"maxUnused":10}}` + "\n"))
	}
	if left := c.Revisions(); len(left) != 10 || left[0].Key.Group != numberedRevision(15).Group {
		t.Errorf("%d revisions are left, want the newest 10", len(left))
	}
	c.Apply(encode(t, &AgeRevisions{InUse: []string{numberedRevision(24).Group}}))
	if age := c.Get(numberedRevision(15)).unused; age != 0 {
		t.Errorf("a revision has the age %d when its application is first seen", age)
	}
}

func TestPublishOvertakesTheDeletionOfARevision(t *testing.T) {
	c := New()
	publish(t, c, numberedRevision(0), "{}", 1)
	again := publish(t, c, numberedRevision(1), "{}", 1)
	unused := publish(t, c, numberedRevision(2), "{}", 1)
	age := &AgeRevisions{Period: 10, MaxUnused: 10, InUse: []string{numberedRevision(0).Group}}
	c.Apply(encode(t, age))
	c.Apply(encode(t, age))
	age.Delete = []int64{again.ID, unused.ID}
	publish(t, c, numberedRevision(1), "{}", 2)
	if deleted := c.Apply(encode(t, age)).Outcomes; len(deleted) != 1 || deleted[0].Before != unused {
		t.Errorf("deleted %+v", deleted)
	}
}

func TestFullHistoryTakesNoTeamForDubbo(t *testing.T) {
	for _, similar := range []Key{numberedRevision(1), {Group: "mapping", DataID: "routes"}} {
		c := New()
		dubbo := Key{Group: "mapping", DataID: "com.example.Api"}
		for _, k := range []Key{similar, dubbo} {
			publish(t, c, k, "1", 1)
			publish(t, c, k, "2", 1)
		}
		c.Apply(encode(t, &Prune{Strict: true, Bytes: c.Usage().OldBytes - 1}))
		if c.Get(similar).previous() == nil || c.Get(dubbo).previous() != nil {
			t.Errorf("%s has lost its rollback before Dubbo's data", similar)
		}
		c.Apply(encode(t, &Prune{Strict: true, Bytes: 1}))
		if lost := c.LostRollbacks(); lost.Count != 1 {
			t.Errorf("%s: the losses are %+v", similar, lost)
		}
	}
}
