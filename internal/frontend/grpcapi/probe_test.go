package grpcapi

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

func TestProbe(t *testing.T) {
	for name, tt := range map[string]struct {
		react   func(*connection, *stream, answer)
		isThere bool
	}{
		"it answers":         {func(_ *connection, s *stream, probe answer) { s.ack(probe) }, true},
		"it refuses":         {func(_ *connection, s *stream, probe answer) { s.ackAs(probe, 500) }, true},
		"it makes a call":    {func(c *connection, _ *stream, _ answer) { c.call(grpcv2.HealthCheck, "{}") }, true},
		"it stays silent":    {func(*connection, *stream, answer) {}, false},
		"it calls, and goes": {func(c *connection, _ *stream, _ answer) { c.call(grpcv2.HealthCheck, "{}"); c.session.Closed(false) }, false},
	} {
		bubble(t, func(t *testing.T, r *rig) {
			c, s := r.join()
			var answered atomic.Bool
			r.Probe("unknown", func() { t.Error("an unknown client has answered") })
			r.Probe(c.id(), func() { answered.Store(true) })
			time.Sleep(time.Second)
			tt.react(c, s, s.one(grpcv2.ClientDetection))
			time.Sleep(DefaultConfig().ProbeTimeout + tick)
			synctest.Wait()
			if answered.Load() != tt.isThere {
				t.Errorf("%s: answered is %v", name, answered.Load())
			}
		})
	}
}

// A client that does not read gets one probe, however often it is doubted. Probes that fill its queue must not make it
// count as alive.
func TestProbeIsNotRepeatedWhileQueued(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		s.stick(true)
		var answers atomic.Int64
		for range 2 * maxRequests {
			r.Probe(c.id(), func() { answers.Add(1) })
		}
		if n := answers.Load(); n != 0 {
			t.Errorf("a client that does not read has answered %d probes", n)
		}
		s.stick(false)
		s.ack(s.one(grpcv2.ClientDetection))
		if n := answers.Load(); n != 1 {
			t.Errorf("%d answers after the client has read again, want 1", n)
		}
	})
}

type pausedHost struct{ bubbleClock }

func (pausedHost) Paused() bool { return true }

func TestCallFromBeforeAPause(t *testing.T) {
	for name, tt := range map[string]struct {
		react  func(c *connection, s *stream, cancel func())
		gaveUp bool
	}{
		"the client answers":       {func(_ *connection, s *stream, _ func()) { s.ack(s.one(grpcv2.ClientDetection)) }, false},
		"it ignores the probe":     {func(*connection, *stream, func()) {}, false},
		"it has ended the call":    {func(_ *connection, _ *stream, cancel func()) { cancel() }, true},
		"it has closed the socket": {func(c *connection, _ *stream, _ func()) { c.session.Closed(false) }, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, s := newRig(t, func(d *Deps) { d.Host = pausedHost{} }).join()
			time.Sleep(time.Second)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			gaveUp := make(chan bool, 1)
			go func() { gaveUp <- c.session.(*client).gaveUpInPause(ctx) }()
			synctest.Wait()
			tt.react(c, s, cancel)
			if got := <-gaveUp; got != tt.gaveUp {
				t.Errorf("%s: gaveUpInPause is %t", name, got)
			}
		})
	}
}
