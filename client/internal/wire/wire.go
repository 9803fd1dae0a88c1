// Package wire defines the interface between the engine of the SDK and its protocols.
//
// # Responsibilities
//
// The engine (package rollcall, two folders up) owns the desired state: which instances to
// publish and which services to watch. It calls a [Transport] until the server agrees, and again
// after each lost session. It decides whether a received list is newer than the current one. It
// does not know the messages of any protocol.
//
// A Transport owns the network side of one protocol: finding a server and staying connected to it,
// messages, credentials, heartbeats and polls. It only keeps the state that the server has because
// of it. If an operation fails, it returns the error and the engine tries again. Within a call it
// may repeat a request only if the request reached no server, or was refused because the server
// was not ready or did not accept the credentials, and only until ctx ends.
//
// # Packages
//
//	grpcmode   gRPC protocol of 2.x and 3.x
//	httpmode   HTTP of 0.9, 1.x and 3.x, with heartbeats, polls and UDP pushes
//	servers    list of servers, their order and back-off
//	auth       tokens and signatures for both protocols
//	schedule   timers and a bounded number of workers
//	disk       disk cache and failover switch
//
// All types here are plain data. A Transport is safe for concurrent use.
package wire

import (
	"context"
	"maps"
)

// Service names a service. All fields are set.
type Service struct{ Namespace, Group, Name string }

// Instance is an instance to publish. Its fields are valid; see the type of the same name in
// package rollcall.
type Instance struct {
	ID        string
	IP        string
	Port      uint16
	Weight    float64
	Healthy   bool
	Enabled   bool
	Ephemeral bool
	Cluster   string
	Metadata  map[string]string // must not be changed
}

// Key identifies an instance within a service.
type Key struct {
	IP      string
	Port    uint16
	Cluster string
}

// Key returns the key of an instance.
func (i *Instance) Key() Key { return Key{i.IP, i.Port, i.Cluster} }

// MainEntries returns the last of each run of instances with one key, for servers that keep one registration of an address.
func MainEntries(instances []Instance) []Instance {
	main := make([]Instance, 0, len(instances))
	for n := range instances {
		if n+1 == len(instances) || instances[n].Key() != instances[n+1].Key() {
			main = append(main, instances[n])
		}
	}
	return main
}

// Alike reports whether two instances with the same key and kind are equal, so that the server
// need not be told about a change.
func (i *Instance) Alike(o *Instance) bool {
	return i.ID == o.ID && i.Weight == o.Weight && i.Healthy == o.Healthy && i.Enabled == o.Enabled && maps.Equal(i.Metadata, o.Metadata)
}

// Protocol is the protocol of a session.
type Protocol uint8

// The protocols.
const (
	NoProtocol Protocol = iota
	GRPC
	HTTP
	InMemory // used by package clienttest
)

// Session is the connection to one server. When it ends, everything that was published and
// subscribed through it has to be done again.
type Session struct {
	// ID is unique within the process.
	ID string
	// Server is the host:port for logs and errors.
	Server   string
	Protocol Protocol
	// Persistent reports that the server accepts persistent instances over this protocol.
	Persistent bool
	// Fuzzy reports that the server can push changes for patterns of service names.
	Fuzzy bool
	// Polls reports that the transport polls subscribed services, so that the engine need not.
	Polls bool
}

// List is the state of a service as a server sent it.
type List struct {
	Service Service
	// Session is the ID of the session that received it. Times of different sessions cannot be
	// compared.
	Session string
	// Server is the host:port of the server that sent it, for logs.
	Server string
	// Asked is true for the answer to a request, and false for a push.
	Asked bool
	// Raw is the JSON object that Nacos calls ServiceInfo, with hosts and lastRefTime. It
	// belongs to the receiver and must not be changed.
	Raw []byte
}

