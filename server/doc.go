// Package server runs a Rollcall registry. A [Server] has its own data directory,
// listeners and metrics; several can run in one process and share nothing.
//
// The package has no rules of its own. It creates and connects the components in the function
// assemble. [Server.Run] starts them in order, stops them in reverse order, and returns when all
// have ended.
//
// # Files to read first
//
//  1. server.go and config.go have the API: [New], [Server] and [Config].
//  2. assemble.go names the layers of a server, in the order in which they are built.
//  3. layers.go creates the components of those layers.
//  4. domains.go connects the domains to the log, and frontends.go connects the protocols to the domains.
//  5. run.go starts and stops the tasks that are listed below.
//
// Most other files are tests of whole servers, which need the private parts of this package. Two groups of them
// belong together:
//
//   - sim_*.go is the simulation of clusters. Begin with sim_test.go and docs/internals/simulation.md.
//   - promises_*.go checks the promises of the manual in many circumstances. Begin with promises_test.go.
//
// # Tasks
//
// Each task has a limit, so that no client can make the server run out of memory:
//
//   - probes and metrics on the status port (Server.openStatusPort): the limits of HTTP connections
//   - notifications of a wait and of a restore (notify.Notifier.Announce, AnnounceStart): one goroutine for each target, during
//     the start
//   - durable log (consensus.Log.Run): 1,024 commands in progress
//   - server clock, expiry, memory, disk space, certificate (health.Clock.Run, budget.Budget.Run, health.Expirer.Run,
//     datadir.Dir.WatchSpace, certs.Set.Run): one goroutine each
//   - log lines and counts of the audit trail (audit.Trail.Run): one goroutine; 50,000 counted records in each part
//   - history with its trails, and history of pushes (history.Log.Run): a backlog limit in bytes. On overflow, the oldest
//     entries are dropped and the gap is recorded
//   - snapshots of ephemeral instances, and the time of lists (recovery.Snapshotter.Run, ListBound.Run): one goroutine each
//   - active settings (activesettings.Keeper.Run): one goroutine; the leader asks the members every 2 s
//   - scheduled backups (backups.Scheduler.Run): one backup at a time, with a buffer of 8 MiB
//   - removal of expired tokens and unused Dubbo revisions (auth.Accounts.RemoveExpiredTokens,
//     configs.Store.RemoveUnusedRevisions): one goroutine each
//   - sharing the session expiry times of company accounts (auth.Guard.ShareSessions): one goroutine
//   - probes of persistent instances (health.Checker.Run): health.probe-concurrency
//   - UDP pushes (udppush.Sender.Run): one unsent packet for each subscriber
//   - supervision of gRPC clients, repeated pushes, results of pushes, fuzzy watches (grpcapi.API.Run): a few goroutines
//   - gRPC connections (h2.Server.Run): grpc.max-connections; 4,096 calls that wait for the disk; for each core, one writer of
//     short messages and one of instance lists
//   - pushes (push.Pusher.Run): 4 goroutines; one queue entry for each watched service
//   - HTTP connections (portmux.Mux.Serve, httpd.Server.ServeConn): http.max-connections, tls.max-handshakes
//   - notices to listeners of configurations, pruning of old versions (configs.Store.Run): one pending notice for each listened
//     key
//   - requests to the primary site; streams from fallback sites (sites.Site.Run, fallback.Copier.Run): one copy within the
//     limits of configurations; 10,000 services
//   - problems (detect.Monitor.Run): four goroutines; 32,768 queued events (an overflow triggers a registry scan); 200,000
//     instances that have left, and 100,000 listens
//   - notifications (notify.Notifier.Run): one goroutine and one request at a time for each target
//   - DNS queries (dnsapi.Server.Run): 256 queries at a time
//
// A member of a cluster has these as well:
//
//   - connections to members, elections, replication, reports to the leader (consensus.Log.Run): a few goroutines for each
//     member
//   - changes that are not committed yet (replica.Replica.Run): 500,000 changes
//   - pushes after a jump of the time of lists (pushBackdatedLists): one goroutine
//   - release of history files that a member does not need for a recovery (history.Log.ReleaseRecords): one goroutine
//   - dividing probes, following the leader's clock, sending gRPC clients elsewhere while there is no leader (cluster.Node.Run,
//     cluster.TimeSync.Run): one goroutine each
package server
