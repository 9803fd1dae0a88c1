package backups

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// notes is the part of a cluster's log that has the number of the last backup.
type notes struct {
	mu   sync.Mutex
	last lastNumber
}

func (m *member) LastBackup() (string, int64) {
	m.log.mu.Lock()
	defer m.log.mu.Unlock()
	return m.log.last.To, m.log.last.Number
}

func (m *member) NoteBackup(_ context.Context, to string, number int64) error {
	m.log.mu.Lock()
	defer m.log.mu.Unlock()
	if to != m.log.last.To || number > m.log.last.Number {
		m.log.last = lastNumber{To: to, Number: number}
	}
	return nil
}

func TestClusterOnOldDisksWritesNoBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		m := newMember(t, dir, "a").start(t)
		oldCopy := &notes{last: m.scheduler.readLastNumber()}
		set(m, &m.data, "friday")
		pass(2 * interval)
		m.stop()
		later := stored(t, dir)[1].File

		m = newMember(t, dir, "a")
		m.log = oldCopy
		m.faults["list"] = errors.New("down")
		m.start(t).expect(t, opsv1.BackupsFailing, opsv1.KindBackupFailing)
		set(m, &m.faults, nil)
		pass(3 * interval)
		expectBackups(t, dir, 2, "friday")
		got := m.scheduler.Problems()
		if len(got) != 1 || got[0].Severity != problem.Critical || !strings.Contains(m.scheduler.Status().Error, later) {
			t.Errorf("got %+v", got)
		}

		must(t, os.Remove(filepath.Join(dir, later)))
		pass(lastRetry)
		m.expect(t, opsv1.BackupsOK)
	})
}

// standalone returns a server of the cluster a that is not started yet.
func standalone(t *testing.T, dir, dataDir, data string) *member {
	m := newMember(t, dir, "a")
	m.data = data
	m.scheduler.deps.Others = nil
	m.scheduler.deps.DataDir = dataDir
	return m
}

func TestOldCopyOfDiskWritesNoBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, disk, oldCopy := t.TempDir(), t.TempDir(), t.TempDir()
		standalone(t, dir, disk, "monday").start(t).stop()
		must(t, os.CopyFS(oldCopy, os.DirFS(disk)))
		standalone(t, dir, disk, "friday").start(t).stop()

		m := standalone(t, dir, oldCopy, "monday").start(t)
		pass(interval)
		m.expect(t, opsv1.BackupsFailing, opsv1.KindBackupFailing)
		expectBackups(t, dir, 2, "friday")
		if err := m.scheduler.CheckDataDir(t.Context()); !errors.Is(err, ErrOldData) {
			t.Errorf("got %v", err)
		}

		must(t, os.Remove(filepath.Join(oldCopy, lastNumberFile)))
		pass(lastRetry)
		m.expect(t, opsv1.BackupsOK)
		expectBackups(t, dir, 3, "monday")
	})
}

func TestCurrentDiskIsNoOldCopy(t *testing.T) {
	for name, meanwhile := range map[string]func(t *testing.T, dir, disk string){
		"restart": func(*testing.T, string, string) {},
		"another location": func(t *testing.T, _, disk string) {
			standalone(t, t.TempDir(), disk, "third").start(t).stop()
		},
		"failed backup": func(t *testing.T, dir, disk string) {
			m := standalone(t, dir, disk, "third")
			m.faults["put .json"] = errors.New("full")
			m.faults["remove"] = errors.New("forbidden")
			m.start(t).stop()
		},
		"a copy ran beside it": func(t *testing.T, dir, disk string) {
			m := standalone(t, dir, disk, "second").start(t)
			standalone(t, dir, t.TempDir(), "copy").start(t).stop()
			pass(interval)
			m.stop()
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir, disk := t.TempDir(), t.TempDir()
				standalone(t, dir, disk, "first").start(t).stop()
				standalone(t, dir, disk, "second").start(t).stop()
				meanwhile(t, dir, disk)
				m := standalone(t, dir, disk, "last")
				must(t, m.scheduler.CheckDataDir(t.Context()))
				m.start(t).expect(t, opsv1.BackupsOK)
			})
		})
	}
}
