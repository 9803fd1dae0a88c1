// Package replica keeps the registry of a member in step with the log of its cluster, and keeps ephemeral instances
// available without a leader. [Replica] has the invariants. Package naming checks the requests.
//
// docs/internals/replication.md lists all mechanisms. The files in testdata/scenarios show them step by step.
//
// # Committed and listed state
//
// A member lists provisional changes, which are changes that it has acknowledged without a commit. Its snapshots must
// not contain them. So it has two states that share their instances. Only the log changes registry.Committed, the source
// of snapshots, backups and digests. Clients read the store, which overlays the provisional changes. One state with
// corrections would implement each command twice, and copies on demand would copy services for each closed connection.
//
// # The later request wins
//
// The member notes when it hears a request, on its monotonic clock. It converts that time to the log clock with each
// proposal, and registry.Committed ignores what is older than the state. A proposal can therefore be repeated or delayed
// without harm. The clocks of members trail by the delay of their links, so a request that loses while its client waits
// is dated anew and proposed again.
//
// # Repairs
//
// The member records what each of its gRPC clients has registered, and compares that with the committed state. If they
// differ, it probes the client, and proposes the registrations again once the client has answered. It keeps listing them
// meanwhile. A client that does not answer may have gone to another member, so the log then decides.
package replica
