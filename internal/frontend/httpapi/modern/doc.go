// Package modern serves the calls that the HTTP APIs of Nacos 2.x and 3.x share.
// Packages v2 and v3 define the routes and add what only one of them has.
//
// A handler reads the parameters, calls package naming and writes the answer. An
// [API] is safe for concurrent use and starts no goroutine.
package modern
