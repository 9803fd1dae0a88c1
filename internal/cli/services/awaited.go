package services

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/sleep"
)

// awaitedPatience is how long a guard waits for awaited instances. By default, the server waits for at most 90 s.
const awaitedPatience = 2 * time.Minute

// describeWait says since when and why an instance is awaited, and when it will leave.
func describeWait(w *opsv1.Wait) string {
	left := (time.Duration(w.LeavesIn) * time.Millisecond).Round(time.Second)
	return fmt.Sprintf("awaited since %s, leaves in %v: %s", table.Stamp(w.Since), left, table.Printable(w.Reason))
}

// describeInterrupted names the first of some instances, and counts the others.
func describeInterrupted(list []opsv1.InterruptedInstance) string {
	first := &list[0]
	address := "another instance"
	if first.IP != "" {
		address = table.HostPort(first.IP, first.Port)
	}
	return table.Printable(address+" of "+nameOf(first.Service)) + andMore(len(list)-1)
}

// lookAfterWaits returns the state of the process once no awaited instance decides whether a service needs the process. An
// instance that returns may have been restarted after a crash, so it must stay for the time of the drain's wait again.
// If that takes too long, lookAfterWaits ends the drain and returns an error.
func (r *restart) lookAfterWaits(ctx context.Context, observe time.Duration) (opsv1.Restart, error) {
	began := time.Now()
	limit := awaitedPatience + observe
	for isFirst := true; ; isFirst = false {
		state, err := r.lookPatiently(ctx)
		if err != nil || r.whole.yes || !state.Drained {
			return state, err
		}
		open := undecided(&state, observe)
		switch {
		case len(open) == 0:
			return state, nil
		case time.Since(began) >= limit:
			return state, r.refuse(ctx, fmt.Sprintf("%s did not stay connected within %v, and no other instance stayed available", describeInterrupted(open), limit))
		case isFirst:
			fmt.Fprintf(r.client.Notes, "waiting up to %v for %s, whose connection has ended, to reconnect and stay for %v\n", limit, describeInterrupted(open), observe)
		}
		if !sleep.For(ctx, restartPoll) {
			return state, context.Cause(ctx)
		}
	}
}

// undecided returns the instances for which a restart must wait. It returns none if the restart is refused anyway.
func undecided(state *opsv1.Restart, observe time.Duration) []opsv1.InterruptedInstance {
	for _, service := range state.LastOf {
		if !slices.ContainsFunc(state.Interrupted, func(i opsv1.InterruptedInstance) bool { return i.Service == service }) {
			return nil
		}
	}
	return slices.DeleteFunc(slices.Clone(state.Interrupted), func(i opsv1.InterruptedInstance) bool {
		return !i.Awaited && i.BackMillis >= observe.Milliseconds()
	})
}
