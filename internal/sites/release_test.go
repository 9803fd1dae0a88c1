package sites

import (
	"context"
	"io"
	"net/url"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestTooOldPrimaryIsRefused(t *testing.T) {
	inNetwork(t, func(_ *testing.T, n *network) {
		east := n.start("east")
		east.write("a=1", "b=1")
		west := n.start("west", following("east"))

		east.isOld.Store(true)
		east.write("a=2", "b=")
		settle()
		west.wantLink(opsv1.LinkFailing)
		west.wantIn("the reason", west.status().Primary.Detail, "site east runs a release of Rollcall that is too old to be followed; upgrade it")
		west.wantConfigs("a=1 b=1")
		west.want("a promotion beside the running primary", west.promote(false).Done, "false")

		east.restart() // the upgrade
		settle()
		west.wantLink(opsv1.LinkCurrent)
		west.wantConfigs("a=2")
	})
}

func TestTooOldFollowerIsRefused(t *testing.T) {
	inNetwork(t, func(_ *testing.T, n *network) {
		east := n.start("east")
		east.write("a=1")
		for _, mode := range []Mode{Probe, Preview, Pull} {
			query := url.Values{"site": {"west"}, "mode": {string(mode)}, "withAccounts": {"true"}} // as v0.3.0 asks
			east.wantIn("the answer", east.answer(context.Background(), query.Get, io.Discard), "too old to follow this site; upgrade it")
		}
		east.want("followers", len(east.status().Followers), "0")
	})
}
