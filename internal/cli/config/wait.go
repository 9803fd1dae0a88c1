package config

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// delivery is what --wait adds to the JSON of a result.
type delivery struct {
	// Listeners counts the listeners of the changed configurations, and those that are up to date.
	Listeners *opsv1.ConfigCount `json:"listeners,omitempty"`
	// Behind has up to 100 listeners of each configuration that have not fetched it.
	Behind     []opsv1.ConfigListener `json:"behind,omitempty"`
	Unanswered []opsv1.Unanswered     `json:"unanswered,omitempty"`
}

// Polls start quickly, because most clients fetch within milliseconds.
const (
	firstPause = 50 * time.Millisecond
	maxPause   = time.Second
)

// sleep waits for d. It returns an error if ctx ends first.
func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func isDelivered(status *opsv1.ConfigStatus) bool {
	return status.Current == status.Total && len(status.Unanswered) == 0
}

// isFinal reports whether asking again would give the same error.
func isFinal(err error) bool {
	status, _ := remote.ConfigProblem(err)
	return status/100 == 4 && status != http.StatusTooManyRequests
}

// awaitDelivery waits until all listeners of outcomes have fetched them, and fills d.
func (s *session) awaitDelivery(ctx context.Context, outcomes []opsv1.ConfigOutcome, timeout time.Duration, d *delivery) error {
	start, shown := time.Now(), opsv1.ConfigCount{}
	var settled opsv1.ConfigCount // of the outcomes that are no longer pending
	progress, pending := s.progress("asking for the listeners: %d configurations to go"), slices.Clone(outcomes)
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		*d = delivery{Listeners: new(opsv1.ConfigCount)}
		var failure error
		var still []opsv1.ConfigOutcome
		for i := range pending {
			var status opsv1.ConfigStatus
			if failure = s.ask(ctx, "/config/status", keyQuery(pending[i].ConfigKey), &status); failure != nil {
				still = append(still, pending[i:]...)
				break
			}
			if err := s.checkNotReplaced(&pending[i], status.Config); err != nil {
				return err
			}
			sum := &settled
			if !isDelivered(&status) {
				sum, still = d.Listeners, append(still, pending[i])
				d.Behind, d.Unanswered = append(d.Behind, behind(&status)...), status.Unanswered
			}
			sum.Total, sum.Current = sum.Total+status.Total, sum.Current+status.Current
			progress(len(pending) - i - 1)
		}
		n := d.Listeners
		pending, n.Total, n.Current = still, n.Total+settled.Total, n.Current+settled.Current
		switch {
		case len(pending) == 0 && n.Total == 0:
			s.note("no client listens")
			return nil
		case len(pending) == 0:
			s.note("up to date after %v: %d of %s", time.Since(start).Round(time.Millisecond), n.Current, count(n.Total, "listener"))
			return nil
		case failure != nil && (isFinal(failure) || time.Since(start) >= timeout):
			return fmt.Errorf("the change is stored, but its delivery is unknown: %w", failure)
		case time.Since(start) >= timeout:
			return fmt.Errorf("the change is stored, but %w", s.explainDelay(d, timeout))
		case failure == nil && *n != shown:
			shown = *n
			s.note("waiting: %d of %s up to date", n.Current, count(n.Total, "listener"))
		}
		if err := sleep(ctx, pause); err != nil {
			return fmt.Errorf("the change is stored, but the wait for it was %w", err)
		}
	}
}

func behind(status *opsv1.ConfigStatus) []opsv1.ConfigListener {
	return slices.DeleteFunc(slices.Clone(status.Listeners), func(l opsv1.ConfigListener) bool { return l.Current })
}

// checkNotReplaced returns an error if clients get a later version than that of an outcome. Their
// being up to date then says nothing about it.
func (s *session) checkNotReplaced(o *opsv1.ConfigOutcome, c *opsv1.Config) error {
	if v := liveVersion(c, o.Gray); v != nil && v.Version > o.Version {
		return fmt.Errorf("%s has replaced version %d of %s with version %d meanwhile", table.Printable(formatAuthor(v.Author)), o.Version, s.name(o.ConfigKey), v.Version)
	} else if v == nil && o.Change != opsv1.ConfigDeleted {
		return fmt.Errorf("version %d of %s was deleted or taken back meanwhile", o.Version, s.name(o.ConfigKey))
	}
	return nil
}

// explainDelay names the listeners and members that are missing, and returns an error that counts
// them.
func (s *session) explainDelay(d *delivery, timeout time.Duration) error {
	s.NoteUnanswered(d.Unanswered)
	n := d.Listeners
	if n.Current == n.Total {
		return errors.New("the listeners of " + count(len(d.Unanswered), "member") + " could not be checked")
	}
	severalKeys := slices.ContainsFunc(d.Behind, func(l opsv1.ConfigListener) bool { return l.ConfigKey != d.Behind[0].ConfigKey })
	_ = (&table.Layout{Width: s.Width}).Print(s.Notes, func(w io.Writer) { s.listenerRows(w, d.Behind, severalKeys) }) // the error below matters more
	return fmt.Errorf("%d of %s did not fetch it within %v", n.Total-n.Current, count(n.Total, "listener"), timeout)
}
