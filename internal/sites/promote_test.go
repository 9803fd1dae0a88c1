package sites

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestPromotionAfterCopyingHasStopped(t *testing.T) {
	for name, stop := range map[string]func(east *machine){
		"another history": func(east *machine) {
			east.kill()
			east.disk = nil
			east.boot()
		},
		"limit": func(east *machine) { east.write("b=1", "c=1", "d=1") },
	} {
		t.Run(name, func(t *testing.T) {
			inNetwork(t, func(t *testing.T, n *network) {
				east := n.start("east")
				east.write("a=1")
				west := n.add("west")
				west.limits.MaxCount = 2
				west.restart(following("east"))
				stop(east)
				stopped := time.Now()
				time.Sleep(time.Hour)
				east.kill()
				for range 2 {
					plan := west.promote(false)
					west.wantIn("refusal", plan.Refusal, "had already stopped")
					if gap := time.UnixMilli(plan.CurrentAt).Sub(stopped).Abs(); plan.Done || plan.Stopped == "" || gap > 10*time.Second {
						t.Errorf("got %+v, want the cause and the time %v", plan, stopped)
					}
					west.restart(following("east"))
				}
				west.want("forced promotion", west.promote(true).Done, "true")
			})
		})
	}
}

func TestPromotionAfterCopyingHasResumed(t *testing.T) {
	inNetwork(t, func(_ *testing.T, n *network) {
		east := n.start("east")
		west := n.start("west", following("east"))
		west.restart()
		west.wantLink(opsv1.LinkFailing)
		west.restart(following("east"))
		east.kill()
		west.want("promotion", west.promote(false).Done, "true")
	})
}

func TestLostPrimaryAmongSeveralAddresses(t *testing.T) {
	inNetwork(t, func(_ *testing.T, n *network) {
		east := n.start("east")
		n.start("north", following("east", "west"))
		west := n.start("west", following("north", "east"))
		east.kill()
		time.Sleep(time.Minute)
		west.wantLink(opsv1.LinkSilent)
		west.wantProblems(opsv1.KindSiteSilent)
		plan := west.promote(false)
		west.wantIn("cause", plan.Unknown, "http://east does not answer")
		west.want("promotion", plan.Done, "true")
	})
}
