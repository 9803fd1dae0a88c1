package grpcapi

import (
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
