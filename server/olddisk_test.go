package server

import (
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestClusterOnOldDisksWaits(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("make check runs it: it waits for several elections")
	}
	folder := t.TempDir()
	m := newTeam(t, 3, func(c *Config) {
		c.Backups.To = folder
		c.Backups.Interval = time.Second
	})
	stopAll := func() {
		for _, stop := range m.stops {
			stop()
		}
	}
	restartAll := func(change func(c *Config)) {
		stopAll()
		for i, member := range m.members {
			cfg := member.cfg
			change(&cfg)
			m.start(i, cfg)
		}
	}
	m.publishAndBackUp(0, "a", 1)
	survivor := m.members[0].components.Load().dir.ID()
	restartAll(func(c *Config) {
		if err := os.CopyFS(c.DataDir+"-old", os.DirFS(c.DataDir)); err != nil {
			t.Fatal(err)
		}
	})
	for i := range m.members {
		m.await(i)
	}
	m.publishAndBackUp(0, "b", 2)
	m.publishAndBackUp(0, "c", 3)

	restartAll(func(c *Config) { c.DataDir += "-old" })
	for _, member := range m.members {
		waittest.Until(t, "a member serves or says why it waits", func() bool { return member.readiness() == nil || member.whyEmpty() != nil })
		if member.readiness() == nil {
			t.Fatal("a member serves data that is older than its backups")
		}
	}

	// A recovery accepts the loss of changes.
	stopAll()
	cfg := m.members[0].cfg
	if err := RecoverMembers(cfg, []string{survivor}, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	m.start(0, cfg)
	waittest.Until(t, "the remaining member serves", func() bool { return m.members[0].readiness() == nil })
	m.publishAndBackUp(0, "d", 2)
}
