package rollcall

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// instanceID identifies an instance within the client.
type instanceID struct {
	service wire.Service
	key     wire.Key
}

// addPersistent adds a persistent registration. All registrations of an instance share one job,
// so that their requests are made in order. The caller holds mu.
func (c *Client) addPersistent(r *Registration) {
	id := instanceID{r.service, r.key}
	if before := c.persistent[id]; before != nil {
		r.job = before.job
		r.replace(before)
	} else {
		r.job = c.queue.Job(schedule.High, func(ctx context.Context) time.Duration { return c.runPersistent(ctx, id) })
	}
	c.persistent[id] = r
}

// runPersistent is the job of a persistent instance: it registers or deregisters it. This is
// done once, since the instance does not depend on a session.
func (c *Client) runPersistent(ctx context.Context, id instanceID) time.Duration {
	c.mu.Lock()
	r := c.persistent[id]
	if r == nil {
		c.mu.Unlock()
		return schedule.Idle
	}
	want := r.want
	version := r.version
	removed := r.removed
	finished := r.gone || !removed && r.goodVersion == version || removed && c.isClosed()
	if removed && r.tried == "" {
		c.forgetPersistent(r) // no server knows it
		finished = true
	}
	wait := time.Duration(0)
	if r.refused && !removed {
		wait = refusedPause - time.Since(r.refusedAt)
	}
	if !finished && wait <= 0 {
		r.tried = anySession
	}
	c.mu.Unlock()
	switch {
	case finished:
		return schedule.Idle
	case wait > 0:
		return wait
	}
	var t wire.PersistentRegistrar = c.plain
	if l := c.link.Load(); l != nil && l.session.Persistent {
		t = l.transport
	}
	ctx, cancel := context.WithTimeout(ctx, operation)
	defer cancel()
	var err error
	if removed {
		err = t.DeregisterPersistent(ctx, r.service, want)
	} else {
		err = t.RegisterPersistent(ctx, r.service, want)
	}
	c.noteRefusal("register", r.service, err)
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.changes.send()
	switch {
	case removed && (err == nil || wire.KindOf(err) == wire.NotFound):
		c.forgetPersistent(r)
		return schedule.Idle
	case err == nil:
		r.failures = 0
		r.markAccepted(version, want, "")
		return 0 // run again: the registration may have changed meanwhile
	case r.endsAttempts(err) && !removed && version == r.version:
		return c.refusePersistent(r, err)
	}
	r.failures++
	r.failed(err)
	if removed && wire.Final(err) {
		return refusedPause
	}
	return c.cfg.backoff.Delay(r.failures)
}

// anySession is the value of Registration.tried for persistent instances.
const anySession = "any"

// forgetPersistent removes a persistent registration after the server has deregistered it. The
// caller holds mu.
func (c *Client) forgetPersistent(r *Registration) {
	r.gone = true
	if id := (instanceID{r.service, r.key}); c.persistent[id] == r {
		delete(c.persistent, id)
		r.job.Stop()
	}
	r.changed.send()
}

// refusePersistent handles an error that retrying at once cannot fix.
func (c *Client) refusePersistent(r *Registration, err error) time.Duration {
	r.failed(err)
	switch {
	case r.goodVersion > 0:
		r.refuse(err)
		r.set(RegState{Phase: Registered})
	case r.async:
		r.refused = true
		r.refusedAt = time.Now()
		r.tried = ""
		r.changed.send()
		return refusedPause
	default:
		r.refuse(err)
		r.removed = true
		r.set(RegState{Phase: Removed, Err: err})
		c.forgetPersistent(r)
	}
	r.changed.send()
	return schedule.Idle
}
