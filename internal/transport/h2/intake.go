package h2

import (
	"sync/atomic"
	"time"
)

const (
	// roundTime is how long other work should wait for the calls of one round.
	roundTime = 20 * time.Millisecond
	// A round admits between minQuota and maxQuota calls.
	minQuota = 16
	maxQuota = 1024
	// fewCalls is the least quota unless more calls than that wait. So few cannot be the cause of a long round, which is
	// then some other work of the server.
	fewCalls = 128
)

// intake limits the calls that a server begins at once.
//
// The Go scheduler has no priorities. If thousands of clients call together, each message of Raft and each heartbeat
// waits behind all of them. So calls are admitted in rounds, and between two rounds the server reads all its
// sockets. The quota of a round shrinks while that takes long. A server that keeps up queues nothing.
type intake struct {
	yield func()              // returns when the input that has arrived is being read
	begin func(answer func()) // must not block
	epoch time.Time

	free  atomic.Int64  // calls that may still begin in this round
	low   atomic.Int64  // the value of free at which the next round begins
	delay atomic.Int64  // see [Server.QueueDelay]
	wake  chan struct{} // capacity 1
	queue chan queuedCall
}

type queuedCall struct {
	answer func()
	since  time.Duration // from intake.epoch; a time.Time would double the memory of the queue
}

func newIntake(yield func(), begin func(func())) *intake {
	in := &intake{yield: yield, begin: begin, epoch: time.Now(), wake: make(chan struct{}, 1), queue: make(chan queuedCall, maxBlocked+maxQueued)}
	in.open(maxQuota)
	return in
}

// admit reports whether a call may begin now. Otherwise it must go through [intake.put].
func (in *intake) admit() bool {
	free := in.free.Add(-1)
	if free == in.low.Load() {
		in.signal()
	}
	return free >= 0
}

// put queues a call.
func (in *intake) put(answer func(), arrived time.Time) {
	in.queue <- queuedCall{answer, arrived.Sub(in.epoch)}
	in.signal()
}

func (in *intake) signal() {
	select {
	case in.wake <- struct{}{}:
	default:
	}
}

// run makes rounds until [intake.close] is called and no call waits.
func (in *intake) run() {
	quota := maxQuota
	for range in.wake {
		for isDue := true; isDue; isDue = len(in.queue) > 0 {
			began := time.Now()
			in.yield()
			quota = nextQuota(quota, time.Since(began))
			if len(in.queue) < fewCalls {
				quota = max(quota, fewCalls)
			}
			in.open(quota)
		}
		in.delay.Store(0)
	}
}

// close ends run. No call may arrive afterwards.
func (in *intake) close() { close(in.wake) }

// open begins the oldest calls, and leaves the rest of the quota to those that arrive.
func (in *intake) open(quota int) {
	for ; quota > 0 && len(in.queue) > 0; quota-- {
		call := <-in.queue
		in.delay.Store(int64(time.Since(in.epoch) - call.since))
		in.begin(call.answer)
	}
	in.low.Store(int64(quota / 2))
	in.free.Store(int64(quota))
}

// nextQuota returns the quota after a round in which input has waited for the given time.
func nextQuota(quota int, waited time.Duration) int {
	if waited > roundTime {
		return max(quota/2, minQuota)
	}
	return min(quota+minQuota, maxQuota)
}

// QueueDelay returns how long calls wait for their admission. It takes no lock.
func (s *Server) QueueDelay() time.Duration { return time.Duration(s.intake.delay.Load()) }
