//go:build integration

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/internal/backups/location/s3test"
)

// newIdentityFile returns a file with a new private key of age, and its public key.
func newIdentityFile(t *testing.T) (path, recipient string) {
	t.Helper()
	identity, err := age.GenerateX25519Identity() //nolint:staticcheck // users have such keys
	if err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(t.TempDir(), "backup.key")
	if err := os.WriteFile(path, []byte(identity.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path, identity.Recipient().String()
}

// destroy kills members and gives them empty disks.
func destroy(t *testing.T, members ...*member) {
	t.Helper()
	for _, m := range members {
		m.Stop(syscall.SIGKILL)
		m.Dir = t.TempDir()
	}
}

// awaitBackup waits until a backup that is made after the call is complete. Something must change meanwhile.
func (m *member) awaitBackup(t *testing.T) {
	t.Helper()
	after := time.Now().UnixMilli()
	until(t, "a backup is complete", func() bool { return m.hasBackupAfter(after) })
}

// hasBackupAfter reports whether the last backup was made after a time in milliseconds.
func (m *member) hasBackupAfter(after int64) bool {
	var status opsv1.BackupStatus
	_, body := m.operate(http.MethodGet, "/backups/status", "")
	return json.Unmarshal(body, &status) == nil && status.Last != nil && status.Last.Time > after
}

// repeatUntilEnd calls step every few milliseconds until the test ends.
func repeatUntilEnd(t *testing.T, step func()) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for ticks := time.Tick(10 * time.Millisecond); t.Context().Err() == nil; <-ticks {
			step()
		}
	})
}

// watchConfig listens to a configuration with the SDK, and fails the test if it ever seems deleted.
func watchConfig(t *testing.T, protocol rollcall.Protocol, members []*member, dataID string) *configs.Watch[configs.Config] {
	t.Helper()
	var servers []string
	for _, m := range members {
		servers = append(servers, m.address())
	}
	c, err := configs.New(rollcall.WithServers(servers...), rollcall.WithProtocol(protocol), rollcall.WithTimeout(patience),
		rollcall.WithLogger(slog.New(slog.DiscardHandler)))
	if err != nil {
		t.Fatal(err)
	}
	watch, err := c.Watch(context.WithoutCancel(t.Context()), configs.Key{DataID: dataID})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for config := range watch.Changes() {
			if !config.Exists() {
				t.Errorf("a listener over %v was told that %s does not exist", protocol, dataID)
			}
		}
	})
	t.Cleanup(func() {
		watch.Close()
		c.Close()
		running.Wait()
	})
	return watch
}

// TestRestoreDrill follows docs/backups.md: three members under load lose all disks, and start again
// from the encrypted backups in a bucket. Clients read and listen throughout.
func TestRestoreDrill(t *testing.T) {
	t.Parallel()
	bucket := s3test.Start(t).URL("drill")
	identity, recipient := newIdentityFile(t)
	wrongIdentity, _ := newIdentityFile(t)
	members := prepareMembers(t, 3)
	configure := func(m *member, more ...string) {
		m.Environ = s3test.Environ()
		m.Settings = append([]string{"--backup-to", bucket, "--backup-interval", "1s", "--backup-recipient", recipient}, more...)
	}
	for _, m := range members {
		configure(m)
	}
	startCluster(t, members)
	members[0].publish(t, "orders.yaml", "before: 1")
	watches := []*configs.Watch[configs.Config]{
		watchConfig(t, rollcall.GRPC, members, "orders.yaml"), watchConfig(t, rollcall.HTTP, members, "orders.yaml"),
	}
	for _, m := range members {
		repeatUntilEnd(t, func() {
			answer, err := caller.Get("http://" + m.address() + "/nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId=orders.yaml")
			if err != nil {
				return
			}
			defer answer.Body.Close()
			_, _ = io.Copy(io.Discard, answer.Body)
			if answer.StatusCode == http.StatusNotFound {
				t.Errorf("%s answered that orders.yaml does not exist", m.IP)
			}
		})
	}
	var acknowledged atomic.Int64
	repeatUntilEnd(t, func() {
		next := acknowledged.Load() + 1
		if status, _ := members[next%3].operate(http.MethodPut, fmt.Sprint("/config?dataId=load-", next), strconv.FormatInt(next, 10)); status == http.StatusOK {
			acknowledged.Store(next)
		}
	})
	until(t, "the load runs", func() bool { return acknowledged.Load() > 3 })
	saved := int(acknowledged.Load())
	members[1].awaitBackup(t)
	destroy(t, members...)

	// Only one member has the setting, with a wrong key. It stops, and the others go on waiting.
	configure(members[2], "--restore", bucket, "--restore-identity", wrongIdentity)
	for _, m := range members {
		m.start()
	}
	if _, err := members[2].Ready(); err == nil || !members[2].HasLogged("was not encrypted for a key in") {
		t.Fatalf("a start with the wrong key gave %v", err)
	}
	destroy(t, members[2])
	configure(members[2], "--restore", bucket, "--restore-identity", identity)
	members[2].start()
	for _, m := range members {
		m.Await()
		until(t, m.IP+" has all that was saved", func() bool {
			list, current := m.configs("")
			return current && len(list) > saved
		})
	}
	members[0].publish(t, "orders.yaml", "after: 2")
	for _, watch := range watches {
		until(t, "a listener gets a change of the new cluster", func() bool { return watch.Value().Content == "after: 2" })
	}

	// With the setting on all members, a second loss brings back the backups of the second cluster.
	members[0].awaitBackup(t)
	destroy(t, members...)
	for _, m := range members {
		configure(m, "--restore", bucket, "--restore-identity", identity)
	}
	startCluster(t, members)
	for _, m := range members {
		until(t, m.IP+" has the change of the second cluster", func() bool {
			list, _ := m.configs("content=true&dataId=orders.yaml")
			return len(list) == 1 && list[0].Content == "after: 2"
		})
	}

	// A member that restarts ignores the setting, even if the backup is gone.
	members[0].Stop(syscall.SIGTERM)
	configure(members[0], "--restore", filepath.Join(t.TempDir(), "missing"))
	members[0].start()
	members[0].Await()
	for _, m := range members {
		if m.HasLogged(s3test.SecretKey) || m.HasLogged("AGE-SECRET-KEY") {
			t.Errorf("%s has logged a secret", m.IP)
		}
	}
}
