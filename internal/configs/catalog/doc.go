// Package catalog is the replicated state of configuration management: configurations with
// their current, gray and old versions.
//
// The state changes only through [Catalog.Apply], which executes encoded commands. Times and
// limits travel in the commands, so the same commands give the same state on every member. The
// package does no I/O of its own, reads no clock and starts no goroutine. Package configs checks
// input, proposes commands and serves listeners.
//
// A [Catalog] has one writer and any number of concurrent readers. A [Config] and a [Version]
// never change, so readers may keep them. Callers must not modify them.
package catalog
