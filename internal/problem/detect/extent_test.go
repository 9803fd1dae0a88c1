package detect

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

func TestHarmRises(t *testing.T) {
	mildestFirst := []*judge.Entry{
		{State: judge.EmptyAfterLoss, HasCallers: true, IsLoop: true},
		{State: judge.EmptyAfterLoss},
		{State: judge.AllLost},
		{State: judge.EmptyAfterLoss, HasCallers: true, IsPartial: true},
		{State: judge.EmptyAfterLoss, HasCallers: true},
	}
	for i, e := range mildestFirst[1:] {
		if harmOf(e, 2) <= harmOf(mildestFirst[i], 2) {
			t.Errorf("%+v does not rank above %+v", e, mildestFirst[i])
		}
	}
	if e := (&judge.Entry{State: judge.Degraded}); harmOf(e, 5) <= harmOf(e, 3) {
		t.Error("5 lost processes do not rank above 3")
	}
}

// The services of a dead application may expire a moment apart. Its review must not stay with the text for the first service.
func TestWholeApplicationIsWorseThanOneService(t *testing.T) {
	for _, state := range []judge.State{judge.EmptyAfterLoss, judge.EmptyAfterStop} {
		service := harmOf(&judge.Entry{State: state, HasCallers: true, HasProcess: true}, 2)
		whole := harmOf(&judge.Entry{State: state, HasCallers: true}, 2)
		if whole <= service {
			t.Errorf("%v: the whole application has harm %d, want more than the %d of one service", state, whole, service)
		}
	}
}
