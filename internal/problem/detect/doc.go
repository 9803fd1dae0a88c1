// Package detect lists the open problems of a cluster. The console, the commands, the metrics and the
// notifications only show its list, so they agree.
//
// A [Monitor] runs on every member. It gives the events of the domains to package judge, puts the
// results into words, and adds the problems of each [problem.Source].
//
// Instances and configurations are the same on all members, but subscribers and listeners are not. What
// only one member can see is called a fact (facts.go). Once a second, each member asks the others for
// their new facts (reports.go), and then judges by itself. Nothing depends on the leader or goes
// through the log.
//
// A member that has started, or has missed events, copies the state of another member's judge. A file
// keeps that state if all members stop (judgestate.go).
//
// All times in this package are those of the cluster's clock, in milliseconds.
package detect
