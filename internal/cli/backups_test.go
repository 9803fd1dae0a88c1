package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/rollcall-registry/rollcall/server"
)

// newKey writes a private key of age to a file of the workplace, and returns its public key.
func (w *workplace) newKey(file string) string {
	w.t.Helper()
	identity, err := age.GenerateX25519Identity()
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
	w.run("backup @file --recipient age1wrong", 2, "not a valid public key")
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
	folder := filepath.Join(t.TempDir(), "backups")
	w := newWorkplace(t, func(c *server.Config) {
		c.Backups.To = folder
		c.Backups.Interval = time.Second
	})
	awaitConfigs := func(count string) {
		eventually(t, "a backup has "+count+" configurations", func() bool {
			return strings.Contains(w.run("backups --json", exitOK).stdout, `"configs": `+count)
		})
	}
	w.pipe("a: 1", "config publish a.yaml", exitOK)
	awaitConfigs("1")
	between := moment(t)
	w.pipe("b: 1", "config publish b.yaml", exitOK)
	awaitConfigs("2")
	w.run("doctor --grpc off", exitOK, "backups: the last good backup is")
	w.server.Stop(t)
	w.run("backups "+folder, exitOK, "CONFIGS")
	w.run("backups "+folder+"s", exitFailed, "no such file")

	other := newWorkplace(t)
	other.run("doctor --grpc off", exitOK, "backups: none are scheduled")
	other.run("restore "+folder, exitOK)
	other.wantContent("b.yaml", "b: 1")
	other.run("restore --yes --time "+between+" "+folder, exitOK)
	other.wantContent("a.yaml", "a: 1")
	other.run("config get b.yaml", exitFailed)

	earlier := newWorkplace(t, func(c *server.Config) {
		c.Restore = folder
		c.RestoreOptions.Time = between
	})
	earlier.wantContent("a.yaml", "a: 1")
	earlier.run("config get b.yaml", exitFailed)
}

func TestDoctorReportsFailingBackups(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	w := newWorkplace(t, func(c *server.Config) { c.Backups.To = file })
	eventually(t, "doctor reports the failure", func() bool {
		got := run(t, Process{Environ: w.environ}, "doctor", "--grpc", "off")
		return got.code == exitFailed && strings.Contains(got.stdout, "new ones fail")
	})
}
