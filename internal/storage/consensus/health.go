package consensus

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// hungAfter is how long a write may take before the disk is reported as hanging. A
// write takes milliseconds, or up to a second on a slow and busy disk.
const hungAfter = 5 * time.Second

// diskHealth tracks the result of the last write to the log and the start of the
// current ones. It also lets retries wait, and ends their waits at shutdown. It is safe
// for concurrent use.
type diskHealth struct {
	failure atomic.Pointer[failedWrite]  // nil if the last write has succeeded
	since   [2]atomic.Pointer[time.Time] // start of the current write of each kind; nil if there is none
	writes  atomic.Int64                 // completed writes of entries
	spent   atomic.Int64                 // their duration in nanoseconds
	damage  damage
	stopped chan struct{}
	once    sync.Once
}

type failedWrite struct {
	err error
	at  time.Time
}

// writeKind is a kind of write to the log. At most one write of each kind is in progress, but the two can overlap:
// the library can store a term while it stores entries.
type writeKind int

const (
	writesEntries writeKind = iota
	writesValue
)

func newDiskHealth() *diskHealth { return &diskHealth{stopped: make(chan struct{})} }

// begin records that a write begins.
func (d *diskHealth) begin(kind writeKind) {
	now := time.Now()
	d.since[kind].Store(&now)
}

// end records that a write has ended, without changing the recorded error.
func (d *diskHealth) end(kind writeKind) {
	if since := d.since[kind].Swap(nil); since != nil && kind == writesEntries {
		d.spent.Add(int64(time.Since(*since)))
		d.writes.Add(1)
	}
}

// set records the result of a write; nil clears the recorded error.
func (d *diskHealth) set(kind writeKind, err error) {
	d.end(kind)
	switch {
	case err != nil:
		d.failure.Store(&failedWrite{err, time.Now()})
	case d.failure.Load() != nil:
		d.failure.Store(nil)
	}
}

// failedWithin returns the error of the last write if that was less than age ago, and otherwise nil.
func (d *diskHealth) failedWithin(age time.Duration) error {
	if failure := d.failure.Load(); failure != nil && time.Since(failure.at) < age {
		return failure.err
	}
	return nil
}

// get returns the error of the last write, an error if the current write hangs, or
// nil.
func (d *diskHealth) get() error {
	if failure := d.failure.Load(); failure != nil {
		return failure.err
	}
	return d.hung()
}

// ErrDiskHangs is wrapped by the error of a write that takes too long.
var ErrDiskHangs = errors.New("a disk write has been stuck")

// hung returns an error if the current write has taken longer than hungAfter.
func (d *diskHealth) hung() error {
	for i := range d.since {
		if since := d.since[i].Load(); since != nil && time.Since(*since) > hungAfter {
			return fmt.Errorf("%w for %v", ErrDiskHangs, time.Since(*since).Round(time.Second))
		}
	}
	return nil
}

// wait blocks for pause. It returns false if stop was called, and then the caller must
// not retry.
func (d *diskHealth) wait(pause time.Duration) bool {
	select {
	case <-d.stopped:
		return false
	case <-time.After(pause):
		return true
	}
}

// stop ends all waits.
func (d *diskHealth) stop() { d.once.Do(func() { close(d.stopped) }) }
