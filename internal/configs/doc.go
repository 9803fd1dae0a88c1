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
package configs
