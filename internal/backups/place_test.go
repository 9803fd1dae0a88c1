package backups

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/backups/location"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// restart returns a started member with the data directory, cluster and location of m.
func (m *member) restart(t *testing.T) *member {
	m.stop()
	next := newMember(t, m.settings.To, m.cluster)
	next.scheduler.deps.DataDir = m.dataDir
	next.dataDir = m.dataDir
	return next.start(t)
}

func TestVanishedFolderIsNotCreatedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "rollcall")
		m := newMember(t, dir, "a").start(t)
		must(t, os.RemoveAll(dir))
		if got := m.scheduler.ComparedStatus(t.Context()); got.State == opsv1.BackupsOK {
			t.Errorf("before the next visit, the status is %+v", got)
		}
		pass(interval)
		m.expect(t, opsv1.BackupsFailing, opsv1.KindBackupFailing)
		m = m.restart(t)
		m.expect(t, opsv1.BackupsFailing, opsv1.KindBackupFailing)
		must(t, os.Mkdir(dir, 0o700))
		pass(lastRetry)
		m.expect(t, opsv1.BackupsOK)
		if !m.scheduler.Status().SameDisk {
			t.Error("the status does not say that the folder is beside the data")
		}
	})
}

func TestUncoveredMountPointGetsNoBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, err := filepath.EvalSymlinks(t.TempDir())
		must(t, err)
		m := newMember(t, dir, "a")
		used, _ := json.Marshal(usedFolder{Path: dir, Mount: dir})
		writeFile(t, filepath.Join(m.dataDir, usedFolderFile), string(used))
		m.start(t).expect(t, opsv1.BackupsFailing, opsv1.KindBackupFailing)
		if got := m.scheduler.Status().Error; !strings.Contains(got, "no longer mounted") || len(stored(t, dir)) > 0 {
			t.Errorf("got %q and the backups %v", got, stored(t, dir))
		}
	})
}

func TestChangedBytesAreNoticed(t *testing.T) {
	for name, keepsTime := range map[string]bool{"overwritten": false, "rotten": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				m := newMember(t, dir, "a").start(t)
				file := filepath.Join(dir, stored(t, dir)[0].File)
				before, err := os.Stat(file)
				must(t, err)
				writeFile(t, file, "First")
				if keepsTime {
					must(t, os.Chtimes(file, time.Time{}, before.ModTime()))
					pass((rereadAfter - 1) * interval)
				} else {
					must(t, os.Chtimes(file, time.Time{}, before.ModTime().Add(time.Minute)))
					if got := m.scheduler.ComparedStatus(t.Context()); got.State == opsv1.BackupsOK {
						t.Errorf("the status is %+v", got)
					}
				}
				if list, err := m.scheduler.List(t.Context(), true); err != nil || list.Backups[0].Error == "" {
					t.Errorf("verified %+v, %v", list, err)
				}
				pass(interval)
				expectBackups(t, dir, 2, "first")
				if list, err := m.scheduler.List(t.Context(), false); err != nil || list.Backups[0].Error == "" || list.Backups[1].Error != "" {
					t.Errorf("listed %+v, %v", list, err)
				}
			})
		})
	}
}

func TestVerifyTriesTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		key := newIdentity(t)
		newMember(t, dir, "a", key.Recipient().String()).start(t).stop()
		store, _ := location.Open(dir, nil)
		for text, fits := range map[string]bool{key.String(): true, newIdentity(t).String(): false} {
			list, err := Verify(t.Context(), store, writeFile(t, filepath.Join(t.TempDir(), "key"), text))
			if err != nil || (list.Backups[0].Error == "") != fits {
				t.Errorf("got %+v, %v; the key fits: %v", list, err, fits)
			}
		}
	})
}

func TestPlainBackupNeedsConfirmation(t *testing.T) {
	for name, cluster := range map[string]string{"upgraded": "a", "restored": "b"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				newMember(t, dir, "a", newIdentity(t).Recipient().String()).start(t).stop()
				pass(time.Second)
				m := newMember(t, dir, cluster).start(t)
				m.expect(t, opsv1.BackupsFailing, opsv1.KindBackupFailing)
				if list := stored(t, dir); len(list) != 1 {
					t.Errorf("the backups are %+v", list)
				}
				set(m, &m.settings.AllowPlain, true)
				m.scheduler.SettingsChanged()
				synctest.Wait()
				m.expect(t, opsv1.BackupsOK)
			})
		})
	}
}

func TestSchedulerFollowsTheSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMember(t, "", "a").start(t)
		for _, dir := range []string{t.TempDir(), t.TempDir()} {
			set(m, &m.settings.To, dir)
			m.expect(t, opsv1.BackupsUnknown)
			pass(maxCheckPause)
			expectBackups(t, dir, 1, "first")
		}
		set(m, &m.settings.To, "")
		m.expect(t, opsv1.BackupsOff)
	})
}

