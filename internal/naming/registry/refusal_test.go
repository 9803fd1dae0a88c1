package registry

import "testing"

// Answers to overlapping pushes can arrive in any order.
func TestRefusalFollowsTheNewestAnswer(t *testing.T) {
	var s Subscriber
	for n, step := range []struct {
		isRefused       bool
		revision, since int64 // since is 0 for no refusal afterwards
	}{
		{true, 5, 1},
		{true, 6, 1},
		{false, 5, 1},
		{false, 6, 0},
		{true, 6, 0},
		{true, 7, 6},
		{false, 0, 0}, // the service has gone
	} {
		if step.isRefused {
			s.Refuse(RefusedList{Revision: step.revision, Since: int64(n + 1)})
			s.PushFailed(step.revision, PushRefused())
		} else {
			s.Acknowledge(step.revision, 0, 0)
		}
		if r := s.Receipt().Refusal; (r == nil) != (step.since == 0) || r != nil && r.Since != step.since {
			t.Errorf("step %d: got %+v, want a refusal since %d", n+1, r, step.since)
		}
	}
}
