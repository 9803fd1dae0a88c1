// Package rollcall is the Go client of Rollcall and of Nacos 1.x to 3.x: service registration,
// discovery and client-side load balancing. Its import path ends in client:
//
//	import rollcall "github.com/rollcall-registry/rollcall/client"
//
// A [Client], made with [New], connects in the background. It keeps instances registered and
// watched services up to date until it is closed, through restarts of servers and broken
// networks. The current state of a watched service is an immutable [Snapshot] in memory, so that
// picking an instance needs no network, disk or lock.
//
//	c, err := rollcall.New(rollcall.WithServers("10.0.0.1:8848", "10.0.0.2:8848"))
//	…
//	defer c.Close()
//
//	// register an instance
//	r, err := c.Register(ctx, rollcall.Service{Name: "orders"}, rollcall.NewInstance("10.0.0.7", 8080))
//
//	// watch a service and pick one of its instances
//	w, err := c.Watch(ctx, rollcall.Service{Name: "stock"})
//	pick := w.Picker(balance.WeightedRandom())
//	in, err := pick.Pick()
//
// # Services and instances
//
// A service has a name, within a group, within a namespace. Its instances each have an address
// and a port. An ephemeral instance is registered for as long as its client is alive; a
// persistent one until it is deregistered. Instances can be divided into clusters.
//
// Requests go to instances that are healthy, enabled and have a weight above 0, in proportion to
// the weight. A service can have a protect threshold: if the share of healthy instances falls
// below it, the server reports all instances as healthy, to spare the remaining ones the whole
// load.
//
// # Protocols
//
// The client uses gRPC, which Rollcall and Nacos 2.x and 3.x speak. If it cannot reach the gRPC
// port it uses HTTP, tries gRPC again now and then, and moves over without a gap. Nacos 1.x and
// earlier speak HTTP only.
//
// Over HTTP, the client keeps instances alive with heartbeats, every 5 s or as often as the
// server says. It learns of changes by polling and, where packets get through, by UDP pushes.
//
// # Errors
//
// Invalid arguments and options are reported at once, all in one error, which is
// [ErrInvalidArgument]. Other operations return an [*OpError]; test it with [errors.Is] against
// the errors of this package. If an operation ends because its context does, its error also
// matches the reason why it had not succeeded until then. A service without instances is an
// empty snapshot, not an error; only picking from it fails.
//
// # Concurrency
//
// All types are safe for concurrent use unless they say otherwise. Functions passed to the
// client are called on the caller's goroutine or on a separate one, so that a slow function
// delays nothing else. If a function panics, the client logs and counts the panic and goes
// on.
//
// # Differences from Nacos clients
//
//   - If Register fails, the instance is not registered. Nacos clients keep trying after an error;
//     [WithAsync] asks for that.
//   - Requests that a server has refused for good are not repeated, and a refused update is undone. A refused
//     set of instances is registered one by one, so that one invalid instance does not block the others.
//   - Register and Watch wait until their context ends. Lookup waits at most 5 s if its context has no
//     deadline.
//   - An [Update] is relative to the previous one of the same reader, so slow readers need not compare lists.
//   - A nil option or argument of an option is an error, because WithTLS(nil) would send passwords in clear
//     text. Options that describe servers are valid with every protocol, so a flag can select the protocol.
//   - A balancer has no state and can be shared, because each new picker takes over the state of the previous
//     one. Always call Done: some pickers count running requests.
//   - Only errors slow down polling. The Java client also slows down for an empty service, and so loses its
//     push subscription.
//   - A dump request over UDP gets an empty object. The Java client sends its cache to anybody who asks.
package rollcall
