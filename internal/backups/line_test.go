package backups

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/backups/start"
	"github.com/rollcall-registry/rollcall/internal/command"
)

// notes is the part of a cluster's log that implements [Ledger].
type notes struct {
	mu   sync.Mutex
	last lastNumber
	line Line
	// refusesLines makes the log refuse lines.
	refusesLines bool
	// ahead is another change of the line. The log applies it just before the next proposal.
	ahead *Line
}

func (m *member) currentSettings() Settings {
	settings := locked(m, &m.settings)
	m.log.mu.Lock()
	defer m.log.mu.Unlock()
	settings.Line = m.log.line
	return settings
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

func (m *member) ReplaceLine(_ context.Context, revision uint64, data []byte, _ command.Cause, _ string) error {
	defer m.scheduler.SettingsChanged()
	m.log.mu.Lock()
	defer m.log.mu.Unlock()
	if m.log.ahead != nil {
		m.log.line = *m.log.ahead
		m.log.ahead = nil
	}
	if m.log.refusesLines || revision != m.log.line.Revision {
		return errors.New("refused")
	}
	m.log.line = DecodeLine(revision+1, data)
	return nil
}

// confirm accepts a doubt whose description has a part.
func (m *member) confirm(t *testing.T, part string) {
	t.Helper()
	description, found, accept := m.scheduler.Doubt(t.Context())
	if !strings.Contains(description, part) || len(found) == 0 {
		t.Fatalf("the doubt is %q, want one with %q", description, part)
	}
	_, err := accept(t.Context(), command.Cause{})
	must(t, err)
	pass(maxCheckPause)
	if description, _, _ := m.scheduler.Doubt(t.Context()); description != "" {
		t.Errorf("after a confirmation, the doubt is %q", description)
	}
}

func (m *member) expectHold(t *testing.T, want bool) {
	t.Helper()
	if got := m.holds.Load(); got != want {
		t.Errorf("the server holds: %v, want %v", got, want)
	}
}

// standalone returns a server of the cluster a that is not started yet.
func standalone(t *testing.T, dir, dataDir, data string) *member {
	m := newMember(t, dir, "a")
	m.data = data
	m.scheduler.deps.Others = nil
	m.scheduler.deps.DataDir = dataDir
	m.dataDir = dataDir
	return m
}

// startingOnOldCopy returns a server with the data of Monday, which has checked its location and is not started yet.
// The location has a backup of Friday.
func startingOnOldCopy(t *testing.T) (m *member, dir string) {
	dir, disk, oldCopy := t.TempDir(), t.TempDir(), t.TempDir()
	standalone(t, dir, disk, "monday").start(t).stop()
	must(t, os.CopyFS(oldCopy, os.DirFS(disk)))
	standalone(t, dir, disk, "friday").start(t).stop()
	pass(time.Second)
	m = standalone(t, dir, oldCopy, "monday")
	m.scheduler.Loaded()
	must(t, m.scheduler.CheckData(t.Context()))
	m.expectHold(t, true)
	return m, dir
}

// onOldCopy is like startingOnOldCopy, but the server runs, and its log has stored the hold.
func onOldCopy(t *testing.T) (m *member, dir string) {
	m, dir = startingOnOldCopy(t)
	m.start(t)
	pass(interval)
	m.expect(t, opsv1.BackupsFailing, opsv1.KindServerHolding)
	expectBackups(t, dir, 2, "friday")
	return m, dir
}

func TestConfirmationKeepsTheLaterBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, dir := onOldCopy(t)
		m.confirm(t, "host vm")
		m.expectHold(t, false)
		m.expect(t, opsv1.BackupsOK)
		expectBackups(t, dir, 3, "monday")
		expectRestored(t, Source{Location: dir, Cluster: "a"}, "friday")
		expectRestored(t, Source{Location: dir, Until: time.Now().Add(-interval)}, "error: specify its cluster: a")
		step := decided(t, Starter{To: dir, Settings: start.Settings{RestoreIfEmpty: true}})
		if step.Action != start.Restore || step.Backups[0].Line != m.currentSettings().Line.ID {
			t.Errorf("without data, a server would do %+v", step)
		}
	})
}