func TestRestoreToWrongTimeCanBeUndone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		monday := time.Now()
		lost := newMember(t, dir, "lost").start(t)
		set(lost, &lost.data, "friday")
		pass(interval)
		lost.stop()
		friday := time.Now()
		pass(time.Minute)
		mistaken := newMember(t, dir, "mistaken")
		mistaken.origin = Origin{Cluster: "lost", Time: time.Now(), Made: monday}
		mistaken.start(t).stop()
		expectRestored(t, Source{Location: dir, Cluster: "lost"}, "error: also give the time 2000-01-01T00:05:00.000Z")
		expectRestored(t, Source{Location: dir, Cluster: "lost", Until: friday}, "friday")
		expectRestored(t, Source{Location: dir, Cluster: "mistaken"}, "first")
	})
}

func TestSurvey(t *testing.T) {
	type line struct{ cluster, site, data, from string }
	east := line{"a", "east", "data", ""}
	for name, tt := range map[string]struct {
		lines    []line
		ignored  []string
		restores bool
		want     string // the cluster to restore, or "wait: " and a part of the reason
	}{
		"no backups":             {restores: true},
		"no data":                {lines: []line{{"a", "east", "", ""}}},
		"data":                   {lines: []line{east}, want: "wait: --start-empty a"},
		"ignored":                {lines: []line{east}, ignored: []string{"a"}, restores: true},
		"lingering start-empty":  {lines: []line{east, {"b", "east", "data", ""}}, ignored: []string{"a"}, want: "wait: --start-empty b"},
		"restores":               {lines: []line{east}, restores: true, want: "a"},
		"restores the successor": {lines: []line{east, {"b", "east", "data", "a"}}, restores: true, want: "b"},
		"ignores the whole line": {lines: []line{east, {"b", "east", "data", "a"}}, ignored: []string{"b"}},
		"beside an empty one":    {lines: []line{east, {"b", "east", "", ""}}, restores: true, want: "a"},
		"beside another site":    {lines: []line{east, {"b", "west", "data", ""}}, restores: true, want: "a"},
		"only another site":      {lines: []line{{"b", "west", "data", ""}}, restores: true, want: "wait: names the site east"},
		"unknown site":           {lines: []line{{"b", "", "data", ""}}, restores: true, want: "wait: names the site east"},
		"two lines":              {lines: []line{east, {"b", "east", "data", ""}}, restores: true, want: "wait: several clusters"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				for _, l := range tt.lines {
					m := newMember(t, dir, l.cluster)
					m.settings.Site = l.site
					m.data = l.data
					m.origin = Origin{Cluster: l.from, Time: time.Now()}
					m.scheduler.deps.Data = withDigest{m}
					m.start(t).stop()
					pass(time.Minute)
				}
				got, err := EmptyStart{To: dir, Site: "east", Ignored: tt.ignored, Restores: tt.restores, Clustered: true}.Survey(t.Context())
				part, waits := strings.CutPrefix(tt.want, "wait: ")
				if waits != (err != nil) || waits && !strings.Contains(err.Error(), part) || !waits && got != tt.want {
					t.Errorf("got %q, %v; want %q", got, err, tt.want)
				}
			})
		})
	}
}

func TestStandaloneServerRestoresNoClusterByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ofCluster, ofServer := t.TempDir(), t.TempDir()
		newMember(t, ofCluster, "a").start(t).stop()
		standalone(t, ofServer, t.TempDir(), "data").start(t).stop()
		for _, tt := range []struct {
			to               string
			clustered, waits bool
		}{{ofCluster, false, true}, {ofCluster, true, false}, {ofServer, false, false}, {ofServer, true, false}} {
			got, err := EmptyStart{To: tt.to, Site: "main", Restores: true, Clustered: tt.clustered}.Survey(t.Context())
			if (err != nil) != tt.waits || (got == "") != tt.waits {
				t.Errorf("%+v: got %q, %v", tt, got, err)
			}
		}
	})
}

// withDigest is a member whose empty data also needs a backup.
type withDigest struct{ *member }

func (withDigest) Digest() (string, error) { return "digest", nil }

func TestSurveyNeverGuesses(t *testing.T) {
	for name, spoil := range map[string]func(dir, backup string) error{
		"damaged backup": func(_, backup string) error { return os.Truncate(backup, 1) },
		"lost manifest": func(_, backup string) error {
			return os.Remove(strings.TrimSuffix(backup, plainSuffix) + manifestSuffix)
		},
		"unmounted share": func(dir, _ string) error { return os.RemoveAll(dir) },
		"no mount point":  func(dir, _ string) error { return os.RemoveAll(filepath.Dir(dir)) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := filepath.Join(t.TempDir(), "rollcall")
				newMember(t, dir, "a").start(t).stop()
				must(t, spoil(dir, filepath.Join(dir, stored(t, dir)[0].File)))
				for _, restores := range []bool{true, false} {
					if got, err := (EmptyStart{To: dir, Site: "main", Restores: restores}).Survey(t.Context()); err == nil {
						t.Errorf("with restore-if-empty %v, got %q, want to wait", restores, got)
					}
				}
			})
		})
	}
}

func TestAdvisedBackupKeepsEncryption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMember(t, t.TempDir(), "a", newIdentity(t).Recipient().String())
		m.hangs = true
		m.start(t)
		pass(3 * interval)
		if got := m.scheduler.Problems(); len(got) != 1 || !strings.Contains(got[0].Command, "--recipient") {
			t.Errorf("got %+v", got)
		}
	})
}
