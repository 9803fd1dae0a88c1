package grpcapi

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// endedAfter returns how many of the connections the server has ended after a time.
func endedAfter(d time.Duration, connections ...*connection) (n int) {
	time.Sleep(d)
	synctest.Wait()
	for _, c := range connections {
		if c.status() != nil {
			n++
		}
	}
	return n
}

// joinAndTimeOut connects an old Go client that gives up a call.
func (r *rig) joinAndTimeOut() *connection {
	c, _ := r.joinWithSDK(oldGoSDK)
	c.session.Canceled()
	return c
}

func TestWhoMustReconnect(t *testing.T) {
	timesOut := func(c *connection) { c.abandon(grpcv2.SubscribeService, subscriptionBody) }
	for name, tt := range map[string]struct {
		sdk  string
		act  func(*connection)
		want int
	}{
		"a timeout in the queue":       {oldGoSDK, timesOut, 1},
		"an answer that came too late": {oldGoSDK, func(c *connection) { c.session.Canceled() }, 1},
		"an SDK that repeats calls":    {newGoSDK, timesOut, 0},
		"an unknown SDK":               {unknownSDK, timesOut, 0},
		"invalid input":                {oldGoSDK, func(c *connection) { c.register(-1) }, 0},
		"a limit":                      {oldGoSDK, func(c *connection) { c.r.overLimit = "too many"; c.register(81) }, 0},
	} {
		bubble(t, func(t *testing.T, r *rig) {
			c, _ := r.joinWithSDK(tt.sdk)
			c.register(80)
			tt.act(c)
			if got := endedAfter(calmTime+tick, c); got != tt.want || r.listed() != "80" {
				t.Errorf("%s: %d connections have ended, want %d; listed: %q", name, got, tt.want, r.listed())
			}
			if w := r.store.WaitOf(c.id()); tt.want > 0 && (w == nil || w.Cause != registry.WaitRedirect) {
				t.Errorf("%s: the wait is %v, want one that the server has caused", name, w)
			}
		})
	}
}

func TestForcedReconnectsWaitForACalmServerAndAreSpread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var delay atomic.Int64
		delay.Store(int64(slowDelay))
		r := newRig(t, func(d *Deps) { d.QueueDelay = func() time.Duration { return time.Duration(delay.Load()) } })
		all := make([]*connection, 2*reconnectsPerTick)
		for n := range all {
			all[n] = r.joinAndTimeOut()
		}
		if n := endedAfter(5*time.Second, all...); n != 0 {
			t.Errorf("%d connections have ended while calls wait", n)
		}
		delay.Store(0)
		r.waits.NoteCluster(reconnect.Cluster{HasBacklog: true})
		if n := endedAfter(5*time.Second, all...); n != 0 {
			t.Errorf("%d connections have ended while the cluster has a backlog", n)
		}
		r.waits.NoteCluster(reconnect.Cluster{})
		if first, second := endedAfter(calmTime, all...), endedAfter(tick, all...); first != reconnectsPerTick || second != len(all) {
			t.Errorf("%d and then %d connections have ended, want %d in each tick", first, second, reconnectsPerTick)
		}
	})
}

func TestShortTimeoutCausesFewReconnects(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		ended := 0
		for range 30 {
			ended += endedAfter(calmTime+tick, r.joinAndTimeOut(), r.joinAndTimeOut()) // two processes on one host
			time.Sleep(time.Minute)
		}
		if ended != 2*maxRounds {
			t.Errorf("two clients had to reconnect %d times, want %d each", ended, maxRounds)
		}

		c := r.joinAndTimeOut()
		r.waits.NoteCluster(reconnect.Cluster{HasBacklog: true})
		endedAfter(tick)
		r.waits.NoteCluster(reconnect.Cluster{})
		if endedAfter(calmTime+tick, c) != 1 {
			t.Error("the limit applies to a timeout that the server has caused")
		}

		time.Sleep(roundsMemory)
		if endedAfter(calmTime+tick, r.joinAndTimeOut()) != 1 {
			t.Error("the limit still applies after a long time without timeouts")
		}
	})
}

func TestRareTimeoutsEachGetANewConnection(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		for n := range 2 * maxRounds {
			c, _ := r.joinWithSDK(oldGoSDK)
			for range 7 {
				time.Sleep(10 * time.Second)
				c.call(grpcv2.HealthCheck, "{}")
			}
			c.session.Canceled()
			if endedAfter(calmTime+tick, c) != 1 {
				t.Errorf("timeout %d has not ended its connection", n+1)
			}
		}
	})
}
