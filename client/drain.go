package rollcall

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Drain sets the weight to 0, so that no client picks the instance any more, waits until
// clients have received the change, and deregisters the instance. wait is the time for the
// change to reach them. If ctx ends first, the instance is deregistered in the background and
// the error matches [ErrMayRemain].
//
// An operator may have set a weight that overrides the one of the program. Drain then sets
// that weight to 0 as well. A Nacos server would keep it for the next program that
// registers the same address, so Drain restores it after the instance is gone.
func (r *Registration) Drain(ctx context.Context, wait time.Duration) error {
	restore := func() {}
	if err := r.Update(ctx, func(i *Instance) { i.Weight = 0 }); err == nil {
		timer := time.NewTimer(wait)
		defer timer.Stop()
		if wait > 0 {
			restore = r.overrideWeight(ctx, min(wait/2, listDelay)) // the rest of wait is for the weight 0
		}
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	err := r.Deregister(ctx)
	restore()
	return err
}

// overrideWeight makes the server list the instance with weight 0 if that has not happened by itself
// within limit. restore undoes the change.
func (r *Registration) overrideWeight(ctx context.Context, limit time.Duration) (restore func()) {
	c := r.client
	l := c.link.Load()
	operator := c.operator()
	if l == nil || operator == nil {
		return func() {}
	}
	var listed *Instance
	err := awaitList(ctx, l.transport, r.service, limit, func(all []*Instance) bool {
		listed = find(all, r.key)
		return listed == nil || listed.Weight == 0
	})
	if err != nil || listed == nil || listed.Weight == 0 {
		return func() {} // weight is 0 already, or the server did not answer
	}
	before := wire.Instance(*listed)
	drained := before
	drained.Weight = 0
	if err := operator.OverrideInstance(ctx, r.service, drained); err != nil {
		c.logger.Warn("an operator's weight stays in force until the instance is deregistered",
			"namespace", r.service.Namespace, "group", r.service.Group, "service", r.service.Name, "weight", listed.Weight, "err", err)
		return func() {}
	}
	return func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.cfg.timeout)
		defer cancel()
		before.Metadata = nil // keep the metadata of the next registration
		if err := operator.RestoreOverride(ctx, r.service, before); err != nil {
			c.logger.Warn("the next registration of the instance may get weight 0",
				"namespace", r.service.Namespace, "group", r.service.Group, "service", r.service.Name, "err", err)
		}
	}
}

// operator returns the transport for changes that operators make; nil if there is none.
func (c *Client) operator() wire.Operator {
	o, _ := c.plain.(wire.Operator)
	return o
}