// Events receives the events of a transport. Its methods return quickly, even if functions
// of the user are slow. They may be called from any goroutine until Run has returned.
type Events interface {
	// Connected reports a new session, which replaces the previous one of the transport. From
	// now on operations may be called. With the ID of the current session, it reports that
	// another server serves it, or that it is available again.
	Connected(Session)
	// Disconnected reports why there is no session. It may be called repeatedly, for each
	// failed attempt.
	Disconnected(cause error)
	// Pushed delivers a push, or the answer to a poll of the transport, in the order of
	// arrival.
	Pushed(List)
	// ServicesChanged reports a change of the services that match a pattern; see
	// [FuzzyTransport].
	ServicesChanged(ServicesChange)
	// Dropped counts an invalid or unwanted message. The reason is one of a few constant words.
	Dropped(reason string)
}

// Transport implements one protocol.
//
// Without a session, operations fail at once with an error of kind NotConnected. They end with
// ctx. Their errors are [*Error] or those of ctx.
type Transport interface {
	// Run connects to a server and stays connected until ctx ends. It returns when everything
	// that it started has ended, and is called at most once.
	Run(ctx context.Context, events Events) error

	Publisher
	Subscriber
	Querier
	PersistentRegistrar

	// Services returns one page of the services of a group, or of all groups if group
	// is empty. Pages count from 1. A protocol that cannot list all groups returns an
	// error of kind Unsupported for that.
	Services(ctx context.Context, namespace, group string, page, size int) (ServicePage, error)
}

// Publisher is the part of a [Transport] for ephemeral instances.
type Publisher interface {
	// Publish makes the server hold exactly these ephemeral instances of the service for this
	// client; an empty list removes all. After an error it may have taken effect in part, and
	// the caller repeats it. Calls for one service are never concurrent. The entries of an address follow each
	// other; see [MainEntries].
	Publish(ctx context.Context, s Service, instances []Instance) error
}

// Subscriber is the part of a [Transport] for pushes. Calls for one service are never concurrent.
type Subscriber interface {
	// Subscribe returns the state of a service and subscribes to pushes until the session ends
	// or Unsubscribe is called.
	Subscribe(ctx context.Context, s Service) (List, error)
	// Unsubscribe ends the subscription.
	Unsubscribe(ctx context.Context, s Service) error
}

// Querier is the part of a [Transport] for single look-ups.
type Querier interface {
	// Query returns the state of a service, without subscribing.
	Query(ctx context.Context, s Service) (List, error)
}

// PersistentRegistrar is the part of a [Transport] for instances that do not depend on this client.
// After an error, the change may still have been made.
type PersistentRegistrar interface {
	// RegisterPersistent adds or replaces an instance.
	RegisterPersistent(ctx context.Context, s Service, i Instance) error
	// DeregisterPersistent removes an instance.
	DeregisterPersistent(ctx context.Context, s Service, i Instance) error
}

// ServicePage is one page of a list of services.
type ServicePage struct {
	// Services are the services of the page that belong to the requested group.
	Services []Service
	// Entries is the number of entries that the server sent in this page. It can be larger
	// than len(Services), because some servers match groups by a part of their name.
	Entries int
	// Total is the number of entries on all pages.
	Total int
}

// Operator is a transport that can change instances on behalf of an operator.
type Operator interface {
	// OverrideInstance sets weight, enabled and metadata of an instance, whatever its own client
	// registers. An instance that does not exist is no error.
	OverrideInstance(ctx context.Context, s Service, i Instance) error
	// RestoreOverride sets the weight that the next registration of a deregistered instance
	// gets, on servers that keep overrides of such instances. It never registers the instance.
	RestoreOverride(ctx context.Context, s Service, i Instance) error
}

// Pattern selects services by name. In Group and Name, * matches any text.
type Pattern struct{ Namespace, Group, Name string }

// ServicesChange is a change of the services that match a pattern.
type ServicesChange struct {
	Pattern Pattern
	Session string
	Added   []Service
	Removed []Service
	// Complete reports that the watch has delivered all services that matched when it
	// began.
	Complete bool
}

// FuzzyTransport is a transport that can watch patterns. [Session.Fuzzy] reports whether
// the current server supports it.
type FuzzyTransport interface {
	Transport
	// WatchServices subscribes to changes until the session ends or UnwatchServices is called.
	// known are the services that the caller already has.
	WatchServices(ctx context.Context, p Pattern, known []Service) error
	UnwatchServices(ctx context.Context, p Pattern) error
}
