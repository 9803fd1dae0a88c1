package grpcapi

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
)

// newSlowRig returns a rig whose input waits for 4 s while isBehind is set.
func newSlowRig(t *testing.T) (r *rig, isBehind *atomic.Bool) {
	isBehind = new(atomic.Bool)
	isBehind.Store(true)
	wait := func() {
		if isBehind.Load() {
			time.Sleep(4 * time.Second)
		}
	}
	return newRig(t, func(d *Deps) { d.AwaitInput = wait }), isBehind
}

func TestInstancesOutlastAConnectionThatWasKeptWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, isBehind := newSlowRig(t)
		c, _ := r.join()
		other, _ := r.join()
		c.register(1)
		other.register(2)
		unheard, _ := r.join()
		unheard.register(3)
		expect := func(seconds int, want string) {
			t.Helper()
			for range seconds {
				time.Sleep(time.Second)
				other.call(grpcv2.HealthCheck, "{}")
			}
			if got := r.listed(); got != want {
				t.Fatalf("after another %d s: listed %q, want %q", seconds, got, want)
			}
		}
		expect(12, "1 2 3")
		c.session.Closed(false)
		expect(240, "1 2 3")
		isBehind.Store(false)
		expect(15, "1 2 3")
		expect(60, "2")
		other.session.Closed(false)
		expect(0, "")
	})
}

func TestUnreadAcknowledgementIsNotLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := newSlowRig(t)
		c, s := r.join()
		c.subscribe(true, "")
		time.Sleep(welcomeDelay + ackTimeout + 3*time.Second)
		s.ack(s.one(grpcv2.NotifySubscriber))
		if got := r.observed.outcomes(); got != "[acked:1]" {
			t.Errorf("got %s, want one acknowledged push", got)
		}
	})
}

// interruptedClock lets something happen before each reading.
type interruptedClock func() command.Instant

func (c interruptedClock) Now() command.Instant { return c() }

// A look-up finds no service, and loses the processor while the first instance registers.
func TestEmptyListIsNotNewerThanFirstInstance(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		provider, _ := r.join()
		clock := interruptedClock(func() command.Instant {
			provider.register(1)
			time.Sleep(10 * time.Millisecond)
			return r.core.Now()
		})
		core := naming.New(naming.DefaultConfig(), r.store, nil, clock, naming.NoHooks{}, slog.New(slog.DiscardHandler))
		list, err := core.ListFor(orders, "", true)
		if err != nil || list.View == nil {
			t.Errorf("got %+v with the error %v, want the instance", list, err)
		}
	})
}
