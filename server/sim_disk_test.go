package server

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
)

// TestRefusedPublishNamesItsCause checks a publish, and the read and the dry run that may precede it.
func TestRefusedPublishNamesItsCause(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it simulates a long time")
	}
	for _, tt := range []struct {
		name  string
		begin func(*world, *simMachine, *rand.Rand) func()
		want  string
	}{
		{"full disk", fillDisk, "disk cannot be written"},
		{"hung disk", hangDisk, "disk does not answer"},
		{"cut off", isolateMember, "leader"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			peertest.InVirtualTime(t, func(t *testing.T) {
				w := newWorld(t.Context(), t, 0, 0, 0)
				time.Sleep(10 * time.Second)
				publish := func(at *simMachine, dryRun bool) error {
					change := catalog.Change{Key: simKey("app"), Content: time.Now().String()}
					_, err := at.run.Load().components.configs.Write(t.Context(), configs.Request{Changes: []catalog.Change{change}, DryRun: dryRun})
					return err
				}
				leader := w.leader()
				victim := w.machines[(leader.number+1)%3]
				defer tt.begin(w, victim, nil)()
				if err := publish(leader, false); err != nil {
					t.Fatal(err)
				}
				time.Sleep(15 * time.Second)
				_, err := victim.run.Load().components.configs.Read(t.Context(), simKey("app"), &catalog.Client{})
				if err == nil || !strings.Contains(err.Error(), tt.want) {
					t.Errorf("read: the error is %v, want one with %q", err, tt.want)
				}
				for _, dryRun := range []bool{false, true} {
					if err := publish(victim, dryRun); err == nil || !strings.Contains(err.Error(), tt.want) {
						t.Errorf("dry run %v: the error is %v, want one with %q", dryRun, err, tt.want)
					}
				}
			})
		})
	}
}
