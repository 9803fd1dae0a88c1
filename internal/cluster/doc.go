// Package cluster makes several servers work as one registry.
//
// [Membership] lists the servers and sends calls to them. [Link] connects the registry to the
// log, and [TimeSync] gives all members one wall time. [Node] does the work of one member: it
// joins, divides the probes, and hands its clients over when it stops or has no leader. It also asks the
// others for their status, and tells operators what is wrong with whom.
//
// [LeaderTasks] runs on the leader. It decides which HTTP clients have expired, after asking the
// other members for the heartbeats that they received, and what happens to the instances of
// clients whose member no longer reports.
package cluster
