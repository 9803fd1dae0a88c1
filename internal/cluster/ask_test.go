package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

func TestAnswerLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		early := now.Add(-time.Minute)
		for name, tt := range map[string]struct {
			started, seen time.Time
			want          time.Duration
		}{
			"a member that reports":                {early, now, answerTime},
			"a member that has stopped to report":  {early, early, silentTime},
			"a member that has never reported":     {early, time.Time{}, silentTime},
			"no report since a start a moment ago": {now, time.Time{}, answerTime},
		} {
			m := Membership{started: tt.started}
			if got := m.answerLimit(&consensus.MemberStatus{Seen: tt.seen}); got != tt.want {
				t.Errorf("%s has %v to answer, want %v", name, got, tt.want)
			}
		}
	})
}
