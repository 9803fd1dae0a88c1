// Package replica keeps the registry of a member in step with the log of its cluster, and keeps ephemeral instances
// available without a leader. [Replica] has the invariants. Package naming checks the requests.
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
//   - The client was sent away 5 s ago, and all members have had a leader for 5 s. A Python SDK may register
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
package replica
