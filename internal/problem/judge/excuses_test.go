package judge

import (
	"fmt"
	"testing"
)

func TestExcusesOfManyApplicationsAreMerged(t *testing.T) {
	var tally Tally
	for i := range int64(maxNamedExcuses + 100) {
		tally.addExcuse(Excuse{Reason: wasReplaced, App: fmt.Sprint("app", i), Clients: 1, Ran: Range{i, i}})
	}
	want := Excuse{Reason: wasReplaced, Clients: 100, Ran: Range{maxNamedExcuses, maxNamedExcuses + 99}}
	if rest := tally.Excused[maxNamedExcuses:]; len(rest) != 1 || rest[0] != want {
		t.Errorf("beyond the limit, got %+v, want %+v", rest, want)
	}
}
