//go:build unix

package compat

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// restore replaces the server by one that starts from a backup. A caller that is back before the provider must keep its list.
func restore(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("restore")
	backup := filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(backup, []byte(s.call(http.MethodGet, "/rollcall/v1/backup", nil)), 0o600); err != nil {
		t.Fatal(err)
	}
	first, second := withoutHeartbeats(9001), withoutHeartbeats(9002)
	s.register(p, first)
	sub := b.subscribe(t, s, p, first.addr())

	s.kill()
	s.deleteData()
	s.flags = []string{"--restore", backup, "--recovery-reconnect-time", "5m"}
	restored := time.Now()
	s.start()
	eventually(t, b.driver.recoveryTime(), "the subscription", func() bool { return len(s.explain(p).Subscribers) > 0 })
	throughout(t, 3*time.Second, "the caller keeps its list", func() bool {
		for _, ch := range sub.since(p.service, restored) {
			if !with(first.addr())(ch.hosts) {
				return false
			}
		}
		return true
	})
	s.register(p, second)
	sub.awaitChange(p.service, restored, pushWithin, "the provider that is back", only(second.addr()))
}
