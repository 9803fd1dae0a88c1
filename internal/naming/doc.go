// Package naming is the API of the registry that all front-ends call. It checks requests,
// decides whether a change goes through the durable log or is applied at once, and
// answers look-ups. Each naming rule is implemented once, here or in package registry.
// Front-ends only decode requests, call this package and encode the result.
//
// A [Core] is safe for concurrent use. Calls that make durable changes return when the
// change is on disk and applied. All other calls hold a lock for microseconds.
//
// # Committed and listed state
//
// A member lists provisional changes, which its snapshots must not contain. So it has two states that share
// their instances. Only the log changes registry.Committed, the source of snapshots, backups and digests.
// Clients read the store, which overlays the provisional changes. One state with corrections would implement
// each command twice, and copies on demand would copy services for each closed connection.
//
// The time of an HTTP registration has 32 bits and wraps after 795 days. The log compares ages relative to
// its latest entry, so released entries need no migration.
//
// A member that cannot catch up answers 503 instead of refusing a change, because "not found" may rest on
// outdated data. That includes invalid parameters, for which the Nacos APIs use the same status.
//
// # Registrations of clients that have moved
//
// A member without a leader accepts registrations provisionally and sends their clients elsewhere. Proposing
// such an orphan later could revive a deregistered instance, and dropping it could hide a running one. So the
// member lists the orphan without proposing it, until one of these happens:
//
//   - Another connection registers or deregisters the instance after the client's last sign of life. Only a
//     newer connection counts as the successor, because an older one may belong to a dead process.
//   - The member ends the connection after recovery.reconnect-time. After a partition, it first waits until
//     all members have had a leader for 5 s, and at most 20 s, because newer registrations may still be
//     provisional elsewhere.
//   - The client was sent away 5 s ago, and all members have had a leader for 2 s. A Python SDK may register
//     only after 30 s, and is unlisted until then.
//
// Every deregistration is proposed, because it may be the only news that the client's previous member gets.
// The provisional registration of a closed connection becomes a deregistration with the time of the
// registration, because the client may have left long before.
//
// A later registration never causes a deregistration: an earlier proposal may still arrive, and its removal
// would hit a running instance. The member proposes a command without effect instead, and then lists what the
// log has. The history calls an undone change "overruled".
//
// A member that catches up by a snapshot may list an ended instance until the reconnect time is over. The
// leader counts a member's silence only while a majority works, because clients have nowhere to go otherwise.
package naming
