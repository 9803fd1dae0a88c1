package cluster

import (
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestMembersThatDoNotAnswerAreNotUp(t *testing.T) {
	all := &opsv1.Members{Leader: "a", Members: []opsv1.Member{{ID: "a", Server: "a:8848", State: "up"}, {ID: "b", State: "up"}, {ID: "c", State: "down"}}}
	got := describeMembers(all, []opsv1.Unanswered{{ID: "b"}, {ID: "c"}})
	if want := "1 of 3 up, 1 not answering, the leader is a:8848"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
