package remote

import (
	"context"
	"time"
)

// pollTime is how long a server may take to show a change that it has accepted. Nacos 2.x
// and 3.x answer look-ups from a list that is up to a second old.
const pollTime = 2 * time.Second

// Poll calls done repeatedly until it returns true or an error, for at most pollTime. It
// returns the last result.
func Poll(ctx context.Context, done func() (bool, error)) (bool, error) {
	deadline := time.NewTimer(pollTime)
	defer deadline.Stop()
	pause := time.NewTicker(pollTime / 20)
	defer pause.Stop()
	for {
		if ok, err := done(); ok || err != nil {
			return ok, err
		}
		select {
		case <-pause.C:
		case <-deadline.C:
			return false, nil
		case <-ctx.Done():
			return false, context.Cause(ctx)
		}
	}
}
