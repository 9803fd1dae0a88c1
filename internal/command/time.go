package command

import "time"

// Instant is the time of a command on two clocks. It is read once, when the command is
// accepted, so that a replay has the same result.
type Instant struct {
	// Wall is the wall clock, in milliseconds since the Unix epoch. People and clients
	// see it.
	Wall int64
	// Lease is the lease clock: the time since the server started, without the periods in
	// which the server did not run (see health.Clock). Timeouts are measured on it, so
	// that clock steps and suspended machines expire nothing.
	Lease time.Duration
}
