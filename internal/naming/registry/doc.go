// Package registry holds the state of the registry: namespaces, services, clusters,
// instances, subscribers and switches. Callers change it with commands. Each change is
// reported as an event, and readers get immutable views.
//
// The package does no I/O, starts no goroutine, reads no clock and writes no log. Every
// command carries its time ([command.Instant]) and its [command.Cause], and every event repeats both, for
// the history and for replays. Package naming and the front-ends decide what a protocol
// accepts and how a change becomes durable.
//
// There are two classes of commands. Durable commands, those that [EncodeCommand]
// accepts, go through the durable log; applying them depends on the log alone. All others
// are local: they change ephemeral instances and subscribers, and are applied at once.
//
// In a cluster, ephemeral changes go through the log too. [Committed] applies them, and lets the later request win. A
// tombstone is its record of a recent deregistration. A detached connection has ended, but keeps its instances for a while.
//
// A [Store] is safe for concurrent use. It is split into shards by the hash of the
// service. Each shard has one lock and holds everything that belongs to its services, so
// that each change of a service is one critical section. Instances, service settings and
// views are never modified after they were published; a change creates new ones.
package registry
