package server

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func isHolding(s *Server) bool {
	_, holds := s.components.Load().backups.Holding()
	return holds
}

// onOldCopy starts a server that has the configuration a1, while its backups also have a2.
func onOldCopy(t *testing.T) (*team, Config) {
	t.Helper()
	return onOldCopyOf(t, aloneWithBackups(t))
}

func onOldCopyOf(t *testing.T, cfg Config) (*team, Config) {
	t.Helper()
	publishAndBackUp(t, cfg, 1)
	oldCopy := t.TempDir()
	if err := os.CopyFS(oldCopy, os.DirFS(cfg.DataDir)); err != nil {
		t.Fatal(err)
	}
	publishAndBackUp(t, cfg, 2)
	expectCheck(t, cfg, "starts with its existing data")
	cfg.DataDir = oldCopy
	expectCheck(t, cfg, "is on hold")
	m, ready := startAlone(t, cfg)
	if !ready || !isHolding(m.members[0]) {
		t.Fatalf("the server is ready: %v, but does not hold", ready)
	}
	return m, cfg
}

func TestOldCopyOfDiskHolds(t *testing.T) {
	t.Parallel()
	m, cfg := onOldCopy(t)
	ctx := t.Context()
	store := m.members[0].components.Load().configs
	key := func(group, dataID string) catalog.Key {
		return catalog.Key{Namespace: "public", Group: group, DataID: dataID}
	}
	publish := func(key catalog.Key) error {
		_, err := store.WriteOne(ctx, catalog.Change{Action: catalog.Publish, Key: key, Content: "x"}, catalog.Author{})
		return err
	}
	m.call(0, http.MethodPost, "/nacos/v1/ns/instance?serviceName=orders&ip=10.0.0.1&port=80")
	if got := m.call(0, http.MethodGet, "/nacos/v1/cs/configs?group=G&dataId=a1"); got != "1" {
		t.Errorf("a1 is %q", got)
	}
	_, err := store.Read(ctx, key("G", "a2"), &catalog.Client{})
	wantRefusal(t, "read of a later configuration", err, "older than its backups")
	wantRefusal(t, "publish", publish(key("G", "a1")), "older than its backups")
	if err := publish(key("mapping", "com.example.Orders")); err != nil {
		t.Errorf("Dubbo cannot write: %v", err)
	}
	woken := make(chan struct{}, 1)
	listener := store.NewListener(catalog.Client{}, 0, func() { woken <- struct{}{} })
	defer listener.Close()
	newer := catalog.MD5{1}
	changed, err := listener.Listen(ctx, []configs.Known{{Key: key("G", "a1"), MD5: newer}, {Key: key("G", "no name"), MD5: newer}})
	if len(changed) > 0 || err != nil {
		t.Errorf("a client with a newer version is told of %v, %v", changed, err)
	}

	if got := m.call(0, http.MethodPost, "/rollcall/v1/settings/apply"); !strings.Contains(got, "public/G/a1 would revert to version 1 for 1 client") || !isHolding(m.members[0]) {
		t.Errorf("without a confirmation, got %s", got)
	}
	m.call(0, http.MethodPost, "/rollcall/v1/settings/apply?confirm=true")
	<-woken
	listener.Close()
	m.publishAndBackUp(0, "b", 3)
	m.stops[0]()
	expectCheck(t, cfg, "starts with its existing data")

	// The next restore continues the new line, and so does the one after it.
	cfg.RestoreOptions.IfEmpty = true
	for count := 4; count <= 5; count++ {
		cfg.DataDir = t.TempDir()
		m, ready := startAlone(t, cfg)
		if !ready {
			t.Fatal(m.members[0].whyWaiting())
		}
		m.publishAndBackUp(0, fmt.Sprint("c", count), count)
		m.stops[0]()
	}
}

func TestHoldRefusesExports(t *testing.T) {
	t.Parallel()
	m, _ := onOldCopy(t)
	for _, path := range []string{
		"/nacos/v1/cs/configs?export=true", "/nacos/v1/cs/configs?exportV2=true&ids=1", "/nacos/v3/admin/cs/config/export", "/rollcall/v1/export",
	} {
		answer, err := http.Get(fmt.Sprint("http://", m.members[0].Addrs().HTTP[0], path))
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(answer.Body)
		answer.Body.Close()
		if answer.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(body), "older than its backups") {
			t.Errorf("%s: status %d, %.200q", path, answer.StatusCode, body)
		}
	}
	if list := m.call(0, http.MethodGet, "/rollcall/v1/configs"); !strings.Contains(list, `"staleReason":"the server is on hold`) {
		t.Errorf("the list does not say why it is stale: %s", list)
	}
}

func TestRestoreEndsAHold(t *testing.T) {
	t.Parallel()
	m, cfg := onOldCopy(t)
	advised := strings.Fields(m.members[0].components.Load().backups.Problems()[0].Command)
	if len(advised) != 5 || advised[1] != "restore" || advised[4] != cfg.Backups.To {
		t.Fatalf("the problem advises %q", advised)
	}
	backup, err := backups.Open(t.Context(), backups.Source{Location: advised[4], Cluster: advised[3]})
	if err != nil {
		t.Fatal(err)
	}
	defer backup.Close()
	c := m.members[0].components.Load()
	if _, err := (durableData{c.log, c.backups}).Restore(backup); err != nil {
		t.Fatal(err)
	}
	m.publishAndBackUp(0, "b", 3)
}

