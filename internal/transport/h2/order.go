package h2

import "slices"

// callOrder runs the queued calls of a connection in the order in which its own goroutine would. Otherwise a
// deregistration could overtake its registration. The zero value has no calls.
type callOrder struct {
	last chan struct{} // closed when the next call may begin
}

// isWaiting reports whether a further call would overtake a queued one.
func (o *callOrder) isWaiting() bool {
	select {
	case <-o.last:
		o.last = nil
	default:
	}
	return o.last != nil
}

// add returns a function that answers a call after the earlier ones. Later calls wait for its end, unless it blocks.
func (o *callOrder) add(answer func(), blocks bool) func() {
	previous := o.last
	done := make(chan struct{})
	o.last = done
	return func() {
		if previous != nil {
			<-previous
		}
		if blocks {
			close(done)
		} else {
			defer close(done)
		}
		answer()
	}
}

// subjectOrder runs the calls of a connection that have the same subject one after the other, even if they block.
// It holds the latest call of each subject. Only the goroutine that reads uses it. The zero value has no calls.
type subjectOrder struct {
	calls []subjectCall
}

type subjectCall struct {
	subject uint64
	done    chan struct{} // closed when the call has ended
}

// prune forgets the calls that have ended, and reports whether any are left.
func (o *subjectOrder) prune() bool {
	o.calls = slices.DeleteFunc(o.calls, func(call subjectCall) bool {
		select {
		case <-call.done:
			return true
		default:
			return false
		}
	})
	return len(o.calls) > 0
}

func (o *subjectOrder) index(subject uint64) int {
	return slices.IndexFunc(o.calls, func(call subjectCall) bool { return call.subject == subject })
}

// has reports whether a call with the subject may have to wait.
func (o *subjectOrder) has(subject uint64) bool { return o.index(subject) >= 0 }

// add returns a function that answers a call after the earlier ones with its subject. Subject 0 waits for none.
func (o *subjectOrder) add(subject uint64, answer func()) func() {
	if subject == 0 {
		return answer
	}
	n := o.index(subject)
	if n < 0 {
		n = len(o.calls)
		o.calls = append(o.calls, subjectCall{subject: subject})
	}
	previous := o.calls[n].done
	done := make(chan struct{})
	o.calls[n].done = done
	return func() {
		defer close(done)
		if previous != nil {
			<-previous
		}
		answer()
	}
}
