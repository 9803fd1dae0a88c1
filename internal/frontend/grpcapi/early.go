package grpcapi

import (
	"sync/atomic"
	"time"
)

// A call is early if it overtakes its client's setup. For example, the Python SDK opens its stream, sleeps for 100 ms and
// then subscribes, so a process that is short of processor time sends the subscription first. A refusal would make the SDK
// reconnect. But if the call times out, the SDK does not read the refusal, and never asks again.
//
// So an early call waits for the setup, if its client has opened a stream and the call may run late; see [route.mayRunLate].
// A second such call ends the wait, and both are refused. Otherwise a client without credentials could fill
// the transport with calls that wait behind the first.

const (
	// An early call waits for setupSteps times setupStep. It counts steps, so that a pause of the server uses up only one.
	setupStep  = 100 * time.Millisecond
	setupSteps = 10
	// maxEarlyCalls limits the waiting calls of all connections; further ones are refused.
	// It is far below the transport's limit for calls that block.
	maxEarlyCalls = 256
)

// dueSetup is the setup that a client owes after it has opened a stream. The zero value means that none is due.
type dueSetup struct {
	current atomic.Pointer[setupWait]
}

type setupWait struct {
	ended   chan struct{}
	hasCall atomic.Bool
}

func (d *dueSetup) begin() { d.current.CompareAndSwap(nil, &setupWait{ended: make(chan struct{})}) }

// end wakes the early call, if there is one.
func (d *dueSetup) end() {
	if w := d.current.Swap(nil); w != nil {
		close(w.ended)
	}
}

// admit records the arrival of a call that may run late, and reports whether it will wait.
func (d *dueSetup) admit() bool {
	w := d.current.Load()
	if w == nil {
		return false
	}
	if w.hasCall.Swap(true) {
		d.end()
		return false
	}
	return true
}

// wait returns when the wait has ended, or its time is over. It takes no context, because an abandoned call may still run.
func (w *setupWait) wait() {
	for range setupSteps {
		select {
		case <-w.ended:
			return
		case <-time.After(setupStep):
		}
	}
}

// awaitSetup lets an early call wait, and returns the identity of its client. That is nil if the client is still not registered.
func (x *call) awaitSetup() *identity {
	c := x.client
	if w := c.setup.current.Load(); w != nil && x.route.mayRunLate {
		if c.api.earlyCalls.Add(1) <= maxEarlyCalls {
			w.wait()
		}
		c.api.earlyCalls.Add(-1)
	}
	// Behind a proxy, the first setup of a connection can be that of another client.
	if who := c.identity.Load(); who != nil && who.matches(new(callerOf(x.Payload))) {
		return who
	}
	return nil
}
