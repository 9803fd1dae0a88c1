// Package commandtest has a log for the tests of domains and front-ends.
package commandtest

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// Log applies each command at once and stores nothing. Its value is the
// Apply method of a state machine.
type Log func(data []byte, index uint64, at int64) command.Result

// Propose applies a command and returns its result.
func (apply Log) Propose(_ context.Context, data []byte) (any, error) {
	result := apply(data, 0, 0)
	return result.Value, result.Err
}
