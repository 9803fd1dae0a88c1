package activesettings

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
)

// FuzzOffer lets one of three members offer anything. That does not change the values in force.
func FuzzOffer(f *testing.F) {
	memberstest.Seed(f, offer{Values: values("backup-to=b"), Serving: true}, offer{Serving: true})
	f.Fuzz(func(t *testing.T, message []byte) {
		r := newRig(t, "backup-to=a", "backup-to=a", "backup-to=a")
		r.expect("backup-to=a")
		r.peers[2].Tell(t, callSettings, message)
		r.expect("backup-to=a")
	})
}
