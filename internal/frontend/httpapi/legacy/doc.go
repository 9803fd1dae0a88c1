// Package legacy serves the HTTP API of Nacos 0.9 below /v1/ns/api with the answers of
// release 0.9.0. Handlers decode a request, call package naming and encode the result.
// In this API a service is a "dom", a healthy instance is "valid", there are no groups,
// and an instance is identified by its address and port.
//
// Clients of 1.0.0 and later get the answers of 1.4.8 to the calls that 1.4.8 still has;
// see [Shared]. Answers that intentionally differ from 0.9.0 are listed in
// docs/internals/differences.md.
//
// An [API] is safe for concurrent use and starts no goroutine.
package legacy
