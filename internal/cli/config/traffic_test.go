package config

import (
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestStepDoesNotWaitForNetworksInMaintenance(t *testing.T) {
	all := opsv1.ConfigCount{Total: 3, Current: 2}
	r := &rollout{flags: &changeFlags{}, status: opsv1.ConfigStatus{
		ConfigCount: all, Releases: map[string]opsv1.ConfigCount{rolloutRelease: all},
		Listeners: []opsv1.ConfigListener{
			{Gray: rolloutRelease, NetworkMaintenance: true, Refused: true},
			{Gray: rolloutRelease, NetworkMaintenance: true, Current: true},
			{Gray: rolloutRelease, OutOfTraffic: true, Current: true},
		},
	}}
	dropNetworks(&r.status)
	if !r.isDelivered() || !isDelivered(&r.status) || r.status.Total != 1 || len(r.status.Listeners) != 1 {
		t.Errorf("got %+v, want only the last listener", r.status)
	}
}

func TestStepNoticesThatMarkedCanariesWereReplaced(t *testing.T) {
	r := &rollout{canaries: canaries{listening: map[string]bool{"new": true}}}
	before := map[string]bool{"old": true}
	if r.hasOtherCanaries(before) {
		t.Error("without a network in maintenance, got other canaries, want only their number to count")
	}
	r.status.Verdicts = []opsv1.VersionVerdict{{ProblemConfig: opsv1.ProblemConfig{Gray: rolloutRelease}, NetworkMaintenance: 1}}
	if other, same := r.hasOtherCanaries(before), r.hasOtherCanaries(r.canaries.listening); !other || same {
		t.Errorf("got %t for another canary and %t for the same, want true and false", other, same)
	}
}
