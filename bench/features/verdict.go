package main

import (
	"fmt"
	"time"
)

// growth is the factor between the two sizes.
const growth = 10

// floor is the CPU time up to which no call fails, because the noise is as large.
const floor = 5 * time.Millisecond

// reasons says why a cost may grow with the store although the answer does not. It must still not grow twice as fast.
var reasons = map[string]string{
	"keys":         "lists and searches of configurations scan all keys; see docs/performance.md",
	"applications": "applications and their calls are derived from all instances and subscriptions; see docs/performance.md",
	"fleet":        "no index leads from an address or a client to its instances, connections and listeners; see docs/performance.md",
	"counts":       "clients are counted over all connections, and a user's rights are picked from all permissions; see docs/performance.md",
	"verdicts":     "each check of a rollout visits all services, and their state is saved when a client fetches the new content; see docs/performance.md",
	"indexes":      "a query for rare records reads the indexes of the history's files; see docs/performance.md",
	"permissions":  "a new namespace is checked against all roles and permissions; see docs/performance.md",
	"writes":       "a change of the accounts or of the marks of maintenance copies all of them, which takes a few milliseconds at their limits",
	"erases":       "a content is gone from the disk only after new snapshots of the whole store",
	"all":          "the input is a whole namespace or store, and the answer only a summary",
}

// A cost is that of one call.
type cost struct {
	server, command time.Duration // CPU time
	answer          int           // bytes
}

func (c cost) total() time.Duration { return c.server + c.command }

// verdict says how a cost grows too fast from the usual size to the large one, or returns "".
func verdict(usual, large cost, mayScan bool) string {
	factor, why := 2, "for the same answer"
	if mayScan || 2*large.answer > 3*usual.answer { // longer numbers alone do not add a half
		factor, why = 2*growth, fmt.Sprintf("for %d times the input", growth)
	}
	failure := exceeds(usual, large, factor, floor)
	if failure == "" {
		return ""
	}
	return failure + " " + why
}

// exceeds says who needs more than factor times the usual time, and more than noise. Server and command are judged apart, because
// the start of a command would hide the server's part.
func exceeds(usual, large cost, factor int, noise time.Duration) string {
	switch {
	case large.server > max(time.Duration(factor)*usual.server, noise):
		return fmt.Sprintf("the server needs more than %d times as long", factor)
	case large.command > max(time.Duration(factor)*usual.command, noise):
		return fmt.Sprintf("the command needs more than %d times as long", factor)
	}
	return ""
}
