//go:build integration

package cluster

import (
	"encoding/json"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli"
	"github.com/rollcall-registry/rollcall/test/processtest"
)

// TestGoBack follows each way of "Go back" in the manual, with scheduled backups. Afterwards the released
// version must accept changes, write backups, and restore them without further flags.
func TestGoBack(t *testing.T) {
	released := processtest.BuildPrevious(t)
	t.Parallel()
	for name, way := range map[string]struct {
		servers int
		follow  func(*downgrade, *testing.T)
	}{
		"a standalone server": {1, (*downgrade).withCopy},
		"during the upgrade":  {3, (*downgrade).memberByMember},
		"with the backup":     {3, (*downgrade).withBackup},
		"with a copy":         {3, (*downgrade).withRecovery},

		// These need an unchanged data format. Otherwise the released version must refuse the data, and do no harm.
		"after the upgrade":            {3, (*downgrade).afterFullUpgrade},
		"with a new backup":            {3, (*downgrade).withNewBackup},
		"standalone with a new backup": {1, (*downgrade).withNewBackup},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := &downgrade{released: released, folder: t.TempDir(), members: prepareMembers(t, way.servers)}
			d.startAll(t, released)
			d.publishAndBackUp(t, "before the upgrade")
			way.follow(d, t)
			if d.wasRefused {
				return
			}
			d.publishAndBackUp(t, "after the return")
			destroy(t, d.members...)
			d.startAll(t, released, "--restore", d.folder)
			awaitContent(t, d.members, "after the return")
		})
	}
}

// thisVersion is the binary of a process that runs the code under test.
const thisVersion = ""

// downgrade has servers that are upgraded, and then return to the released version.
type downgrade struct {
	released, folder string
	members          []*member
	// wasRefused is true if the way does not lead back from this data format.
	wasRefused bool
}

func (d *downgrade) startAll(t *testing.T, binary string, flags ...string) {
	t.Helper()
	for _, m := range d.members {
		m.Binary = binary
		m.Settings = append([]string{"--backup-to", d.folder, "--backup-interval", "1s"}, flags...)
	}
	if len(d.members) > 1 {
		startCluster(t, d.members)
		return
	}
	d.members[0].startStandalone()
	d.members[0].Await()
}

func (m *member) startStandalone() {
	m.Env = append(m.Env, "ROLLCALL_AUTH=off") // a flag overrides it
	m.Flags = append([]string{"--listen", m.address(), "--udp-host", m.IP, "--data-dir", m.Dir}, m.Settings...)
	m.Start()
}

func (d *downgrade) publishAndBackUp(t *testing.T, content string) {
	t.Helper()
	m := d.members[0]
	m.publish(t, "upgrade", content)
	awaitContent(t, d.members, content)
	published := time.Now().UnixMilli()
	until(t, "a backup has the content "+content, func() bool {
		m.publish(t, "clock", time.Now().Format(time.TimeOnly)) // only a change causes a backup
		return m.hasBackupAfter(published)
	})
}

// upgradeAll lets this version write a backup, and stops it.
func (d *downgrade) upgradeAll(t *testing.T) {
	t.Helper()
	d.stopAll()
	d.startAll(t, thisVersion)
	d.publishAndBackUp(t, "after the upgrade")
	d.stopAll()
}

func (d *downgrade) stopAll() {
	for _, m := range d.members {
		m.Stop(syscall.SIGTERM)
	}
}

// useCopy gives a member the directory from before its migration, and returns the content that the directory has.
// Without a new data format, the member keeps its directory.
func useCopy(m *member) (content string) {
	copies, _ := filepath.Glob(filepath.Join(m.Dir, "before-format-*"))
	if len(copies) == 0 {
		return "after the upgrade"
	}
	m.Dir = copies[0]
	return "before the upgrade"
}

// hasNewFormat reports whether the upgrade of the first member has migrated its directory.
func (d *downgrade) hasNewFormat() bool {
	copies, _ := filepath.Glob(filepath.Join(d.members[0].Dir, "before-format-*"))
	return len(copies) > 0
}