func TestRestoreMeetsAnotherChangeOfTheLine(t *testing.T) {
	friday := &start.Backup{Line: "a", Number: 2}
	for name, test := range map[string]struct {
		ahead       Line
		wantRefusal bool
	}{
		"the leader stores the hold": {ahead: Line{Revision: 1, Later: friday}},
		"the leader finds a clone":   {ahead: Line{Revision: 1, ID: "b", Earlier: []string{"a"}, Clone: friday}, wantRefusal: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, _ := startingOnOldCopy(t)
				m.log.ahead = &test.ahead
				err := m.scheduler.Restored(t.Context())
				if refused := err != nil; refused != test.wantRefusal {
					t.Errorf("Restored = %v, want a refusal: %v", err, test.wantRefusal)
				}
				m.expectHold(t, false)
				if got := m.currentSettings().Line.Clone; got != test.ahead.Clone {
					t.Errorf("the clone is %v, want %v", got, test.ahead.Clone)
				}
			})
		})
	}
}

func TestReleasedWaysEndAHold(t *testing.T) {
	for name, remove := range map[string]func(m *member, dir string) string{
		"the noted number": func(m *member, _ string) string { return filepath.Join(m.dataDir, lastNumberFile) },
		"the later backup": func(_ *member, dir string) string { return filepath.Join(dir, stored(t, dir)[1].File) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, dir := onOldCopy(t)
				must(t, os.Remove(remove(m, dir)))
				pass(2 * lastRetry)
				m.expectHold(t, false)
				m.expect(t, opsv1.BackupsOK)
				expectRestored(t, Source{Location: dir}, "monday")
			})
		})
	}
}

func TestHoldOutlastsTheLocation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, dir := onOldCopy(t)
		m.stop()
		must(t, os.Rename(dir, dir+"-share"))
		must(t, os.Mkdir(dir, 0o700))
		again := standalone(t, dir, m.dataDir, "monday")
		again.log = m.log
		again.start(t)
		pass(interval)
		again.expectHold(t, true)
		set(again, &again.faults, map[string]error{"list": errors.New("down")})
		again.confirm(t, "is on hold")
		again.expectHold(t, false)
	})
}

func TestLeaderDecidesAboutAHold(t *testing.T) {
	for name, refusesLines := range map[string]bool{"stored": false, "refused by the log": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				m := newMember(t, dir, "a").start(t)
				oldCopy := &notes{last: m.scheduler.readLastNumber(), refusesLines: refusesLines}
				set(m, &m.data, "friday")
				pass(2 * interval)
				m.stop()

				leader, follower := newMember(t, dir, "a"), newMember(t, dir, "a")
				leader.log, follower.log, follower.leader = oldCopy, oldCopy, leader
				leader.faults["list"] = errors.New("down")
				leader.start(t).expect(t, opsv1.BackupsFailing, opsv1.KindBackupFailing)
				follower.start(t).expectHold(t, false)
				set(leader, &leader.faults, nil)
				pass(3 * interval)
				leader.expectHold(t, true)
				follower.expectHold(t, true)
				expectBackups(t, dir, 2, "friday")
			})
		})
	}
}

// Members of v0.3.0 could each have a folder of their own, with numbers of its own.
func TestFormerLeaderWithItsOwnFolderDoesNotHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		old := newMember(t, dir, "a")
		old.host, old.settings.Site = "", ""
		old.log.last = lastNumber{To: dir, Number: 12}
		old.start(t).stop()

		m := newMember(t, dir, "a")
		m.log.last = lastNumber{To: dir, Number: 4}
		m.data = "later"
		must(t, m.scheduler.CheckData(t.Context()))
		m.start(t).expect(t, opsv1.BackupsOK)
		expectBackups(t, dir, 2, "later")
	})
}

func TestMemberOfRunningClusterDoesNotHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		newMember(t, dir, "a").start(t).stop()
		m := newMember(t, dir, "a")
		m.log.last = lastNumber{To: dir}
		m.leader = newMember(t, t.TempDir(), "a").start(t)
		m.scheduler.Loaded()
		must(t, m.scheduler.CheckData(t.Context()))
		m.expectHold(t, false)
	})
}

