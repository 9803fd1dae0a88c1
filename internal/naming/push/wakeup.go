package push

import (
	"container/heap"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// wakeup is a timer of a service: the end of its merge window, or the time of a
// scheduled push to one subscriber.
type wakeup struct {
	at      time.Time
	service *service
	// target is set for scheduled pushes.
	target  registry.SubscriberKey
	changed command.Instant
}

// recipient identifies the subscription of a scheduled push.
type recipient struct {
	service *service
	target  registry.SubscriberKey
}

// wakeups is a heap, the earliest first.
type wakeups []*wakeup

func (a wakeups) Len() int           { return len(a) }
func (a wakeups) Less(i, j int) bool { return a[i].at.Before(a[j].at) }
func (a wakeups) Swap(i, j int)      { a[i], a[j] = a[j], a[i] }
func (a *wakeups) Push(x any)        { *a = append(*a, x.(*wakeup)) }

func (a *wakeups) Pop() any {
	last := len(*a) - 1
	x := (*a)[last]
	(*a)[last] = nil
	*a = (*a)[:last]
	return x
}

// set adds a wakeup.
func (a *wakeups) set(x *wakeup) { heap.Push(a, x) }

// due removes and returns the earliest wakeup that is not after now, or nil if there is
// none.
func (a *wakeups) due(now time.Time) *wakeup {
	if len(*a) == 0 || (*a)[0].at.After(now) {
		return nil
	}
	return heap.Pop(a).(*wakeup)
}
