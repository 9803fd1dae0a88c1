package transfer

import (
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

func TestOnlyAKnownDeletionLeavesAnInstanceOut(t *testing.T) {
	const removal = `{"events":[{"seq":900,"kind":"removed","namespace":"prod","group":"g","service":"db","cause":{"kind":"request"},` +
		`"instance":{"ip":"10.0.0.1","port":1,"cluster":"a"}}]}`
	const gap = `{"events":[{"seq":900,"kind":"registered"}],"unanswered":[{"id":"b"}]}`
	for name, tt := range map[string]struct {
		answers map[string]string
		want    int
	}{
		"the server remembers it":    {map[string]string{"/rollcall/v1/deleted": `{"deleted":true,"others":true}`}, 1},
		"it was before the upgrade":  {map[string]string{"/rollcall/v1/deleted": `{}`, "/rollcall/v1/history": removal}, 1},
		"the server runs v1.4":       {map[string]string{"/rollcall/v1/history": removal}, 1},
		"the history has just a gap": {map[string]string{"/rollcall/v1/deleted": `{"others":true}`, "/rollcall/v1/history": gap}, 0},
	} {
		var changes []string
		r := &run{to: fakeServer(tt.answers, &changes), Options: Options{Mode: Verify}}
		service := rollcall.Service{Namespace: "prod", Group: "g", Name: "db"}
		err := r.addPersistent(t.Context(), service, Item{}, rollcall.Instance{IP: "10.0.0.1", Port: 1, Cluster: "a"})
		if left := r.report.LeftOut; err != nil || len(left) != tt.want {
			t.Errorf("%s: got %v, and left out %v", name, err, left)
		}
	}
}
