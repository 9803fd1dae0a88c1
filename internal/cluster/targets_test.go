package cluster

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestTargets checks after how many seconds of an outage a member sends its clients away.
func TestTargets(t *testing.T) {
	const never = -1
	current := others{current: []string{"b:8848"}}
	silent := others{unknown: []string{"b:8848", "c:8848"}}
	for _, test := range []struct {
		name       string
		overloaded bool
		// The checks take turns with these results.
		found     []others
		inContact []bool
		want      int
	}{
		{"cut off", false, []others{silent}, []bool{false}, 3},
		{"slow link", false, []others{silent}, []bool{true}, 3},
		{"behind", false, []others{current}, []bool{true}, 3},
		{"all are behind", false, []others{{}}, []bool{true}, never},
		{"overloaded and cut off", true, []others{silent}, []bool{false}, 12},
		{"overloaded alone", true, []others{current}, []bool{true}, 12},
		{"overloaded, and calls time out", true, []others{silent}, []bool{true}, never},
		{"overloaded, and the others call at times", true, []others{silent}, []bool{false, false, true}, never},
		{"overloaded, and the others are current at times", true, []others{current, current, {}}, []bool{true}, never},
	} {
		synctest.Test(t, func(t *testing.T) {
			since := newOutage()
			time.Sleep(RedirectAfter)
			got := never
			for second := 3; second < 120 && got == never; second++ {
				found := test.found[second%len(test.found)]
				var contact time.Time
				if test.inContact[second%len(test.inContact)] {
					contact = time.Now()
				}
				since.note(found, contact)
				if len(since.targets(found, test.overloaded)) > 0 {
					got = second
				}
				time.Sleep(time.Second)
			}
			if got != test.want {
				t.Errorf("%s: clients are sent away after %d s, want %d", test.name, got, test.want)
			}
		})
	}
}

// TestStoppingMemberTakesNoClients: members that stop together ask each other before the log says that
// they are drained.
func TestStoppingMemberTakesNoClients(t *testing.T) {
	n := &Node{Membership: &Membership{}}
	n.drainedAt.Store(new(time.Now()))
	if answer, err := n.answerHasLeader(t.Context(), nil); err != nil || string(answer) != "false" {
		t.Errorf("the answer is %s, %v; want false", answer, err)
	}
}
