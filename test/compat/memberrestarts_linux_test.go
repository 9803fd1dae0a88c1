package compat

import (
	"flag"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/losstest"
)

var restartProviders = flag.Int("restart-providers", 30, "providers in TestMemberRestarts")

// TestMemberRestarts restarts each member twice, as an upgrade of the package does, under providers with
// the Python SDK. If its health check fails while it reconnects, this SDK opens a second connection, gives up
// the first, and registers again only up to 30 s later. No instance may be removed.
func TestMemberRestarts(t *testing.T) {
	const python = "python-3.2"
	all := needed(t, python)
	if testing.Short() {
		t.Skip("make compat runs it: it takes minutes")
	}
	inOwnNetwork(t, func() prepared { return prepare(t, all) }, func(programs prepared) {
		l := newLab(t, programs, labMembers)
		inst := labInstance("orders", "", 8080)
		var providers []*provider
		for n := range *restartProviders {
			next := time.After(time.Second) // so that the timers of the SDKs differ
			providers = append(providers, newProvider(l, n, python, l.addresses(), inst))
			<-next
		}
		for n := range 2 * labMembers {
			h := l.hosts[n%labMembers]
			t.Logf("%s restart of %s", time.Now().Format(timeOfDay), h.name)
			h.process.Stop(syscall.SIGTERM)
			l.start(h)
			eventually(t, settleLimit, "all members to be ready", func() bool { return l.unready() == "" })
			time.Sleep(8 * time.Second)
		}
		time.Sleep(all[0].grace()) // until each wait for a client of a stopped member has ended
		eventually(t, settleLimit, "a connection of each provider", func() bool { return len(l.connectionsOf(providers)) == len(providers) })
		losstest.Check(t, l.removals(inst.Service))
	})
}
