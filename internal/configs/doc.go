// Package configs is the API of configuration management. All front-ends call a [Store], so each
// rule exists once.
//
//   - [Store.Write] checks changes and stores them through the log.
//   - [Store.Submit] adds the rules for people and pipelines: dry runs, folders and pruning.
//   - [Store.Read], [Store.Get] and [Store.Search] answer from memory.
//   - A [Listener] stands for a gRPC connection, and [Store.Poll] serves a long poll.
//   - [State.Subscribe] reports every new version.
//
// The log applies commands to a [State], whose data is in package catalog.
// Front-ends have the wire formats, and say which permissions a caller has.
//
// # Namespaces
//
// Every method accepts "" and "public" for the default namespace. Listeners get their keys back
// as they spelled them.
//
// # Clusters
//
// A read first syncs: it waits until this member has applied all acknowledged writes. So does a
// listen that is about to report a difference. If sync fails, the member is behind until sync
// works again. While another member may be current, it then refuses reads and polls, so that clients
// go there. Otherwise it answers reads at once with what it has, but never with "not found", because
// clients would delete their local copies. It reports no differences to listeners, and compares all of
// them again when it has caught up.
//
// # Rules that protect data
//
// These rules are in the catalog, so that they cover every way to write. A released log command keeps its
// effect, so new rules need a new name such as config/write-4. Only the check for a mistyped namespace is in
// the command line, because the APIs must accept any namespace.
//
//   - A change of a key's owner creates a version, which makes a concurrent prune fail. A key without an
//     owner is adopted only on request, because pipelines rely on a prune keeping it.
//   - A rollout selects clients by a hash cutoff. Whole percents are too coarse for small fleets. An address
//     list would grow with the fleet, and would also select HTTP clients.
//   - A full history first drops the versions of clients without a login, and then those of the keys that have the most.
//     The version that a rollback needs goes last, and its loss is recorded.
//
// # Unused Dubbo revisions
//
// Dubbo publishes a configuration for each revision of an application, once, and never deletes it. Its age
// therefore says nothing about its use. The leader reads the instances' metadata every minute, and logs the
// revisions in use every hour. All others age by that hour. The leader deletes old revisions after it has
// checked their contents and listeners. The age limit is at least 30 days, because a provider that returns
// from a pause does not publish again. Counting observed hours makes wrong clocks, downtime and old backups
// harmless.
//
// Any publish resets the count, because a provider publishes before it registers. If no instance has named a
// revision of an application, the application may use another registry, so its revisions do not age. A
// follower site receives a revision only once, and keeps it while the primary has it.
//
// # Refused listeners
//
// Most SDKs hide a refusal from their application. So a refused listener stays in the table, gets no notices
// and is never current, which makes --wait fail. Anybody can create such listeners, so those that were never
// allowed have separate limits and are no evidence against a version. Only refused gRPC calls, heartbeats and
// long polls count towards the problem "login", because people make the other requests.
package configs