func TestRestoreOnHoldTakesTheAccountsOfTheBackup(t *testing.T) {
	t.Parallel()
	cfg := aloneWithBackups(t)
	m, _ := startAlone(t, cfg)
	for _, name := range []string{"carol", "dave"} {
		if _, err := m.members[0].components.Load().users.service.CreateUser(t.Context(), command.Cause{}, name, "a long password"); err != nil {
			t.Fatal(err)
		}
	}
	m.stops[0]()
	publishAndBackUp(t, cfg, 1)
	oldCopy := t.TempDir()
	if err := os.CopyFS(oldCopy, os.DirFS(cfg.DataDir)); err != nil {
		t.Fatal(err)
	}
	m, _ = startAlone(t, cfg)
	if err := m.members[0].components.Load().users.service.DeleteUser(t.Context(), command.Cause{}, "carol"); err != nil {
		t.Fatal(err)
	}
	m.publishAndBackUp(0, "b", 2)
	m.stops[0]()

	cfg.DataDir = oldCopy
	m, _ = startAlone(t, cfg)
	c := m.members[0].components.Load()
	backup, err := backups.Open(t.Context(), backups.Source{Location: cfg.Backups.To})
	if err != nil || !isHolding(m.members[0]) || !c.directory.HasUser("carol") {
		t.Fatalf("got %v, want a server on hold that has carol", err)
	}
	defer backup.Close()
	if _, err := (durableData{c.log, c.backups}).Restore(backup); err != nil || c.directory.HasUser("carol") {
		t.Errorf("got %v, want a restore that removes carol", err)
	}
}

func TestClusterOnOldDisksHolds(t *testing.T) {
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
		for _, suffix := range []string{"-old", "-old-too"} {
			if err := os.CopyFS(c.DataDir+suffix, os.DirFS(c.DataDir)); err != nil {
				t.Fatal(err)
			}
		}
	})
	for i := range m.members {
		m.await(i)
	}
	m.publishAndBackUp(0, "b", 2)
	m.publishAndBackUp(0, "c", 3)

	revert := func(suffix string) {
		restartAll(func(c *Config) { c.DataDir += suffix })
		for i, member := range m.members {
			m.await(i)
			waittest.Until(t, "the member holds", func() bool { return isHolding(member) })
		}
	}
	revert("-old")
	m.call(1, http.MethodPost, "/rollcall/v1/settings/apply?confirm=true")
	for _, member := range m.members {
		waittest.Until(t, "the member no longer holds", func() bool { return !isHolding(member) })
	}
	m.publishAndBackUp(2, "e", 2)
	revert("-too")

	// A recovery of members is no decision against the newer backups.
	stopAll()
	cfg := m.members[0].cfg
	if err := RecoverMembers(cfg, []string{survivor}, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	m.start(0, cfg)
	waittest.Until(t, "the remaining member leads and holds", func() bool {
		return m.members[0].readiness() == nil && m.members[0].components.Load().log.IsLeader() && isHolding(m.members[0])
	})
	if got := m.call(0, http.MethodPost, "/rollcall/v1/settings/apply?confirm=true"); !strings.Contains(got, `"backupId"`) {
		t.Errorf("the confirmation has ended no hold: %s", got)
	}
	waittest.Until(t, "the remaining member serves", func() bool { return m.members[0].readiness() == nil && !isHolding(m.members[0]) })
	m.publishAndBackUp(0, "d", 2)
}

func TestHoldAndSettingsAreConfirmedApart(t *testing.T) {
	t.Parallel()
	for _, first := range []string{"data", "settings"} {
		t.Run(first, func(t *testing.T) {
			t.Parallel()
			cfg := aloneWithBackups(t)
			cfg.Sites.Name = "east"
			m, cfg := onOldCopyOf(t, cfg)
			m.stops[0]()
			cfg.Sites.Name = DefaultConfig().Sites.Name // a forgotten flag
			m, _ = startAlone(t, cfg)
			s := m.members[0]
			want := func(query string, status int, holds, isEast bool) {
				t.Helper()
				got, body, err := m.try(0, http.MethodPost, "/rollcall/v1/settings/apply?"+query)
				site := s.components.Load().inForce.siteName()
				if err != nil || got != status || isHolding(s) != holds || (site == "east") != isEast {
					t.Fatalf("%s: got status %d (%v), the site %s, and a hold: %t\n%s", query, got, err, site, isHolding(s), body)
				}
			}
			want("confirm=true", http.StatusConflict, true, true)
			want("confirm=true&only=both", http.StatusBadRequest, true, true)
			want("only="+first, http.StatusConflict, true, true)
			for range 2 { // a repetition does not confirm the other
				want("confirm=true&only="+first, http.StatusOK, first != "data", first != "settings")
			}
			want("confirm=true", http.StatusOK, false, false)
		})
	}
}