func TestCloneIsNoticedAndParted(t *testing.T) {
	for _, first := range []string{"clone", "production"} {
		t.Run(first+" writes first", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir, cloned := t.TempDir(), t.TempDir()
				production := standalone(t, dir, t.TempDir(), "production").start(t)
				must(t, os.CopyFS(cloned, os.DirFS(production.dataDir)))
				clone := standalone(t, dir, cloned, "production")
				clone.host = "staging"
				pass(interval / 2) // so that neither lists the location while the other writes; the next test has that case
				clone.start(t)
				writer := map[string]*member{"clone": clone, "production": production}[first]
				set(writer, &writer.data, first+" 2")
				pass(3 * interval)
				for _, m := range []*member{production, clone} {
					m.expectHold(t, false)
					m.expect(t, opsv1.BackupsOK, opsv1.KindBackupConflict)
				}
				expectRestored(t, Source{Location: dir}, "error: several clusters")

				clone.stop()
				production.stop()
				again := standalone(t, dir, production.dataDir, "production 3")
				again.log = production.log
				must(t, again.scheduler.CheckData(t.Context()))
				again.start(t).expectHold(t, false)
				again.confirm(t, "host staging")
				again.expect(t, opsv1.BackupsOK)
				expectRestored(t, Source{Location: dir}, "production 3")
			})
		})
	}
}

// A backup without a manifest looks like the leftover of a failed attempt, so a clone that sees it adopts its
// number. The conflict then shows when the clone has written the next backup.
func TestCloneThatSeesAnUnfinishedBackupIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, cloned := t.TempDir(), t.TempDir()
		production := standalone(t, dir, t.TempDir(), "production").start(t)
		must(t, os.CopyFS(cloned, os.DirFS(production.dataDir)))
		clone := standalone(t, dir, cloned, "production")
		pass(interval / 2)
		clone.start(t)
		set(production, &production.data, "production 2")
		pass(interval / 2)
		expectBackups(t, dir, 2, "production 2")

		manifests, err := filepath.Glob(filepath.Join(dir, "*"+manifestSuffix))
		must(t, err)
		newest := slices.Max(manifests)
		hidden := filepath.Join(t.TempDir(), "manifest")
		must(t, os.Rename(newest, hidden))
		pass(interval / 2) // the clone lists the location
		must(t, os.Rename(hidden, newest))

		pass(3*interval - interval/2) // the manual allows three intervals from the backup
		for _, m := range []*member{production, clone} {
			m.expectHold(t, false)
			m.expect(t, opsv1.BackupsOK, opsv1.KindBackupConflict)
		}
		expectRestored(t, Source{Location: dir}, "error: several clusters")
	})
}

func TestNumbersNeverGoBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		oldNAS, newNAS, disk := t.TempDir(), t.TempDir(), t.TempDir()
		for _, data := range []string{"1", "2", "3"} {
			standalone(t, oldNAS, disk, data).start(t).stop()
		}
		standalone(t, newNAS, disk, "4").start(t).stop()
		must(t, os.CopyFS(newNAS, os.DirFS(oldNAS)))
		standalone(t, newNAS, disk, "4").start(t).expect(t, opsv1.BackupsOK)
		expectBackups(t, newNAS, 4, "4")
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
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir, disk := t.TempDir(), t.TempDir()
				standalone(t, dir, disk, "first").start(t).stop()
				standalone(t, dir, disk, "second").start(t).stop()
				meanwhile(t, dir, disk)
				m := standalone(t, dir, disk, "last")
				must(t, m.scheduler.CheckData(t.Context()))
				m.start(t).expect(t, opsv1.BackupsOK)
			})
		})
	}
}

// restoring gives a server restore-if-empty.
func (m *member) restoring(identityFile string) *member {
	m.scheduler.deps.Starter = Starter{To: m.settings.To, IdentityFile: identityFile, Settings: start.Settings{RestoreIfEmpty: true, Site: "main"}}
	return m
}

func TestRehearsalTriesTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := newIdentity(t)
		file := filepath.Join(t.TempDir(), "key")
		m := standalone(t, t.TempDir(), t.TempDir(), "data")
		m.settings.Recipients = []string{key.Recipient().String()}
		m.restoring(file).start(t).expect(t, opsv1.BackupsOK, opsv1.KindRestoreBlocked)
		writeFile(t, file, key.String())
		pass(lastRetry + maxCheckPause)
		m.expect(t, opsv1.BackupsOK)
		writeFile(t, file, newIdentity(t).String())
		pass(interval + maxCheckPause)
		m.expect(t, opsv1.BackupsOK, opsv1.KindRestoreBlocked)
	})
}

func TestRehearsalCountsFoundersUnlessTheyAreScaled(t *testing.T) {
	for isScaled, want := range map[bool][]string{false: {opsv1.KindRestoreBlocked}, true: nil} {
		synctest.Test(t, func(t *testing.T) {
			m := standalone(t, t.TempDir(), t.TempDir(), "data").restoring("")
			m.scheduler.deps.Starter.Settings.Expect = 5
			m.scheduler.deps.Starter.Settings.IsScaled = isScaled
			m.start(t).expect(t, opsv1.BackupsOK, want...)
		})
	}
}

func TestRehearsalFindsAnEarlierTrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		newMember(t, dir, "trial").start(t).stop()
		m := standalone(t, dir, t.TempDir(), "data").restoring("").start(t)
		m.expect(t, opsv1.BackupsOK, opsv1.KindRestoreBlocked)
		m.confirm(t, "cluster trial")
		m.expect(t, opsv1.BackupsOK)
		expectRestored(t, Source{Location: dir}, "data")
		expectRestored(t, Source{Location: dir, Cluster: "trial"}, "first")

		// A server that still runs is not hidden for long.
		newMember(t, dir, "trial").start(t)
		pass(interval + maxCheckPause)
		m.expect(t, opsv1.BackupsOK, opsv1.KindRestoreBlocked)
	})
}

func TestSnapshotFromBeforeAConfirmationHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, snapshot := t.TempDir(), t.TempDir()
		newMember(t, dir, "trial").start(t).stop()
		m := standalone(t, dir, t.TempDir(), "monday").restoring("").start(t)
		must(t, os.CopyFS(snapshot, os.DirFS(m.dataDir)))
		m.confirm(t, "cluster trial")
		set(m, &m.data, "friday")
		pass(2 * interval)
		m.stop()

		reverted := standalone(t, dir, snapshot, "monday").start(t)
		pass(interval)
		reverted.expectHold(t, true)
		expectRestored(t, Source{Location: dir}, "friday")
		reverted.confirm(t, "configurations: 6")
		expectRestored(t, Source{Location: dir}, "monday")
	})
}

// restoredFrom starts a server that has restored the backup of a line, and has changed the data since.
func restoredFrom(t *testing.T, dir, origin, cluster, data string) *member {
	pass(time.Minute)
	m := newMember(t, dir, cluster)
	m.origin = Origin{Cluster: origin, Time: time.Now()}
	m.data = data
	return m.start(t)
}

func TestSnapshotFromBeforeARestoreHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, snapshot := t.TempDir(), t.TempDir()
		standalone(t, dir, snapshot, "monday").start(t).stop()
		restoredFrom(t, dir, "a", "b", "tuesday").stop()
		restoredFrom(t, dir, "b", "c", "friday").stop()

		reverted := standalone(t, dir, snapshot, "monday")
		reverted.scheduler.Loaded()
		must(t, reverted.scheduler.CheckData(t.Context()))
		reverted.expectHold(t, true)
		reverted.start(t)
		pass(interval)
		reverted.expectHold(t, true)
		expectRestored(t, Source{Location: dir}, "friday")
		reverted.confirm(t, "cluster c ")
		expectRestored(t, Source{Location: dir}, "monday")
	})
}

func TestRestoredCopyDoesNotStopARunningServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, disk := t.TempDir(), t.TempDir()
		production := standalone(t, dir, disk, "production").start(t)
		restoredFrom(t, dir, "a", "drill", "drill").stop()
		pass(interval)
		production.expectHold(t, false)
		production.stop()
		standalone(t, dir, disk, "production").start(t).expectHold(t, false)
	})
}
