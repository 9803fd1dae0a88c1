package server

import (
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/activesettings"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// TestLeaderValuesSurviveTheLog fails for a setting of the leader whose type the record cannot carry.
func TestLeaderValuesSurviveTheLog(t *testing.T) {
	cfg := DefaultConfig()
	for field, value := range fieldsIn(reflect.ValueOf(&cfg).Elem(), scopeLeader) {
		switch target := value.Addr().Interface().(type) {
		case *string:
			*target = "other"
		case *[]string:
			*target = []string{"a", "b"}
		case *bool:
			*target = !*target
		case *time.Duration:
			*target += time.Second
		case *[]NotifyTarget:
		case *int:
			if target != &cfg.NacosGeneration {
				t.Errorf("%s is a number", field.Tag.Get("config"))
			}
		default:
			t.Errorf("%s has the type %s", field.Tag.Get("config"), field.Type)
		}
	}
	cfg.Backups.To = "s3://other"
	if got := DefaultConfig().withLeaderValues(cfg.leaderValues()); !reflect.DeepEqual(got, cfg) {
		t.Errorf("%v became %v", cfg.leaderValues(), got.leaderValues())
	}
	for _, name := range []string{activesettings.BackupTo, activesettings.Recipients, activesettings.Targets} {
		if _, found := cfg.leaderValues()[name]; !found {
			t.Errorf("%s is no setting of the leader", name)
		}
	}
}

// withEncryptedBackups returns a folder, a file with a private key, and the option that uses both.
func withEncryptedBackups(t *testing.T) (folder, keyFile string, option func(*Config)) {
	t.Helper()
	if testing.Short() {
		t.Skip("make check runs it: it waits for several elections")
	}
	key, err := age.GenerateX25519Identity() //nolint:staticcheck // users have such keys
	if err != nil {
		t.Fatal(err)
	}
	folder = t.TempDir()
	keyFile = filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(keyFile, []byte(key.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return folder, keyFile, func(c *Config) {
		c.Backups.To = folder
		c.Backups.Interval = time.Second
		c.Backups.Recipients = []string{key.Recipient().String()}
	}
}

// publishAndBackUp publishes a configuration, and waits for a backup with count configurations.
func (m *team) publishAndBackUp(i int, dataID string, count int) {
	m.t.Helper()
	m.call(i, http.MethodPost, "/nacos/v1/cs/configs?group=G&content=secret&dataId="+dataID)
	waittest.Until(m.t, "a backup has "+dataID, func() bool {
		last := read[opsv1.BackupStatus](m, i, "/rollcall/v1/backups/status").Last
		return last != nil && last.Contents.Configs == count
	})
}

func expectNoPlainBackup(t *testing.T, folder string) {
	t.Helper()
	if files, _ := filepath.Glob(filepath.Join(folder, "*.backup")); len(files) > 0 {
		t.Errorf("plain backups: %v", files)
	}
}

func TestElectionKeepsTheSettings(t *testing.T) {
	t.Parallel()
	folder, _, backups := withEncryptedBackups(t)
	m := newTeam(t, 3, backups, func(c *Config) { c.Sites.FollowAccounts = false })
	m.publishAndBackUp(0, "a", 1)
	cfg := m.members[0].cfg
	cfg.Backups = DefaultConfig().Backups
	cfg.Sites = DefaultConfig().Sites
	m.stops[0]()
	m.start(0, cfg)
	m.await(0)
	forgetful := m.members[0].components.Load()
	waittest.Until(t, "the member without the flags leads", func() bool {
		for _, other := range m.members[1:] {
			_ = other.components.Load().log.HandOverTo(forgetful.dir.ID()) // only the leader succeeds
		}
		return forgetful.log.IsLeader()
	})
	m.publishAndBackUp(0, "b", 2)
	expectNoPlainBackup(t, folder)
	if forgetful.inForce.ofSites().FollowAccounts {
		t.Error("the new leader would copy accounts")
	}
	waittest.Until(t, "another member shows the differences", func() bool {
		return slices.ContainsFunc(read[opsv1.Members](m, 1, "/rollcall/v1/members").Members, func(member opsv1.Member) bool {
			return member.ID == forgetful.dir.ID() && len(member.NotInForce) == 4
		})
	})
}

func TestClusterWithoutDisksWaitsAndRestores(t *testing.T) {
	t.Parallel()
	folder, keyFile, backups := withEncryptedBackups(t)
	m := newTeam(t, 3, backups)
	m.publishAndBackUp(0, "a", 1)
	restartAll := func(change func(i int, c *Config)) {
		for _, stop := range m.stops {
			stop()
		}
		for i, member := range m.members {
			cfg := member.cfg
			change(i, &cfg)
			m.start(i, cfg)
		}
	}

	// Two members would be a majority, but the third knows of the backups.
	restartAll(func(i int, c *Config) {
		c.DataDir += "-new"
		if i > 0 {
			c.Backups = DefaultConfig().Backups
		}
	})
	for _, member := range m.members {
		waittest.Until(t, "a member says why it waits", func() bool { return member.whyWaiting() != nil })
	}

	restartAll(func(_ int, c *Config) {
		backups(c)
		c.RestoreOptions = RestoreConfig{IfEmpty: true, Identity: keyFile}
	})
	for i := range m.members {
		m.await(i)
		if got := m.call(i, http.MethodGet, "/nacos/v1/cs/configs?group=G&dataId=a"); !strings.Contains(got, "secret") {
			t.Errorf("member %d has %q", i, got)
		}
	}
	m.publishAndBackUp(0, "b", 2)
	expectNoPlainBackup(t, folder)
}
