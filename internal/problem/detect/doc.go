// Package detect finds the open problems of a cluster. The console, the commands, the metrics and the
// notifications only show its list, so they agree.
//
// A [Monitor] runs on every member. It judges three things:
//
//   - Services, from the events of the registry. It looks only at services that have changed or are
//     in trouble.
//   - Recent versions of configurations, from the counts of [configs.Tally] and [configs.Audience].
//   - Everything else, by asking each [problem.Source].
//
// Instances and configurations are the same on all members, but subscribers and listeners are not.
// So once a second each member asks the others for a report of what only they know, and then judges
// by itself. Nothing depends on the leader or goes through the log. What a member has reported stays
// known when that member is lost, and a restarted server reads its own last report from a file.
//
// All times in this package are those of the cluster's clock, in milliseconds.
package detect
