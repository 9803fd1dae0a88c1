package services

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// awaitedPatience is how long a guard waits for awaited instances. By default, the server waits for at most 90 s.
const awaitedPatience = 2 * time.Minute

// returnWatch is how long an instance that has returned must stay, because a restart after a crash looks the same.
const returnWatch = 10 * time.Second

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

// sender sends an action on an address.
type sender func(dryRun bool) (opsv1.AddressChange, error)

// sendAfterWaits sends the action. If only awaited instances cause its refusal, it waits for them and tries once more. If a
// service would still lose its last instance, it shows a dry run before it returns the refusal.
func (a *addressAction) sendAfterWaits(ctx context.Context, c *remote.Client, send sender) (opsv1.AddressChange, error) {
	change, refusal := send(false)
	if !hasKind(remote.ObjectionsOf(refusal), confirm.LastInstance) {
		return change, refusal
	}
	change, err := send(true)
	if len(change.Awaited) > 0 {
		fmt.Fprintf(c.Notes, "waiting up to %v for %s to reconnect and stay for %v, because no other instance is available\n",
			awaitedPatience, describeInterrupted(change.Awaited), returnWatch)
	}
	pollWhile := func(limit time.Duration, goesOn func() bool) {
		for began := time.Now(); err == nil && goesOn() && time.Since(began) < limit; {
			if !sleep.For(ctx, restartPoll) {
				err = context.Cause(ctx)
				return
			}
			next, askErr := send(true)
			if askErr == nil || remote.IsRefusal(askErr) { // otherwise a server may be restarting
				change = next
				err = askErr
			}
		}
	}
	isClear := func() bool {
		return !hasKind(a.consent.Accepted().Open(remote.Objections(change.Objections)), confirm.LastInstance)
	}
	pollWhile(awaitedPatience, func() bool { return len(change.Awaited) > 0 })
	pollWhile(returnWatch, isClear)
	switch {
	case err != nil:
		return change, err
	case isClear():
		return send(false)
	}
	if err := a.show(c, &change); err != nil {
		return change, err
	}
	noteWhyLast(c, &change)
	return change, confirm.Check(remote.Objections(change.Objections), a.consent.Accepted())
}

func hasKind(list []confirm.Objection, kind confirm.Kind) bool {
	return slices.ContainsFunc(list, func(o confirm.Objection) bool { return o.Kind == kind })
}

// lookAfterWaits returns the state of the process once no awaited instance decides whether a service needs the process. An
// instance that returns may have been restarted after a crash, so it must stay for the time of the drain's wait again.
// If that takes too long, the state has an objection for each such service.
func (r *restart) lookAfterWaits(ctx context.Context, observe time.Duration, accepted confirm.Accepted) (opsv1.Restart, error) {
	began := time.Now()
	limit := awaitedPatience + observe
	for isFirst := true; ; isFirst = false {
		state, err := r.lookPatiently(ctx)
		if err != nil || !state.Drained {
			return state, err
		}
		open := undecided(&state, observe, accepted)
		switch {
		case len(open) == 0:
			return state, nil
		case time.Since(began) >= limit:
			for n, i := range open {
				why := fmt.Sprintf("%s did not stay connected within %v, and no other instance stayed available", describeInterrupted(open[n:n+1]), limit)
				state.Objections = append(state.Objections, opsv1.Objection{Kind: string(confirm.LastInstance), Subject: subjectOf(i.Service), Text: why})
			}
			return state, nil
		case isFirst:
			fmt.Fprintf(r.client.Notes, "waiting up to %v for %s, whose connection has ended, to reconnect and stay for %v\n", limit, describeInterrupted(open), observe)
		}
		if !sleep.For(ctx, restartPoll) {
			return state, context.Cause(ctx)
		}
	}
}

// undecided returns the instances for which a restart must wait. It returns none if the restart is refused anyway.
func undecided(state *opsv1.Restart, observe time.Duration, accepted confirm.Accepted) []opsv1.InterruptedInstance {
	mayEmpty := func(s opsv1.Service) bool {
		return accepted.Covers(confirm.Objection{Kind: confirm.LastInstance, Subject: subjectOf(s)})
	}
	for _, service := range state.LastOf {
		if !mayEmpty(service) && !slices.ContainsFunc(state.Interrupted, func(i opsv1.InterruptedInstance) bool { return i.Service == service }) {
			return nil
		}
	}
	return slices.DeleteFunc(slices.Clone(state.Interrupted), func(i opsv1.InterruptedInstance) bool {
		return mayEmpty(i.Service) || !i.Awaited && i.BackMillis >= observe.Milliseconds()
	})
}

// subjectOf returns the subject of an objection about a service.
func subjectOf(s opsv1.Service) string { return s.Namespace + "/" + s.Group + "/" + s.Service }
