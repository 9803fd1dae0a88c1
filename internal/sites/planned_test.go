package sites

import (
	"context"
	"errors"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/confirm"
)

func TestFollowingLosesOnlyWhatItsPreviewShowed(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		east := n.start("east")
		east.write("a=east")
		west := n.start("west")
		west.write("a=west", "b=west")
		west.restart(following("east"))
		settle()
		seen := west.plan()
		east.write("b=east")
		if _, err := west.site.FollowAsPlanned(context.Background(), "operator", seen.Epoch, seen.Plan, confirm.Everything()); !errors.Is(err, confirm.ErrChanged) {
			t.Fatalf("got %v, want a refusal", err)
		}
		settle()
		west.wantConfigs("a=west b=west")

		seen = west.plan()
		east.write("a=east2", "c=east")
		_, err := west.site.FollowAsPlanned(context.Background(), "operator", seen.Epoch, seen.Plan, confirm.Everything())
		west.must(err)
		settle()
		west.wantConfigs("a=east2 b=east c=east")
	})
}
