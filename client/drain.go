package rollcall

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Drain takes the instance out of traffic, waits, and deregisters the instance. It disables the
// instance, so that servers leave it out of their lists, and sets its weight to 0. If ctx ends
// first, the instance is deregistered in the background and the error matches [ErrMayRemain].
//
// A client cannot learn when its callers have stopped calling, so wait must cover their caches:
// 10 s for Dubbo, and 40 s for Spring Cloud and for gateways that poll.
//
// An operator may have set values that override those of the program. Drain then overrides
// them as well. A Nacos server would keep that override for the next program that
// registers the same address, so Drain restores the operator's values after the instance is gone.
// On Rollcall the next program gets the weight and tags of operators, and nothing of the drain.
func (r *Registration) Drain(ctx context.Context, wait time.Duration) error {
	restore := func() {}
	foreign := 0
	if wait > 0 {
		foreign = r.countForeignEntries(ctx)
	}
	if err := r.Update(ctx, takeOut); err == nil {
		timer := time.NewTimer(wait)
		defer timer.Stop()
		if wait > 0 {
			restore = r.overrideOperator(ctx, foreign, min(wait/2, listDelay)) // the rest of wait is for the callers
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

// takeOut changes both fields, because Dubbo ignores the weight, and the oldest clients ignore Enabled.
func takeOut(i *Instance) {
	i.Enabled = false
	i.Weight = 0
}

// enabledEntries returns the entries of the instance's address that do not show [takeOut].
func (r *Registration) enabledEntries(all []*Instance) []*Instance {
	return slices.DeleteFunc(slices.Clone(entriesAt(all, r.key)), func(entry *Instance) bool { return !entry.Enabled })
}

// countForeignEntries returns how many entries other clients have at the instance's address; 0 if that is not known.
// They stay listed during a drain, which is no sign of an override.
func (r *Registration) countForeignEntries(ctx context.Context) int {
	l := r.client.link.Load()
	if l == nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, listDelay)
	defer cancel()
	all, _ := instancesOf(ctx, l.transport, r.service) // the drain must go on
	return max(len(r.enabledEntries(all))-1-len(r.entries), 0)
}

// overrideOperator makes the server take the instance out of its list if that has not happened by itself
// within limit. restore undoes the change.
func (r *Registration) overrideOperator(ctx context.Context, foreign int, limit time.Duration) (restore func()) {
	c := r.client
	l := c.link.Load()
	operator := c.operator()
	if l == nil || operator == nil {
		return func() {}
	}
	var entries []*Instance
	err := awaitList(ctx, l.transport, r.service, limit, func(all []*Instance) bool {
		entries = r.enabledEntries(all)
		return len(entries) <= foreign
	})
	if err != nil || len(entries) <= foreign {
		return func() {} // nothing is left to do, or the server did not answer
	}
	listed := entries[0]
	before := wire.Instance(*listed)
	drained := *listed
	takeOut(&drained)
	if len(entries) > 1 {
		drained.Metadata = nil // Nacos would give it to all entries
	}
	if err := operator.OverrideInstance(ctx, r.service, wire.Instance(drained)); err != nil {
		c.logger.Warn("an operator's values stay in force until the instance is deregistered",
			"namespace", r.service.Namespace, "group", r.service.Group, "service", r.service.Name, "weight", listed.Weight, "err", err)
		return func() {}
	}
	return func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.cfg.timeout)
		defer cancel()
		before.Metadata = nil // keep the metadata of the next registration
		if err := operator.RestoreOverride(ctx, r.service, before); err != nil {
			c.logger.Warn("the next registration of the instance may be disabled",
				"namespace", r.service.Namespace, "group", r.service.Group, "service", r.service.Name, "err", err)
		}
	}
}

// operator returns the transport for changes that operators make; nil if there is none.
func (c *Client) operator() wire.Operator {
	o, _ := c.plain.(wire.Operator)
	return o
}
