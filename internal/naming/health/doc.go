// Package health finds out which instances are alive. It has three independent parts:
//
//   - [Clock] is the time of the server. Its lease clock measures heartbeat timeouts. That clock stops while
//     the server itself does not run, so that no instance expires because of a pause.
//   - [Expirer] removes the instances of HTTP clients that stop sending heartbeats.
//     The rules are those of package registry.
//   - [Checker] connects to persistent instances as their clusters ask, and
//     reports when their health changes. How one check is done is the work of
//     package probe.
//
// They write nothing to disk.
package health