// wantRefusal checks that a server of the released version has exited with a text.
func (d *downgrade) wantRefusal(t *testing.T, m *member, text string) {
	t.Helper()
	if _, err := m.Ready(); err == nil || !m.HasLogged(text) {
		t.Errorf("the released version ends with %v, want the refusal %q", err, text)
	}
	m.Stop(syscall.SIGKILL)
	d.wasRefused = true
}

// withCopy also keeps the current configurations, by an export of this version that opens a sealed value.
func (d *downgrade) withCopy(t *testing.T) {
	m := d.members[0]
	d.upgradeAll(t)
	d.startAll(t, thisVersion)
	m.publish(t, "db.yaml", clearPassword)
	m.awaitSuccess(t, sealings()[0])
	if _, stored := m.operate(http.MethodGet, "/config?dataId=db.yaml", ""); !strings.Contains(string(stored), "SEALED(") {
		t.Fatalf("the password is not sealed: %s", stored)
	}
	file := filepath.Join(t.TempDir(), "public.zip")
	var output strings.Builder
	export := []string{"config", "export", "-s", m.address(), "-n", "public", "--open", file}
	if code := cli.Run(t.Context(), cli.Process{Args: export, Stdout: &output, Stderr: &output}); code != 0 {
		t.Fatalf("config export: exit code %d: %s", code, &output)
	}
	d.stopAll()
	content := useCopy(m)
	d.startAll(t, d.released)
	awaitContent(t, d.members, content)
	load := exec.CommandContext(t.Context(), d.released, "config", "import", "-s", m.address(), "-n", "public", "--overwrite", file)
	if out, err := load.CombinedOutput(); err != nil {
		t.Fatalf("config import: %v: %s", err, out)
	}
	awaitContent(t, d.members, "after the upgrade")
	awaitPassword(t, m)
}

// restartWith stops a member of three, and starts it with a program and a directory.
func (m *member) restartWith(t *testing.T, binary, dir string) {
	t.Helper()
	m.Stop(syscall.SIGTERM)
	m.Binary = binary
	m.Dir = dir
	m.start()
	m.Await()
	m.awaitThreeVoters(t)
}

func (d *downgrade) memberByMember(t *testing.T) {
	for _, m := range d.members[:2] {
		m.restartWith(t, thisVersion, m.Dir)
	}
	d.members[2].restartWith(t, d.released, d.members[2].Dir) // so that this version leads
	d.publishAndBackUp(t, "during the upgrade")
	for _, m := range d.members[:2] {
		m.restartWith(t, d.released, t.TempDir())
	}
	awaitContent(t, d.members, "during the upgrade")
}

// afterFullUpgrade goes back one member at a time under load, which must lose no change and no instance.
func (d *downgrade) afterFullUpgrade(t *testing.T) {
	d.upgradeAll(t)
	d.startAll(t, thisVersion)
	if d.hasNewFormat() {
		m := d.members[2]
		m.Stop(syscall.SIGTERM)
		m.Binary, m.Dir = d.released, t.TempDir()
		m.start()
		d.wantRefusal(t, m, "too old for the cluster")
		m.restartWith(t, thisVersion, m.Dir)
		checkPublish(t, d.members, "after the refusal")
		return
	}
	l := startLoad(t, d.members)
	for _, m := range d.members {
		l.awaitStored("before the return of " + m.IP)
		m.drain(t)
		m.restartWith(t, d.released, t.TempDir())
	}
	l.finish()
	awaitContent(t, d.members, "after the upgrade")
}

