// Package registry holds the state of the registry: namespaces, services, clusters, instances, subscribers and
// switches. Callers change it with commands. Each change is reported as an event, and readers get immutable views.
//
// The package does no I/O, starts no goroutine, reads no clock and writes no log. Every command carries its time
// ([command.Instant]) and its [command.Cause], and every event repeats both, for the history and for replays. Package
// naming and the front-ends decide what a protocol accepts and how a change becomes durable.
//
// # Where to start
//
//   - store.go and record.go have the data structures. A [Store] has shards, a shard has services, and a service has
//     one record for each instance.
//   - register.go, deregister.go, beat.go and expire.go follow an instance through its life. view.go and select.go
//     answer look-ups.
//   - entries.go, detach.go and takeover.go handle gRPC clients that share an address or reconnect.
//   - override.go, drain.go, mark.go and takeout.go apply the changes of operators.
//   - committed.go, laterwins.go, tombstone.go and follow.go matter only in a cluster. Read
//     docs/internals/replication.md before them.
//
// # Commands
//
// A standalone server has two classes of commands. Durable commands go through the durable log, and their effect
// depends on the log alone. All others are local: they change ephemeral instances and subscribers, and are applied at
// once.
//
// In a cluster, changes of ephemeral instances go through the log too. Each member applies the log to its [Committed]
// state, in which the later request wins. Clients read a separate [Store], the listed state, which package replica
// keeps in step with the committed state.
//
// Stored logs are replayed by later releases, so the effect of a logged command must never change. That is why some
// branches depend on the form in which a command was stored; see [Date] and [EntriesName].
//
// # Terms
//
//   - An instance is an IP address, port and cluster within a service. Its owners ([Owner]) keep it registered: an HTTP
//     client, gRPC connections, or the durable log. Each owner has its own registration of the instance.
//   - An entry of an instance is one item in the list that callers get. An instance has one entry for each different
//     metadata that connections have registered; see [Instance.Entries]. The items of the log and the lines of a
//     snapshot are called log entries and snapshot entries.
//   - An instance is shared if its connections have registered different entries, which suggests several clients.
//   - A copy is a registration that was imported from another registry or site; see [Instance.IsCopy].
//   - A beat is the heartbeat of an HTTP client, and renews its lease. The [Brake] holds, or delays, the removal of
//     many expired instances at once.
//   - A detached connection has ended, but keeps its instances while its client may reconnect. They are awaited
//     ([Wait]) until a new connection takes them over or the connection is closed.
//   - A tombstone is the time of a client's last request for a registration that has ended. It lets [Committed] ignore
//     older requests that arrive late.
//   - A [Farewell] is the scope of a deregistration: which registrations of the client's former connections it also
//     removes.
//   - An [Override] holds the fields of an instance that an operator has set. A [Drain] is the part of an override that
//     hides the instance from look-ups. A [Mark] puts a machine or process in maintenance, which drains all of its
//     instances.
//   - A run ([MemberRun]) is the time from one start of a member to its stop.
//   - Request memory is a string that points into the buffer of a request. Storing it would keep the whole buffer
//     alive, so it must be cloned first.
//
// docs/internals/architecture.md describes the clocks that the comments name: the wall clock, the revision time, the
// lease clock and the log clock.
//
// # Concurrency
//
// A [Store] is safe for concurrent use. It is split into shards by the hash of the service. Each shard has one lock and
// holds everything that belongs to its services, so that each change of a service is one critical section. Instances,
// service settings and views are never modified after they were published; a change creates new ones.
package registry
