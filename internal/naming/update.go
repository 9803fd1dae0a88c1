package naming

import (
	"context"
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Change contains an operator's changes to an instance. Nil fields stay as they are.
//
// A changed field is an override: it stays when the client registers again. A value
// that equals the client's registration ends the override of that field instead.
type Change struct {
	Weight  *float64
	Enabled *bool
	App     *string
	// Metadata is used as MetadataOp says.
	Metadata   registry.Metadata
	MetadataOp MetadataOp
	// RemoveKeys are removed from the visible metadata, in addition to [MergeMetadata].
	RemoveKeys []string
	// Drain begins or extends a drain. Undrain ends it, as a Weight above 0 does.
	Drain   *registry.Drain
	Undrain bool
	// IfWeight is the weight that each instance must have apart from a drain. A change with it undoes an earlier one, so it ends no drain.
	IfWeight *float64
}

// MetadataOp says how a [Change] uses its metadata.
type MetadataOp uint8

const (
	// KeepMetadata changes nothing.
	KeepMetadata MetadataOp = iota
	// ReplaceMetadata replaces the visible metadata (PUT and PATCH of 1.x).
	ReplaceMetadata
	// OverlayMetadata adds entries to the metadata that the client registered. Earlier changes
	// of operators end (PUT and PATCH of 2.x and later).
	OverlayMetadata
	// MergeMetadata adds entries to the visible metadata.
	MergeMetadata
	// RemoveMetadata removes keys from the visible metadata (1.x).
	RemoveMetadata
	// RestoreMetadata restores the client's values of keys (2.x and later).
	RestoreMetadata
)

// Replacement is the PUT request of 1.x for an instance.
type Replacement struct {
	// Registration is used if the instance does not exist.
	Registration
	// Change contains the fields of the request.
	Change Change
	// Strict returns an error if the instance does not exist, instead of registering it.
	Strict bool
	// AnyKind: the request did not say whether the instance is ephemeral, so the kind of the
	// existing instance applies.
	AnyKind bool
}

// Replace changes an instance that exists, whoever owns it, or registers it.
func (c *Core) Replace(ctx context.Context, cause command.Cause, r Replacement) error {
	i := &r.Instance
	i.Weight = registry.ClampWeight(i.Weight)
	if err := c.checkInstance(i); err != nil {
		return err
	}
	if err := c.syncBefore(ctx, comparing); err != nil {
		return err
	}
	resumed, err := c.resumeAbsent(ctx, cause, r.Service, i.Key(), &r.Change)
	if err != nil || resumed && r.Strict {
		return err
	}
	view := c.store.View(r.Service)
	if r.Strict {
		if err := replaceable(view, &r); err != nil {
			return err
		}
	}
	if view == nil || !c.present(&r) {
		return c.register(ctx, cause, r.Registration)
	}
	err = c.change(ctx, cause, r.Service, r.Change, refuseMissing, i.Key())
	if command.HasCode(err, command.InstanceNotFound) && !r.Strict { // it was deregistered meanwhile
		return c.register(ctx, cause, r.Registration)
	}
	return err
}

// resumeAbsent applies an "online" to the remembered override of an absent instance, which would otherwise keep the
// next process out of traffic. It reports whether it has changed the override.
func (c *Core) resumeAbsent(ctx context.Context, cause command.Cause, key registry.ServiceKey, target registry.InstanceKey, change *Change) (bool, error) {
	remembered, ok := c.store.Override(key, target)
	if !ok || c.isListed(key, target) {
		return false, nil
	}
	e := registry.OverrideChange{Target: target}
	if change.Enabled != nil && *change.Enabled && remembered.Enabled != nil && !*remembered.Enabled {
		e.End = append(e.End, registry.FieldEnabled)
	}
	if change.Weight != nil && *change.Weight > 0 && (remembered.HasZeroWeight() || remembered.Drain != nil) {
		e.End = append(e.End, registry.FieldDrain)
	}
	if e.IsZero() {
		return false, nil
	}
	changes := []registry.InstanceChange{{Service: key, OverrideChange: e}}
	return true, c.Commit(ctx, &registry.ChangeInstances{Meta: c.meta(cause), Changes: changes})
}

// present reports whether the instance exists and has an owner of the requested kind.
// With AnyKind it sets the kind of the registration to that of the instance.
func (c *Core) present(r *Replacement) bool {
	key := r.Instance.Key()
	durable := c.store.HasOwner(r.Service, key, registry.OwnerDurable)
	ephemeral := c.store.HasOwner(r.Service, key, registry.OwnerHTTP) ||
		c.store.HasOwner(r.Service, key, registry.OwnerConnection)
	if r.AnyKind && (durable || ephemeral) {
		r.Instance.Ephemeral = ephemeral
	}
	if r.Instance.Ephemeral {
		return ephemeral
	}
	return durable
}

// replaceable returns an error if the service has no instance with that address and kind.
func replaceable(view *registry.View, r *Replacement) error {
	if view == nil {
		return command.Refuse(command.ServiceNotFound, "serviceName", r.Service.Grouped(),
			"service not found, namespace: %s, service: %s", r.Service.Namespace, r.Service.Grouped())
	}
	ip := registry.CanonicalIP(r.Instance.IP)
	for _, i := range view.Instances {
		if registry.CanonicalIP(i.IP) == ip && i.Port == r.Instance.Port &&
			(r.AnyKind || i.Ephemeral == r.Instance.Ephemeral) {
			return nil
		}
	}
	text := describe(&r.Instance)
	return command.Refuse(command.InstanceNotFound, "ip", text, "instance not exist: %s", text)
}

// describe prints an instance as 1.x does in its errors:
// ip:port:unknown:cluster_weight_healthy_marked_cluster.
func describe(i *registry.Instance) string {
	weight := strconv.FormatFloat(i.Weight, 'f', -1, 64)
	if i.Weight == float64(int64(i.Weight)) {
		weight += ".0"
	}
	return i.IP + ":" + strconv.Itoa(int(i.Port)) + ":unknown:" + i.Cluster + "_" + weight + "_" +
		strconv.FormatBool(i.Healthy) + "_" + strconv.FormatBool(i.Marked) + "_" + i.Cluster
}

// Overlay handles the PUT request for an instance in 2.x and later. r contains all fields
// with their defaults, change only those that were sent. The instance need not exist. The
// service must, unless the address has an override, which can outlast an empty service.
func (c *Core) Overlay(ctx context.Context, cause command.Cause, r Registration, change Change) error {
	if err := c.checkRegistration(&r); err != nil {
		return err
	}
	if err := c.syncBefore(ctx, comparing); err != nil {
		return err
	}
	_, hasOverride := c.store.Override(r.Service, r.Instance.Key())
	if c.store.View(r.Service) == nil && !hasOverride {
		return command.Refuse(command.ServiceNotFound, "serviceName", r.Service.Grouped(),
			"service not found, namespace: %s, service: %s", r.Service.Namespace, r.Service.Grouped())
	}
	return c.change(ctx, cause, r.Service, change, keepForMissing, r.Instance.Key())
}

// Patch changes single fields of an existing instance.
type Patch struct {
	Service  registry.ServiceKey
	Instance registry.InstanceKey
	Change   Change
	// Healthy sets the health. It is not an override: the next beat or probe changes it.
	// Nil changes nothing.
	Healthy *bool
}

// Patch applies p, or refuses with InstanceNotFound.
func (c *Core) Patch(ctx context.Context, cause command.Cause, p Patch) error {
	if err := c.syncBefore(ctx, comparing); err != nil {
		return err
	}
	if c.instance(p.Service, p.Instance) == nil {
		return NoInstanceToPatch(p.Instance)
	}
	err := c.change(ctx, cause, p.Service, p.Change, refuseMissing, p.Instance)
	if command.HasCode(err, command.InstanceNotFound) {
		return NoInstanceToPatch(p.Instance)
	}
	if err != nil || p.Healthy == nil {
		return err
	}
	return c.setHealth(ctx, &registry.SetHealth{
		Meta: c.meta(cause), Service: p.Service, Instance: p.Instance, Healthy: *p.Healthy, All: true,
	})
}

// EndOverride ends all changes of operators to an instance, which then has the values that
// its client registered. ended is false if there were none.
func (c *Core) EndOverride(ctx context.Context, cause command.Cause, key registry.ServiceKey, instance registry.InstanceKey) (ended bool, err error) {
	if err := c.syncBefore(ctx, comparing); err != nil {
		return false, err
	}
	return c.endOverride(ctx, &registry.DropOverride{Meta: c.meta(cause), Service: key, Target: instance})
}

// endOverride proposes drop if it changes the override that this member knows. Otherwise it needs no leader.
func (c *Core) endOverride(ctx context.Context, drop *registry.DropOverride) (ended bool, err error) {
	have, ok := c.store.Override(drop.Service, drop.Target)
	if _, changes := drop.Remainder(have); !ok || !changes {
		return false, nil
	}
	return true, c.propose(ctx, new(*drop)) // only what goes through the log is allocated
}

// ifMissing says what becomes of a change whose instance is not registered when the log applies it.
type ifMissing uint8

const (
	refuseMissing ifMissing = iota
	skipMissing
	keepForMissing    // the override waits for the instance
	keepForRemembered // keepForMissing for an absent instance that has an override, and otherwise refuseMissing
)

// change overrides fields of instances of one service. On an error nothing is changed. It stores
// only what differs, so the caller must have called [Core.syncBefore].
func (c *Core) change(ctx context.Context, cause command.Cause, key registry.ServiceKey, change Change, missing ifMissing, targets ...registry.InstanceKey) error {
	if w := change.Weight; w != nil {
		if err := registry.CheckWeight(*w); err != nil {
			return err
		}
		change.Weight = new(registry.ClampWeight(*w))
	}
	cmd := &registry.ChangeInstances{Meta: c.meta(cause), SkipMissing: missing == skipMissing}
	for _, target := range targets {
		e, err := c.overrideChange(key, target, &change)
		switch {
		case err != nil:
			return err
		case e.IsZero():
		case missing == keepForMissing, missing == keepForRemembered && c.isRemembered(key, target):
			cmd.Changes = append(cmd.Changes, registry.InstanceChange{Service: key, OverrideChange: e})
		default:
			cmd.Changes = append(cmd.Changes, c.ifRegistered(key, e))
		}
	}
	return c.Commit(ctx, cmd)
}

// UpdateMetadata changes the metadata of the instances of a service for which
// match is true, and returns them as they were before.
func (c *Core) UpdateMetadata(ctx context.Context, cause command.Cause, key registry.ServiceKey, op MetadataOp, m registry.Metadata, match func(*registry.Instance) bool) ([]*registry.Instance, error) {
	if err := c.syncBefore(ctx, comparing); err != nil {
		return nil, err
	}
	view := c.store.View(key)
	if view == nil {
		return nil, command.Refuse(command.ServiceNotFound, "serviceName", key.Grouped(), "service not found: %s", key.Grouped())
	}
	var matched []*registry.Instance
	var targets []registry.InstanceKey
	for _, i := range view.Instances {
		if match(i) {
			matched = append(matched, i)
			targets = append(targets, i.Key())
		}
	}
	return matched, c.change(ctx, cause, key, Change{Metadata: m, MetadataOp: op}, skipMissing, targets...)
}

// instance returns an instance from the current view, nil when it does not exist.
func (c *Core) instance(key registry.ServiceKey, instance registry.InstanceKey) *registry.Instance {
	view := c.store.View(key)
	if view == nil {
		return nil
	}
	return view.Find(instance)
}
