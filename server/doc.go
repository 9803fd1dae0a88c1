// Package server runs a Rollcall registry. A [Server] has its own data directory,
// listeners and metrics; several can run in one process and share nothing.
//
// [Server.Run] starts all components in order, stops them in reverse order, and returns when
// all have ended.
package server
