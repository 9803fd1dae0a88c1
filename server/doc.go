// Package server runs a Rollcall registry. A [Server] has its own data directory,
// listeners and metrics; several can run in one process and share nothing.
//
// The package has no rules of its own. It creates and connects the components in the function
// assemble. [Server.Run] starts them in order, stops them in reverse order, and returns when all
// have ended.
package server
