package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// newKey writes a private key of age to a file of the workplace, and returns its public key.
func (w *workplace) newKey(file string) string {
	w.t.Helper()
	identity, err := age.GenerateX25519Identity() //nolint:staticcheck // users have such keys
	if err != nil {
		w.t.Fatal(err)
	}
	w.write(file, identity.String())
	return identity.Recipient().String()
}

func TestEncryptedBackupByHand(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	recipient := w.newKey("key")
	w.newKey("other")
	w.pipe("a: "+strings.Repeat("secret", 50_000), "config publish a.yaml", exitOK)
	w.run("backup @file --recipient "+recipient, exitOK, "wrote")
	w.run("backup @file --recipient=", 2, "is empty")
	w.run("backup @file --recipient age1wrong", 2, "not a valid age public key")
	stored, err := os.ReadFile(filepath.Join(w.dir, "file"))
	if err != nil || strings.Contains(string(stored), "secret") {
		t.Fatalf("the backup is not encrypted: %v", err)
	}
	w.write("short", string(stored[:len(stored)-1]))
	w.pipe("a: 2", "config publish a.yaml", exitOK)
	w.run("restore --yes @file", exitFailed, "is encrypted", "--identity")
	w.run("restore --yes @file --identity @other", exitFailed, "was not encrypted for a key")
	w.run("restore --yes @short --identity @key", exitFailed, "nothing was restored", "decrypt")
	w.wantContent("a.yaml", "a: 2")
	w.pipe(string(stored), "restore --yes - --identity @key", exitOK, "restored the backup")
	w.run("config get a.yaml", exitOK, "secretsecret")
	w.run("backups", exitFailed, "--backup-to")
}

func TestScheduledBackupsInFolder(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	w := newWorkplace(t, func(c *server.Config) {
		c.Backups.To = folder
		c.Backups.Interval = time.Second
	})
	awaitConfigs := func(count string) {
		waittest.Until(t, "a backup has "+count+" configurations", func() bool {
			return strings.Contains(w.run("backups --json", exitOK).stdout, `"configs": `+count)
		})
	}
	w.pipe("a: 1", "config publish a.yaml", exitOK)
	awaitConfigs("1")
	between := moment(t)
	w.pipe("b: 1", "config publish b.yaml", exitOK)
	awaitConfigs("2")
	w.run("doctor --grpc off", exitFailed, "backups: the last good backup is", "on the same file system as the data directory")
	w.run("backups --verify", exitOK, "SITE", "main", "verified")
	w.server.Stop(t)
	w.run("backups "+folder, exitOK, "CONFIGS")
	w.run("backups "+folder+"s", exitFailed, "does not exist")

	other := newWorkplace(t)
	other.run("doctor --grpc off", exitOK, "backups: no backups are scheduled")
	other.run("restore "+folder, exitOK)
	other.wantContent("b.yaml", "b: 1")
	other.run("restore --yes --time "+between+" "+folder, exitOK)
	other.wantContent("a.yaml", "a: 1")
	other.run("config get b.yaml", exitFailed)

	earlier := newWorkplace(t, func(c *server.Config) {
		c.Restore = folder
		c.RestoreOptions.Time = between
		c.Backups.To = t.TempDir()
	})
	earlier.wantContent("a.yaml", "a: 1")
	earlier.run("config get b.yaml", exitFailed)
	waittest.Until(t, "doctor names the time that was left in the settings", func() bool {
		return strings.Contains(run(t, Process{Environ: earlier.environ}, "doctor", "--grpc", "off").stdout, "restore-time")
	})

	files, _ := filepath.Glob(filepath.Join(folder, "*.backup"))
	stored, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	stored[len(stored)/2] ^= 1
	if err := os.WriteFile(files[0], stored, 0o600); err != nil {
		t.Fatal(err)
	}
	other.run("backups --verify "+folder, exitFailed, "is damaged", "1 of ")
	other.run("backups --verify "+t.TempDir(), exitFailed, "no backup to verify")
	other.run("backups --verify --identity key", 2, "never sent")
}

func TestDoctorReportsFailingBackups(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	data := t.TempDir() // a server without data would wait for the location
	newWorkplace(t, servertest.WithDataDir(data)).server.Stop(t)
	w := newWorkplace(t, servertest.WithDataDir(data), func(c *server.Config) { c.Backups.To = file })
	waittest.Until(t, "doctor reports the failure", func() bool {
		got := run(t, Process{Environ: w.environ}, "doctor", "--grpc", "off")
		return got.code == exitFailed && strings.Contains(got.stdout, "action   backups: Backups to ")
	})
}

func TestSettingsApplyEndsEncryption(t *testing.T) {
	t.Parallel()
	data := servertest.WithDataDir(t.TempDir())
	folder := t.TempDir()
	identity, err := age.GenerateX25519Identity() //nolint:staticcheck // users have such keys
	if err != nil {
		t.Fatal(err)
	}
	key := identity.Recipient().String()
	plain := func(c *server.Config) { c.Backups.To = folder }
	newWorkplace(t, data, plain, func(c *server.Config) { c.Backups.Recipients = []string{key} }).server.Stop(t)

	w := newWorkplace(t, data, plain)
	if got := w.run("settings", exitOK, key[:16], "not set"); strings.Contains(got.stdout, key) {
		t.Errorf("the whole key is shown: %s", got.stdout)
	}
	w.run("settings apply", exitFailed, "backup-recipient would be not set", "--accept 'setting backup-recipient=not set'")
	if files, _ := filepath.Glob(filepath.Join(folder, "*.backup")); len(files) > 0 {
		t.Errorf("plain backups before the confirmation: %v", files)
	}
	w.run("settings apply --yes", exitOK, "backup-recipient is now not set")
	waittest.Until(t, "a plain backup is written", func() bool {
		files, _ := filepath.Glob(filepath.Join(folder, "*.backup"))
		return len(files) > 0
	})
	// The workplace's namespace would hide the events of the server.
	if got := run(t, Process{}, "history", "--server", w.server.URL()); !strings.Contains(got.stdout, "backup-recipient is now not set") {
		t.Errorf("the history is %s", got.stdout)
	}
}

// The zone of a server or a container says nothing about the zone that a person means, so UTC is no exception.
func TestRestoresNeedAZone(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.write("backups/.keep", "")
	for _, command := range []string{"restore --yes @backups --time ", "serve --check --data-dir @new --restore @backups --restore-time "} {
		w.run(command+"2026-01-02T15:04", exitUsage, "has no time zone", "2026-01-02T15:04:00+08:00")
		w.run(command+"2026-01-02", exitUsage, "has no time zone")
		for _, time := range []string{"2026-01-02T15:04Z", "2026-01-02T15:04:05+08:00", "2h", "1767366245000"} {
			if got := run(t, Process{Environ: w.environ}, w.words(command+time)...); got.code == exitUsage {
				t.Errorf("%s%s: got %+v, want the time accepted", command, time, got)
			}
		}
	}
}
