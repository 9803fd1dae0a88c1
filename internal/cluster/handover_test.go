package cluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// TestLeavingEndsWhenAllStop checks how long a stopping member waits for clients that do not leave.
func TestLeavingEndsWhenAllStop(t *testing.T) {
	for name, test := range map[string]struct {
		found others
		want  time.Duration
	}{
		"another member is current":    {others{current: []string{"b:8848"}, staying: 1}, leaveTime},
		"the others elect a leader":    {others{staying: 2}, leaveTime},
		"the others are stopping, too": {others{}, stayingCheck},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), leaveTime)
			defer cancel()
			begun := time.Now()
			whileOthersStay(ctx, func(context.Context) others { return test.found }, func(ctx context.Context) { <-ctx.Done() })
			if took := time.Since(begun); took != test.want {
				t.Errorf("%s: the member waited %v, want %v", name, took, test.want)
			}
		})
	}
}
