// Package consensus keeps an ordered log of commands: each is on disk before its
// proposer gets an answer, and every member of a cluster applies the same commands
// in the same order. Snapshots keep the log short, and a backup is a checked stream.
//
// The commands and the state that they make are opaque to this package; the owner of
// the state implements [FSM]. Package logfile stores the entries. Only these two packages
// import hashicorp/raft, which their comments call "the library".
//
// A standalone server is the only voter and does not listen for other members. With a
// [ClusterConfig] a log has members: servers join as observers and become voters,
// report to the leader, and send it their commands in batches. The log also holds the
// table of members, so all members agree on who belongs to the cluster.
//
// A [Log] is safe for concurrent use. See docs/decisions/0003-durable-store.md and 0015-cluster.md.
//
// # Empty servers beside a survivor
//
// A survivor is a member that has kept its data while most others have lost theirs.
// An empty server with bootstrap-expect joins a cluster only while that cluster has a leader. Otherwise two
// empty members would bind themselves to the third, and wait for ever if its disk is lost too. A member names
// a lost leader for up to 3 s, so a replacement at a member's address waits that long.
//
// The empty servers share the address of each survivor. They start no new cluster until an empty server has
// that address, because a survivor is also down during its recovery. A restart forgets these addresses.
package consensus
