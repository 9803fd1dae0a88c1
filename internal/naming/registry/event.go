package registry

import (
	"net/netip"
	"strings"
	"time"
)

// Cause describes the origin of a change: the kind of trigger, the API call and the user.
// Every command has one, and its events repeat it.
type Cause struct {
	// Kind is the class of cause.
	Kind CauseKind `json:"kind"`
	// API and Op name the call, such as "http-v1" and "register". They are constants, so
	// that a cause costs no memory.
	API string `json:"api,omitempty"`
	Op  string `json:"op,omitempty"`
	// From is the client's address, when there is a client.
	From netip.Addr `json:"from,omitzero"`
	// Actor is the user who was logged in.
	Actor string `json:"actor,omitempty"`
	// Detail holds specifics, such as "15s without a beat".
	Detail string `json:"detail,omitempty"`
}

// CauseKind is the class of a [Cause].
type CauseKind string

// The classes of causes.
const (
	CauseRequest    CauseKind = "request"           // a client's call
	CauseBeat       CauseKind = "beat"              // a heartbeat made the instance healthy again
	CauseBeatLost   CauseKind = "beat timeout"      // no heartbeat within the timeout
	CauseProbe      CauseKind = "probe"             // a server-side check
	CauseDisconnect CauseKind = "connection closed" // a gRPC connection ended
	CauseRestart    CauseKind = "restart"           // remembered from before a restart
	CauseExpiry     CauseKind = "expiry"            // a subscription, an override or an empty service ran out
	CauseBrake      CauseKind = "brake"             // mass expiry held or released
	CauseRestore    CauseKind = "restore"           // a backup replaced the durable state
	CauseStart      CauseKind = "start"             // the server created it when it started
)

// String renders the cause for people: "http-v1 register from 10.0.0.7".
func (c Cause) String() string {
	var b strings.Builder
	if c.Kind != CauseRequest {
		b.WriteString(string(c.Kind))
	}
	for _, part := range []string{c.API, c.Op} {
		if part == "" {
			continue
		}
		if b.Len() > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(part)
	}
	if c.Actor != "" {
		b.WriteString(" by " + c.Actor)
	}
	if c.From.IsValid() {
		b.WriteString(" from " + c.From.String())
	}
	if c.Detail != "" {
		b.WriteString(": " + c.Detail)
	}
	return b.String()
}

// EventKind says what happened.
type EventKind string

// The kinds of events. Instance events have an Instance, service events have none.
const (
	// InstanceRegistered: an instance was added.
	InstanceRegistered EventKind = "registered"
	// InstanceUpdated: something other than the health of an instance changed.
	InstanceUpdated EventKind = "updated"
	// InstanceRenewed: an instance was registered again, or its health was set again, without
	// any change. Subscribers are still notified, because clients of 1.x wait for it. The
	// history does not contain it.
	InstanceRenewed EventKind = "renewed"
	// InstanceRemoved: an instance lost its last owner.
	InstanceRemoved EventKind = "removed"
	// InstanceHealthy and InstanceUnhealthy: the health of an instance changed.
	InstanceHealthy   EventKind = "healthy"
	InstanceUnhealthy EventKind = "unhealthy"
	// OwnerAdded and OwnerRemoved: an instance got another owner, or lost one of several.
	OwnerAdded   EventKind = "owner added"
	OwnerRemoved EventKind = "owner removed"
	// OverrideSet and OverrideDropped: an operator's override of an instance changed, or
	// ended.
	OverrideSet     EventKind = "override set"
	OverrideDropped EventKind = "override dropped"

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

	// AccountChanged: a user, role, permission, key or token changed; Detail says which.
	AccountChanged EventKind = "account changed"
	// AccessRefused: a login or a request was refused; Detail says why.
	AccessRefused EventKind = "access refused"
)

// The results of pushes. These events come from the packages that push and not from the
// store: at most one of each kind for a subscriber and revision.
const (
	// PushAcknowledged: a subscriber acknowledged the push of a revision.
	PushAcknowledged EventKind = "acknowledged"
	// PushFailed: a revision could not be pushed; Detail says why.
	PushFailed EventKind = "push failed"
)

// Event is one change of state.
type Event struct {
	Kind    EventKind
	At      Instant
	Cause   Cause
	Service ServiceKey // zero for namespaces and switches
	// Instance is the state after the change, or the last state of a removed instance. It
	// is nil for events that are about no instance.
	Instance *Instance
	// Base is what the owner registered, without an operator's override. It is set when a
	// registration caused the event, so that it can be replayed.
	Base *Instance
	// Owner is the owner whose registration changed, for instance events.
	Owner Owner
	// Revision is the new revision of the service, 0 when readers see no change.
	Revision int64
	// Detail describes events that are about no instance: a switch and its value, the ID
	// of a namespace, a subscriber.
	Detail string
	// Subscriber is the receiver of a push, nil for all other events. Took is the time
	// from the change to the acknowledgement, 0 when the push reported no change.
	Subscriber *Subscriber
	Took       time.Duration
}

// ChangesView reports whether subscribers of the service must be told.
func (e *Event) ChangesView() bool {
	return e.Revision != 0 || e.Kind == InstanceRenewed
}

// Sink receives the events of a [Store].
type Sink interface {
	// Emit is called once for each event, with a lock of the store held. Events of one
	// service come in order. Emit must not block, call the store, or keep e; it may keep
	// e.Instance.
	Emit(e *Event)
}
