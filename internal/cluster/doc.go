// Package cluster implements the tasks of the leader for the clients of all members.
// The leader decides which HTTP clients have expired, after asking the other members
// for the heartbeats that they received. It also decides what happens to the instances
// of clients that were connected to a member that no longer reports.
// [TimeSync] gives all members one wall time.
//
// The package reaches the log and the other members through [Peers].
package cluster