// withNewBackup lets the released version restore a backup of this version, with a logout and a network in it.
func (d *downgrade) withNewBackup(t *testing.T) {
	const password = "the password of this test"
	d.stopAll()
	for _, m := range d.members {
		m.Password = password
		m.Env = []string{"ROLLCALL_ADMIN_PASSWORD=" + password}
	}
	d.startAll(t, thisVersion, "--auth", "on")
	logIn(t, d.members)
	first := d.members[0]
	first.logOutOfConsole(t)
	until(t, "a network is in maintenance", func() bool {
		status, _ := first.call(http.MethodPost, "/rollcall/v1/address/maintain?address=192.0.2.0/24")
		return status == http.StatusOK
	})
	d.publishAndBackUp(t, "after the upgrade")
	source := d.folder // as with the chart
	if len(d.members) == 1 {
		source = first.saveBackup(t)
	}
	hasNewFormat := d.hasNewFormat()
	destroy(t, d.members...)
	if hasNewFormat {
		first.Binary, first.Settings = d.released, []string{"--auth", "on", "--restore", source}
		first.startStandalone()
		d.wantRefusal(t, first, "restore")
		return
	}
	d.startAll(t, d.released, "--auth", "on", "--restore", source)
	awaitContent(t, d.members, "after the upgrade") // with the session from before
}

// logOutOfConsole begins and ends a browser's session.
func (m *member) logOutOfConsole(t *testing.T) {
	t.Helper()
	browser := caller
	browser.Jar, _ = cookiejar.New(nil) // never fails
	for _, step := range [][2]string{{"login?cookie=true&username=nacos&password=" + url.QueryEscape(m.Password), `"nacos"`}, {"logout", `"ended":true`}} {
		_, body, err := m.send(&browser, http.MethodPost, "/rollcall/v1/"+step[0])
		if !strings.Contains(string(body), step[1]) {
			t.Fatalf("%s: %s, %v", step[0], body, err)
		}
	}
}

func (d *downgrade) withBackup(t *testing.T) {
	file := d.members[0].saveBackup(t)
	d.upgradeAll(t)
	for _, m := range d.members {
		m.Dir = t.TempDir()
	}
	d.startAll(t, d.released, "--restore", file)
	awaitContent(t, d.members, "before the upgrade")
}

func (d *downgrade) withRecovery(t *testing.T) {
	d.upgradeAll(t)
	first := d.members[0]
	isOlder := d.hasNewFormat()
	content := useCopy(first)
	recovery := exec.CommandContext(t.Context(), d.released, "members", "recover", "--data-dir", first.Dir, "--voters", directoryID(t, first.Dir))
	if out, err := recovery.CombinedOutput(); err != nil {
		t.Fatalf("members recover: %v: %s", err, out)
	}
	for _, m := range d.members {
		if m != first {
			m.Dir = t.TempDir()
		}
		m.Binary = d.released
		m.start()
		m.Await()
	}
	if isOlder {
		until(t, "the hold", func() bool { return first.HasLogged("this server is on hold") })
		until(t, "the confirmation of the older data", func() bool {
			return exec.CommandContext(t.Context(), d.released, "settings", "apply", "-s", first.address(), "--yes").Run() == nil
		})
	}
	awaitContent(t, d.members, content)
}

func (m *member) awaitThreeVoters(t *testing.T) {
	t.Helper()
	until(t, "three voters", func() bool {
		var list opsv1.Members
		m.get(t, "/rollcall/v1/members", &list)
		return len(list.Members) == 3 && list.Tolerates == 1
	})
}

// saveBackup returns the path of a new backup.
func (m *member) saveBackup(t *testing.T) string {
	t.Helper()
	status, backup := m.call(http.MethodGet, "/rollcall/v1/backup")
	file := filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(file, backup, 0o600); err != nil || status != http.StatusOK {
		t.Fatalf("backup: status %d, %v", status, err)
	}
	return file
}

// directoryID returns the ID of the server to which a data directory belongs.
func directoryID(t *testing.T, dir string) string {
	t.Helper()
	var format struct{ ID string }
	if err := json.Unmarshal([]byte(readText(t, filepath.Join(dir, "format.json"))), &format); err != nil {
		t.Fatal(err)
	}
	return format.ID
}
