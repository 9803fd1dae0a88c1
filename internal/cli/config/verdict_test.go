package config

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

func TestCutListOfFailures(t *testing.T) {
	const note = "and 2 more; to see who fetched the version: rollcall history --config SHOP/db.yaml"
	s := &session{Client: &remote.Client{}}
	for failed, wantsNote := range map[int]bool{1: false, 3: true} {
		v := &opsv1.VersionVerdict{Failed: failed, Failures: []opsv1.ClientFailure{{Address: "10.0.0.1"}}}
		v.ConfigKey = opsv1.ConfigKey{Namespace: "public", Group: "SHOP", DataID: "db.yaml"}
		var out strings.Builder
		s.listFailures(&out, v)
		if got := out.String(); strings.Contains(got, "more") != wantsNote || strings.Contains(got, note) != wantsNote {
			t.Errorf("with 1 of %d failures listed, got %q", failed, got)
		}
	}
}

func TestClientsMayReconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := &opsv1.VersionVerdict{State: opsv1.VerdictSuspect, Tentative: true, Fetched: 1, Failed: 1, Failures: []opsv1.ClientFailure{{}}}
		var s failureTimer
		for range 10 {
			if s.confirms(v) || !s.isPending() {
				t.Fatal("the command does not wait while the verdict is tentative")
			}
			time.Sleep(confirmTime)
		}
		v.Tentative = false
		if !s.confirms(v) {
			t.Error("the command still waits after the clients have stayed away")
		}
	})
}

func TestClientThatStillListensMayRegisterAgain(t *testing.T) {
	for name, tt := range map[string]struct {
		listening    int
		deregistered bool
		want         time.Duration
	}{
		"it has deregistered and listens": {1, true, reregisterTime},
		"it has shut down":                {0, true, confirmTime},
		"its instance is lost":            {1, false, confirmTime},
	} {
		synctest.Test(t, func(t *testing.T) {
			v := &opsv1.VersionVerdict{
				State: opsv1.VerdictSuspect, Fetched: 1, Failed: 1, Listening: tt.listening, Failures: []opsv1.ClientFailure{{Deregistered: tt.deregistered}},
			}
			var s failureTimer
			began := time.Now()
			for !s.confirms(v) {
				time.Sleep(confirmTime)
			}
			if got := time.Since(began); got != tt.want {
				t.Errorf("%s: the command gives up after %v, want %v", name, got, tt.want)
			}
		})
	}
}
