// Package judge decides which applications have a problem, and which version of a configuration may be the cause. A
// [Judge] is the state machine that evaluates the alert rules: events and the time go in, and incidents come out. It
// reads no clock, starts no goroutine, and is not safe for concurrent use. Package detect feeds it with events and
// turns its results into text. It is unrelated to the checker of instance lists in test/listtest.
//
// The table in docs/problems.md defines the rules for outages, and rules.go follows it row by row. The judge does not
// guess what people intended. Answer a false alarm with a silence or a filter, not with another rule.
//
// All times and durations are in milliseconds, and times are those of the wall clock on which the members agree. That
// clock can be set back; see [Judge.FollowClock].
//
// # Where to start
//
// Read docs/problems.md first, and then [Judge.Round], which applies the rules once a second. It answers two questions:
//
//   - Is an application down or degraded? [Judge.Apply] tracks instances (registrations.go, instances.go), and
//     [Judge.RecordDemand] tracks callers (demands.go). rules.go evaluates both, and incidents.go opens and ends
//     incidents.
//   - Is a version of a configuration to blame? [Judge.RecordListen] tracks listeners (listens.go). counter.go counts
//     those that failed after they had fetched a version, and causes.go names the suspects.
//
// forget.go bounds the memory, rest.go spares the work on outages that do not change, and savedstate.go saves and loads
// the state. The scenario tests of package detect show the rules at work.
//
// # Terms for outages
//
//   - A registration is an address in one cluster of one service. The registry calls that an instance.
//   - An instance, in this package, is one run of an application at an IP address and port. It may have registrations
//     in several services. A process with two ports has two instances, which [application.Group] joins for counting
//     (processes.go).
//   - A departure is the moment at which an instance stops being available. It is a loss, such as a crash or a timeout,
//     or a stop, which somebody may have intended (departure.go).
//   - An instance is young during its first minute, and has started well once it is older. A process that only
//     reconnects resumes its run, and keeps its age (resume.go).
//   - An instance is awaited while the server waits for its client to reconnect. Whether it runs is then unknown
//     (waits.go).
//   - An instance is kept out if it is in a network in maintenance, and has never been available.
//   - A list is what a caller gets: the instances of some clusters of a service. It is served while one of them is
//     available, and empty otherwise (services.go).
//   - A demand records that callers ask for a list, and how long they have waited for it (demands.go).
//   - A mark is an operator's statement that an application must run. It acts like a permanent caller.
//   - A shortage compares an application that has lost instances with its usual size. The lost instances that it still
//     lacks are missing (shortage.go).
//   - A crash loop is an application whose processes keep dying soon after their start. It shows as replacements that
//     are lost again (shortage.go), or, behind a proxy, as repeated waits (waits.go).
//   - An incident is the one open problem of an application, with an entry for each affected service (incidents.go). A
//     note is a bad state that has not yet lasted long enough to open one.
//   - The cluster is unsettled while clients may be looking for a member, as after a restart. A timeout then does not
//     prove a loss.
//
// # Terms for versions
//
//   - A listener is a client that watches configurations. A [Listen] is its state for one configuration (listens.go).
//   - A use records that an application listens to a configuration (uses.go).
//   - A publication is a series of versions with the same content, such as the steps of a rollout. A version is live
//     while clients get it, and normal unless it is a gray release (versions.go).
//   - A fetcher is a client that switched to a version while it was running. It is followed through its reconnections
//     and restarts. A newcomer is a listener that began with the version, after a start or a reconnection
//     (successors.go).
//   - A tally counts the fetchers of a version, and how many of them have failed. In a tally, a missing client is one
//     that has lost its member and has not come back (tally.go).
//   - An excuse counts the clients that have ended with a version without failing, and says why (excuses.go).
//   - An attempt is a client that read configurations and then ended, which may have been a failed start (uses.go).
//   - An ending sums up the ends of a client's gRPC connections, whatever their cause (endings.go). The steps of a rollout
//     compare them with those of the controls: the application's clients with the old content (stepends.go).
//   - A turnover is a sample of the lifetimes of short-lived clients, such as workers and jobs (turnover.go).
//   - A suspect is a version with strong evidence against it. If the failed clients had no instances, there is no
//     incident, and the version gets an alarm instead (causes.go).
//   - A suspicion keeps a publication from being suggested for a rollback. It is recorded for a suspect, and also when
//     half of an application's fetchers have failed while other processes still run (versions.go).
//
// # Example
//
// An application has run with four instances for an hour, and has a caller:
//
//	time   event                            up  missing    result
//	0:00   a fifth instance starts          5   0          a deployment begins
//	0:05   an old instance deregisters      4   0          a stop is no loss
//	5:00   two instances time out           2   2          a shortage: 2 of 4 are lost
//	6:00   no new instance has come         2   2          an incident opens as Degraded
//	7:00   the other two time out           0   4          EmptyAfterLoss: the caller's list is empty
//	8:00   four new instances start         4   0          the incident is recovering
//	10:00  they have stayed                 4   0          the incident ends
package judge
