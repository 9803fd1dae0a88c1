package streams

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
)

func TestQuotaKeepsPlacesForOthers(t *testing.T) {
	accounts := authtest.New(t)
	alice := accounts.Caller(accounts.AddUser("alice", "r *"))
	bob := accounts.Caller(accounts.AddUser("bob", "r *"))
	var q Quota
	for range 2 { // the second round has the places that the first one gave back
		var leaves []func()
		for _, step := range []struct {
			caller auth.Caller
			places int
		}{{alice, 112}, {bob, 56}, {auth.Unrestricted("admin"), 88}} {
			places := 0
			for range maxReaders + 1 {
				if leave, err := q.Join(step.caller); err == nil {
					leaves = append(leaves, leave)
					places++
				}
			}
			if places != step.places {
				t.Errorf("%s got %d places, want %d", step.caller.Name(), places, step.places)
			}
		}
		for _, leave := range leaves {
			leave()
		}
	}
}
