// Package consensus replicates an ordered log of commands with Raft. Each command is on disk before its proposer
// gets an answer, and every member of a cluster applies the same commands in the same order. Snapshots keep the log
// short. A backup is a stream of the state with checksums.
//
// The commands and the state that they produce are opaque to this package; the owner of the state implements [FSM].
// Package logfile stores the entries. Only these two packages import hashicorp/raft, which their comments call "the
// library".
//
// A standalone server is the only voter and does not listen for other members. With a [ClusterConfig], the log is
// replicated: servers join as observers and are promoted to voters, report to the leader, and send it their
// commands in batches. The log also holds the table of members, so all members agree on who belongs to the cluster.
//
// A [Log] is safe for concurrent use. docs/decisions/0003-durable-store.md and 0015-cluster.md give the reasons for
// the design.
//
// # Where to start
//
// Begin with [Log] and [FSM] in consensus.go. Then follow one command through a cluster:
//
//  1. [Log.Propose] (propose.go) queues the command.
//  2. The proposer (proposer.go) puts it in a numbered batch, and sends that batch until it is applied. An old batch
//     for which no caller waits is sent without its commands.
//  3. The leader appends the batch to the log (forward.go), and the library replicates it (transport.go).
//  4. Every member applies the batch (fsm.go). The member that proposed it returns the result to the caller.
//
// A standalone server uses groupcommit.go instead of steps 2 and 3. The other files can be read by subject:
//
//   - Start and shutdown: runcluster.go lists the background tasks of a member. node.go runs the library, and
//     inspect.go verifies the files first.
//   - Linearizable reads: sync.go, readindex.go and readrounds.go.
//   - Membership: bootstrap.go, discover.go, report.go, members.go and membership.go. admit.go and identity.go
//     refuse copied data directories. othercluster.go and joinlist.go detect a second cluster.
//   - Additions to the library: notice.go, noticeline.go, failover.go, successor.go, firstelection.go and route.go.
//   - Storage: logstore.go, snapshots.go, space.go, purge.go, damage.go, backup.go and recover.go.
//   - Time: logclock.go and lags.go.
//   - Mixed versions: commands.go, usedcommands.go and release.go.
//   - Diagnostics: symptom.go, watch.go, progress.go and digest.go.
//
// # Terms
//
// Term, commit index, snapshot, pre-vote and read index mean what they mean in Raft. The following words are
// specific to this package:
//
//   - An observer is a non-voting member. It receives the log and serves clients. A joining member starts as one,
//     because a voter that lacks the log would enlarge the majority without helping to commit. The leader promotes it
//     once it keeps up, unless the cluster has five voters (membership.go).
//   - The configuration is the library's list of voters and non-voters. The table of members adds the address, the
//     latest start and the known commands of each [Member], and remembers removed members.
//   - A run is the life of one process of a member, and has a random ID. The epoch counts the member's starts. It
//     is unrelated to the Raft term.
//   - A report is the status message that each member sends to the leader about once a second. It also serves as
//     the request to join. A heartbeat is Raft's message in the other direction.
//   - A relay is a member that forwards messages to the leader for a member that cannot reach the leader.
//   - A batch is one log entry with any number of commands from one sender.
//   - A decision is a command that is valid only in the term of the leader that proposes it; see
//     [Log.ProposeAsLeader].
//   - The log clock is the time that members take from the leader; see [Log.Time]. A [Lag] is a period in which
//     that clock was behind.
//   - A founder is a server with an empty log that takes part in bootstrapping a cluster. The seeder is the founder
//     that loads the initial data, such as a backup; see [Log.IsSeeder]. A cluster is open once other servers may
//     join it; see [Log.OpenCluster].
//   - A ban is the permanent refusal of a data directory, for example a copied one or that of a removed member.
//   - A member is stalled if it cannot store or apply the log. It then behaves as if there were no leader.
//   - A [Symptom] is a diagnosed fault of one member, with advice for operators.
//
// # Bootstrapping after a loss of data
//
// A survivor is a member that has kept its data while most others have lost theirs. Empty servers must neither tie
// themselves to a cluster that may never have a leader again, nor replace a survivor's data with a new cluster.
//
// An empty server with bootstrap-expect therefore joins a cluster only while that cluster has a leader. Suppose
// that two of three members lose their disks. If they joined the third, and its disk were lost too, they would wait
// forever. A member may still name a lost leader for up to 3 s, so an empty server at a member's address waits that
// long before it joins.
//
// The join list may name no survivor. An empty server therefore also takes each member of a cluster that calls it
// for one, and no cluster is bootstrapped until every founder has listened for 3 s.
//
// The empty servers tell each other the address of each survivor. They bootstrap no new cluster until an empty
// server answers at that address. An unreachable address is not enough, because a survivor is also down while the
// operator recovers it. The addresses are kept only in memory, so a restart forgets them.
package consensus
