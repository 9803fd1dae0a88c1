// Package v1 serves the HTTP API of Nacos 1.x with the answers of release 1.4.8: the
// naming calls below /v1/ns, and the calls for the console, for users and for cluster
// members. Handlers decode a request, call package naming and encode the result. The
// package also encodes the UDP packets that are pushed to 1.x clients.
//
// With nacos-generation 2, the calls that change or list instances have the outcomes of Nacos 2.5.1
// instead. Answers have the fields of both releases.
//
// Naming rules are in packages naming and registry. Answers that intentionally differ
// from 1.4.8 are listed in docs/internals/differences.md.
//
// An [API] is safe for concurrent use and starts no goroutine.
package v1
