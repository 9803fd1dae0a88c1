// Package cluster makes several servers work as one registry.
//
// [Membership] lists the servers and sends calls to them. [Link] connects the registry to the
// log, and [TimeSync] gives all members one wall time. [Node] does the work of one member: it
// joins, divides the probes, and hands its clients over when it stops or has no leader. It also asks the
// others for their status, and tells operators what is wrong with whom.
//
// [LeaderTasks] runs on the leader. It decides which HTTP clients have expired, after asking the
// other members for the heartbeats that they received, and what happens to the instances of
// clients whose member no longer reports. A run is one process of a member, from its start to its stop. A lease is the
// time for which a heartbeat keeps an HTTP instance.
//
// # Wrong clocks
//
// The wall time follows the majority of the machines at once, in both directions. The time of lists cannot follow it
// back, because SDKs ignore an older list. Lists and revisions therefore use the revision time, which never falls.
// Instant.Ahead is its lead over the wall time. The members reduce the lead by 1 % of the elapsed time, so 8
// hours take 33 days. Meanwhile, registrations are stored as JSON instead of in binary form. A new leader
// raises the lead past the highest revision, and any leader past the lists of all members.
//
// Stored times are never rewritten, and IDs give the order. A rollback places a misdated version by its
// neighbours, or refuses (catalog.Moment). Future times in memory are corrected when the clock goes back.
// Deletion by age waits an hour after a jump ahead (steady.Clock), but a server believes the clock that it
// starts with.
//
// # Members that do not answer
//
// absenceOf decides what a failed call to a member means:
//
//   - Unreachable: the member has reported to the leader within 5 s. Leases of HTTP clients are extended.
//   - Stopped: the connection is refused, the name is gone, or another server has the address. Leases count from the stop.
//   - Hung: neither of these. Leases are extended, most for Java 1.x.
//   - Deserted: the member has hung for a minute. Leases stay extended, because clients choose a member for each heartbeat.
//
// members.Reply.Stopped is set for a stopped or deserted member. For leases, a drained member counts as stopped as soon as it
// no longer reports.
package cluster
