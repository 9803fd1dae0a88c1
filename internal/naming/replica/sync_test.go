package replica

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/rollcall-registry/rollcall/internal/command"
)

func TestAttemptReplacesOnlyTheRefusalsOfAMemberThatIsBehind(t *testing.T) {
	for _, tt := range []struct {
		name                       string
		hasLeader, isSlow, refused bool
		wantUnavailable            bool
	}{
		{name: "caught up", hasLeader: true},
		{name: "caught up and refused", hasLeader: true, refused: true},
		{name: "no leader"},
		{name: "no leader and refused", refused: true, wantUnavailable: true},
		{name: "slow", hasLeader: true, isSlow: true},
		{name: "slow and refused", hasLeader: true, isSlow: true, refused: true, wantUnavailable: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newTestCluster(t, 1).members[0]
			m.linked = tt.hasLeader
			if tt.isSlow {
				m.syncLog = func(ctx context.Context) error {
					<-ctx.Done()
					return ctx.Err()
				}
			}
			hasRun := false
			err := m.Attempt(t.Context(), func() bool {
				hasRun = true
				return tt.refused
			})
			if !hasRun {
				t.Errorf("%s: the request did not run", tt.name)
			}
			if (err != nil) != tt.wantUnavailable || err != nil && !command.HasCode(err, command.Unavailable) {
				t.Errorf("%s: got %v, want Unavailable: %t", tt.name, err, tt.wantUnavailable)
			}
		})
	}
}

func TestServiceToRegisterInCatchesUp(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		c.members[0].registerHTTP(registration(key("10.0.0.1", 80, "DEFAULT")))
		behind := c.members[1]
		behind.linked = false
		if behind.ServiceToRegisterIn(t.Context(), orders) != nil {
			t.Error("a member without a leader knows the new service")
		}
		behind.linked = true
		if behind.ServiceToRegisterIn(t.Context(), orders) == nil {
			t.Error("a member with a leader has not caught up")
		}
	})
}
