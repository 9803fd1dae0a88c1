package rollouts

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/arrival"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
)

// readAll returns a status that lists all gRPC clients. If one answer cannot hold them, it reads them in pages.
func readAll(ctx context.Context, read func(context.Context, Query) (opsv1.ConfigStatus, error), q Query) (opsv1.ConfigStatus, error) {
	began, within := time.Now(), q.ProbedWithin
	status, err := read(ctx, q)
	if err != nil || len(status.Listeners) >= status.Total {
		return status, err
	}
	status.Listeners = slices.DeleteFunc(status.Listeners, func(l opsv1.ConfigListener) bool { return l.Client != "" })
	for q.After = "0"; ; {
		if within > 0 {
			q.ProbedWithin = within + time.Since(began)
		}
		page, err := read(ctx, q)
		if err != nil {
			return status, err
		}
		if len(status.Unanswered) == 0 {
			status.Unanswered = page.Unanswered
		}
		status.Listeners = append(status.Listeners, page.Listeners...)
		n := len(page.Listeners)
		if n == 0 || n >= page.Total || page.Listeners[n-1].Client <= q.After {
			return status, nil
		}
		q.After = page.Listeners[n-1].Client
	}
}

// CountRefused returns how many of the listeners are denied access.
func CountRefused(listeners []opsv1.ConfigListener) (n int) {
	for i := range listeners {
		if listeners[i].Refused {
			n++
		}
	}
	return n
}

// CountRejected returns how many of the listeners could not apply the version that they get.
func CountRejected(listeners []opsv1.ConfigListener) (n int) {
	for i := range listeners {
		if listeners[i].Rejected {
			n++
		}
	}
	return n
}

// authorOf returns who made a version, for a message.
func authorOf(v *opsv1.ConfigVersion) string { return textvalue.Printable(v.Author.Name()) }

// LiveVersion is [arrival.LiveVersion].
func LiveVersion(c *opsv1.Config, gray string) *opsv1.ConfigVersion {
	return arrival.LiveVersion(c, gray)
}
