// Package integration answers calls that clients and tools of Nacos make although they are
// not about naming: service discovery for Prometheus, the list of servers,
// the health of the process, and the root page. The answers keep these callers working and
// do not make them retry; docs/internals/differences.md lists those that differ from Nacos.
//
// An [API] is safe for concurrent use and starts no goroutine.
package integration
