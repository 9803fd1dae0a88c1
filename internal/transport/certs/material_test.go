package certs

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/certs/certstest"
)

func TestExpiryOfAChainIgnoresLeftovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leftover := certstest.NewAuthority(t)
		time.Sleep(24 * time.Hour)
		r := newRig(t)
		issuerEnd := soon()
		pair := r.authority.Issue(t, 2, issuerEnd.Add(time.Hour))
		pair.Cert = slices.Concat(pair.Cert, r.authority.PEM(), leftover.PEM())
		pair.Write(t, r.dir)
		r.open(t, r.config().Source())
		if got := r.Expiries()[0].At; !got.Equal(issuerEnd) {
			t.Errorf("the chain expires at %v, want %v like its issuer", got, issuerEnd)
		}
	})
}
