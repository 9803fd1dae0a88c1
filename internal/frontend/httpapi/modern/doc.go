// Package modern has what the HTTP APIs of Nacos 2.x and 3.x share.
//
// Their conventions apply to naming, configurations and accounts: the envelope
// {"code":…,"message":…,"data":…} and the answer to each error ([Answers]), the check of
// names before each call ([Check]), and the binding of parameters ([Form]).
//
// [API] serves the calls that both versions have. A handler reads the parameters, calls
// package naming and writes the answer. Packages v2 and v3 define the routes and add what
// only one of them has.
//
// A [Form] belongs to one request. Everything else is safe for concurrent use, and the
// package starts no goroutine.
package modern
