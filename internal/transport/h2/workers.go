package h2

import "sync"

// workers run the calls that block, which in a cluster are all registrations. A goroutine that has
// finished a call waits for another, because a new one would have to grow its stack first. The
// caller limits the number of calls.
type workers struct {
	idle    chan func() // idle goroutines receive from it; nil ends one
	running sync.WaitGroup
}

// do runs f in an idle goroutine, or else in a new one.
func (w *workers) do(f func()) {
	select {
	case w.idle <- f:
	default:
		w.running.Go(func() {
			for next := f; next != nil; next = <-w.idle {
				next()
			}
		})
	}
}

// endIdle ends the goroutines that wait for a call.
func (w *workers) endIdle() {
	for {
		select {
		case w.idle <- nil:
		default:
			return
		}
	}
}

// stop waits for the running calls and ends all goroutines. No other method may be called
// afterwards.
func (w *workers) stop() {
	close(w.idle)
	w.running.Wait()
}
