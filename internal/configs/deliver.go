package configs

import (
	"context"
	"maps"
	"slices"
	"time"
)

const (
	// tick is the precision of repeated notices.
	tick = 250 * time.Millisecond
	// After a change, a key's next one waits mergePerListener for each listener, up to maxMerge.
	// So a quiet key is announced at once, and a busy one cannot use more than a share of the
	// server.
	mergePerListener = 20 * time.Microsecond
	maxMerge         = 100 * time.Millisecond
)

// ticks rounds a duration up to ticks. 32 bits last for 34 years.
func ticks(d time.Duration) uint32 { return uint32((d + tick - 1) / tick) } //nolint:gosec // see above

// deliver turns changes into pending notices until ctx ends.
func (s *Store) deliver(ctx context.Context) {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	merged := time.NewTimer(time.Hour)
	defer merged.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.table.compareAll:
			s.compareAll()
		case <-ticker.C:
			s.checkTimed()
		case <-s.table.work:
		case <-merged.C:
		}
		if wait := s.compareChanged(); wait > 0 {
			merged.Reset(wait)
		}
	}
}

// locked calls f with the table's lock, and then wakes the listeners that f returns.
func (t *table) locked(f func() []*Listener) {
	t.mu.Lock()
	woken := f()
	t.mu.Unlock()
	for _, l := range woken {
		l.wake()
	}
}

// compareChanged compares the listeners of the changed topics. It returns the time until the next
// waiting topic is due, or 0.
func (s *Store) compareChanged() (wait time.Duration) {
	t := &s.table
	now := time.Now()
	var ready []*topic
	t.mu.Lock()
	maps.DeleteFunc(t.busy, func(_ *topic, until time.Time) bool { return !now.Before(until) })
	for tp := range t.changed {
		if until, busy := t.busy[tp]; !busy {
			ready = append(ready, tp)
			delete(t.changed, tp)
		} else if left := until.Sub(now); wait == 0 || left < wait {
			wait = left
		}
	}
	t.mu.Unlock()
	for _, tp := range ready {
		t.locked(func() (woken []*Listener) {
			c := s.catalog.Get(tp.key())
			listeners := 0
			for e := tp.first; e != nil; e = e.next {
				listeners++
				wanted, mayOpen := e.listener.sumOf(c)
				if !mayOpen {
					s.refuseUnopened(e)
				}
				if !mayOpen || wanted == e.known && e.flags&told == 0 {
					continue
				}
				e.tries = 0
				t.setReports(e, 0)
				if e.notify() {
					woken = append(woken, e.listener)
				}
			}
			if pause := min(time.Duration(listeners)*mergePerListener, maxMerge); pause >= time.Millisecond {
				t.busy[tp] = now.Add(pause)
			}
			return woken
		})
	}
	return wait
}

// compareAll compares every listener with the catalog, after the member has caught up or its
// state was replaced.
func (s *Store) compareAll() {
	t := &s.table
	for _, l := range t.allListeners() {
		t.locked(func() []*Listener {
			wake := false
			for _, e := range l.entries {
				if wanted, mayOpen := s.wantedIfOpen(e); !mayOpen {
					s.refuseUnopened(e)
				} else if wanted != e.known || e.flags&told != 0 {
					e.tries = 0
					wake = e.notify() || wake
				} else {
					e.settle()
				}
			}
			if wake || l.resume() {
				return []*Listener{l}
			}
			return nil
		})
	}
}

// allListeners returns the listeners, so that the caller can hold the lock for one at a time.
func (t *table) allListeners() []*Listener {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Keys(t.listeners))
}

// checkTimed repeats the notices that are due, and closes the listeners of clients that have
// stopped polling.
func (s *Store) checkTimed() {
	t := &s.table
	now := time.Now()
	t.locked(func() (woken []*Listener) {
		t.expirePolls(now)
		for l := range t.timed {
			if l.repeatDue(now) {
				woken = append(woken, l)
			}
		}
		return woken
	})
}

// repeatDue makes unconfirmed notices pending again, and reports whether l must be woken.
func (l *Listener) repeatDue(now time.Time) (wake bool) {
	elapsed := now.Sub(l.created)
	l.watched = slices.DeleteFunc(l.watched, func(e *entry) bool {
		if e.tries > 0 && e.tries < maxTries {
			if elapsed < time.Duration(e.due)*tick {
				return false
			}
			wake = e.notify() || wake
		}
		e.flags &^= watched
		return true
	})
	if len(l.watched) == 0 {
		l.watched = nil
		delete(l.store.table.timed, l)
	}
	return wake
}
