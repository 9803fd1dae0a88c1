package push

import (
	"errors"
	"fmt"
	"time"
)

// Config limits how long changes are merged.
type Config struct {
	MinWindow time.Duration `config:"push.min-window" scope:"member" help:"Minimum pause between two pushes of a service. Changes during the pause are sent together. An isolated change does not wait for it."`
	MaxWindow time.Duration `config:"push.max-window" scope:"member" help:"Maximum time that a busy server delays a push to combine changes. A server that is not busy waits for at most 40 % of this time."`
}

// DefaultConfig returns a window of 10 to 500 milliseconds. Nacos 2.x delays every push
// by 500 ms, and 1.x by 1000 ms.
func DefaultConfig() Config {
	return Config{MinWindow: 10 * time.Millisecond, MaxWindow: 500 * time.Millisecond}
}

// Validate reports all errors at once.
func (c Config) Validate() error {
	var faults []error
	if c.MinWindow < time.Millisecond {
		faults = append(faults, fmt.Errorf("push.min-window: %v is too short; write 1ms or more", c.MinWindow))
	}
	if c.MaxWindow < c.MinWindow || c.MaxWindow > time.Minute {
		faults = append(faults, fmt.Errorf("push.max-window: %v is not between push.min-window and 1m", c.MaxWindow))
	}
	return errors.Join(faults...)
}

// costFactor is the ratio of the merge window to the time of the push before it. It
// limits a service to about a tenth of the capacity for pushes.
const costFactor = 10

// nextWindow returns the merge window after a push that merged a number of commands and took cost. last
// is the window before it; 0 if the service was quiet.
func (c Config) nextWindow(last time.Duration, commands int, cost time.Duration) time.Duration {
	next := last / 2
	if commands > 1 {
		next = min(2*last, c.MaxWindow*2/5) // only the cost of pushes justifies a longer delay
	}
	return min(max(c.MinWindow, next, costFactor*cost), c.MaxWindow)
}
