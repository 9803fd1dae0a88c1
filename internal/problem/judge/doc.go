// Package judge decides which applications have a problem, and which version of a configuration may be
// the cause. It is pure: events and the time go in, and incidents come out. Package detect feeds it
// from the domains and words its results.
//
// The table in docs/problems.md is the whole rule, and rules.go follows it row by row. The judge does not guess what
// people meant. Answer a false alarm with a silence or a filter, not with another rule.
//
// All times are those of the cluster's clock, in milliseconds.
//
// # Terms
//
//   - An instance is one run of an application at an address and port. It may have a registration in several
//     services. A process with two ports has two; [application.Group] joins them for counting (processes.go).
//   - A departure is the moment at which an instance stops being available. It is a loss or a stop (departure.go).
//   - An instance is young during its first minute. A process that only reconnects continues its run (resume.go).
//   - An instance is awaited while the server waits for its client to reconnect. It is then unknown (waits.go).
//   - A list is what a caller gets: the instances of some clusters of a service (services.go). A demand records
//     that callers ask for a list, and how long they have waited (demands.go).
//   - A shortage compares an application that has lost instances with its usual size (shortage.go).
//   - An incident is the one open problem of an application, with an entry for each service
//     (incidents.go).
//   - A use records that an application listens to a configuration (uses.go).
//   - A tally counts what became of the clients that fetched a version of a configuration (tally.go).
//   - A fetcher is one of these clients, followed through its reconnections and restarts (successors.go).
//   - A turnover records how long short-lived clients, such as workers and jobs, usually live (turnover.go).
//   - A suspect is a version with strong evidence against it. If the failed clients had no instances, there is no
//     incident, and the version gets an alarm instead (causes.go).
//   - The cluster is unsettled while clients may be looking for a member, as after a restart. A timeout
//     then does not prove a loss.
//
// # Example
//
// An application has run with four instances for an hour, and has a caller. [Judge.Round] applies the
// rules once a second:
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
