package registry

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// EventKind says what happened.
type EventKind string

// The kinds of events. Instance events have an Instance, service events have none.
const (
	// InstanceRegistered: an instance was added.
	InstanceRegistered EventKind = "registered"
	// InstanceUpdated: something other than the health of an instance changed.
	InstanceUpdated EventKind = "updated"
	// InstanceRenewed: an instance was registered again, or its health was set again, without
	// any change. The history does not contain it.
	InstanceRenewed EventKind = "renewed"
	// InstanceRemoved: an instance lost its last owner.
	InstanceRemoved EventKind = "removed"
	// InstanceHealthy and InstanceUnhealthy: the health of an instance changed.
	InstanceHealthy   EventKind = "healthy"
	InstanceUnhealthy EventKind = "unhealthy"
	// OwnerAdded and OwnerRemoved: an instance got another owner, or lost one of several.
	OwnerAdded   EventKind = "owner added"
	OwnerRemoved EventKind = "owner removed"
	// DeregistrationIgnored: an HTTP request or another connection has tried to deregister the instance of a gRPC client.
	DeregistrationIgnored EventKind = "deregistration ignored"
	// WaitChanged: the wait for a connection of an instance has begun, or was cancelled. Only a [WaitSink] gets it.
	WaitChanged EventKind = "wait changed"
	// OverrideSet and OverrideDropped: an operator's override of an instance changed, or
	// ended.
	OverrideSet     EventKind = "override set"
	OverrideDropped EventKind = "override dropped"

	// MaintenanceBegan and MaintenanceEnded: a [Mark] was added or changed, or ended. Service has only its
	// namespace. The instances that it affects get OverrideSet and OverrideDropped.
	MaintenanceBegan EventKind = "maintenance began"
	MaintenanceEnded EventKind = "maintenance ended"

	ServiceCreated EventKind = "service created"
	ServiceUpdated EventKind = "service updated"
	ServiceRemoved EventKind = "service removed"
	ClusterUpdated EventKind = "cluster updated"

	// ExpiryHeld and ExpiryReleased: see [Brake].
	ExpiryHeld     EventKind = "expiry held"
	ExpiryReleased EventKind = "expiry released"

	Subscribed   EventKind = "subscribed"
	Unsubscribed EventKind = "unsubscribed"

	NamespaceCreated EventKind = "namespace created"
	NamespaceUpdated EventKind = "namespace updated"
	NamespaceRemoved EventKind = "namespace removed"
	SwitchSet        EventKind = "switch set"
)

// The results of pushes. These events come from the packages that push and not from the
// store: at most one of each kind for a subscriber and revision.
const (
	// PushAcknowledged: a subscriber acknowledged the push of a revision. The event has no Instance and no Cause;
	// the index of the history relies on that.
	PushAcknowledged EventKind = "acknowledged"
	// PushFailed: a revision could not be pushed; Detail says why.
	PushFailed EventKind = "push failed"
)

// Event is one change of state.
type Event struct {
	Kind    EventKind
	At      command.Instant
	Cause   command.Cause
	Service ServiceKey // zero for namespaces and switches
	// Instance is the state after the change, or the last state of a removed instance. It
	// is nil for events that are about no instance.
	Instance *Instance
	// Before is the earlier state of an instance that has changed for readers or was removed. The history lacks it.
	Before *Instance
	// Base is what the owner registered, without an operator's override. It is set when a
	// registration caused the event, so that it can be replayed.
	Base *Instance
	// Owner is the owner whose registration changed, for instance events.
	Owner Owner
	// Wait is set if the instance is awaited after the change, or was awaited until its removal. The history lacks it.
	Wait *Wait
	// Revision is the new revision of the service, 0 when readers see no change.
	Revision int64
	// Detail describes events that are about no instance: a switch and its value, the ID
	// of a namespace, a subscriber.
	Detail     string
	DetailCode phrase.Code
	// Subscriber is the receiver of a push, nil for all other events. Took is the time
	// from the change to the acknowledgement, 0 when the push reported no change.
	Subscriber *Subscriber
	Took       time.Duration
	// Subscription is the new subscription of a [Subscribed] event. A sink may keep it.
	Subscription *Subscriber
}

// ChangesView reports whether subscribers of the service must be told. Clients of 1.x wait for a push after a
// renewal. gRPC clients do not, and they repeat their registrations most when the server is busiest.
func (e *Event) ChangesView() bool {
	return e.Revision != 0 || e.Kind == InstanceRenewed && e.Owner.Kind != OwnerConnection
}

// Sink receives the events of a [Store].
type Sink interface {
	// Emit is called once for each event, with a lock of the store held. Events of one
	// service come in order. Emit must not block, call the store, or keep e; it may keep
	// e.Instance.
	Emit(e *Event)
}
