//go:build linux

package deployments

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/processtest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

const (
	namespace = "prod"
	password  = "correct horse battery"
)

// cluster is Rollcall: three members that require a login.
type cluster struct {
	dir     string // has the program and the secrets
	members []*processtest.Process
	servers []string
}

func newCluster(t *testing.T, binary string, addresses []string, webhook string) *cluster {
	t.Helper()
	c := &cluster{dir: t.TempDir()}
	if err := os.Symlink(binary, filepath.Join(c.dir, "rollcall")); err != nil {
		t.Fatal(err)
	}
	writeFile(t, c.dir, "password", password)
	secret := writeFile(t, c.dir, "secret", strings.Repeat("0123456789abcdef", 4))
	settings := writeFile(t, c.dir, "rollcall.yaml", fmt.Sprintf("notify: {targets: [{format: webhook, url: %q}]}", webhook))
	for n, address := range addresses {
		member := processtest.New(t, "--config", settings, "--auth", "on", "--data-dir", t.TempDir(),
			"--listen", address+":8848", "--cluster-listen", address+":7848", "--cluster-secret-file", secret)
		member.Binary = binary
		member.Env = []string{"ROLLCALL_ADMIN_PASSWORD=" + password}
		if n > 0 {
			member.Flags = append(member.Flags, "--join", addresses[0]+":7848")
		}
		member.Start()
		c.members = append(c.members, member)
		c.servers = append(c.servers, member.Await())
	}
	for n := range c.members {
		c.awaitReady(t, n)
	}
	c.rollcall(t, "namespaces", "add", namespace)
	return c
}

func writeFile(t *testing.T, dir, name, content string) (path string) {
	t.Helper()
	path = filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// env returns the environment in which commands and applications log in as a user.
func (c *cluster) env(user string) []string {
	return []string{
		"PATH=" + c.dir + ":" + os.Getenv("PATH"), "HOME=" + c.dir,
		"ROLLCALL_SERVER=" + strings.Join(c.servers, ","), "ROLLCALL_NAMESPACE=" + namespace,
		"ROLLCALL_USER=" + user, "ROLLCALL_PASSWORD_FILE=" + filepath.Join(c.dir, "password"),
	}
}

// command returns a command of the administrator.
func (c *cluster) command(args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(c.dir, "rollcall"), args...)
	cmd.Env = c.env("nacos")
	return cmd
}

// rollcall runs a command as the administrator, and returns its standard output.
func (c *cluster) rollcall(t *testing.T, args ...string) string {
	t.Helper()
	var notes bytes.Buffer
	cmd := c.command(args...)
	cmd.Stderr = &notes
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%q: %v\n%s%s", cmd.Args, err, out, &notes)
	}
	return string(out)
}

// addUser adds a user with permissions such as "rw prod:*:naming/*".
func (c *cluster) addUser(t *testing.T, name string, permissions ...string) {
	t.Helper()
	c.rollcall(t, "users", "add", name, "--new-password-file", filepath.Join(c.dir, "password"))
	c.rollcall(t, "roles", "add", name, name)
	for _, permission := range permissions {
		c.rollcall(t, append([]string{"permissions", "add", name}, strings.Fields(permission)...)...)
	}
}

func (c *cluster) awaitReady(t *testing.T, n int) {
	t.Helper()
	waittest.Within(t, patience, c.servers[n]+" is ready", func() bool {
		status, _, _ := get("http://" + c.servers[n] + "/readyz?strict") // it refuses connections at first
		return status == http.StatusOK
	})
}

// restart restarts a member as docs/upgrade.md says.
func (c *cluster) restart(t *testing.T, n int) {
	t.Helper()
	members := c.rollcall(t, "members")
	id := regexp.MustCompile(`(?m)^(\w+) +` + regexp.QuoteMeta(c.servers[n])).FindStringSubmatch(members)
	if id == nil {
		t.Fatalf("%s is no member:\n%s", c.servers[n], members)
	}
	t.Logf("%s restarting the member %s", clock(time.Now()), c.servers[n])
	waittest.Within(t, patience, "the clients have left the member", func() bool {
		out, err := c.command("members", "drain", id[1]).CombinedOutput()
		if err != nil { // a JVM that is starting can be too slow for the first attempt
			t.Logf("%s", out)
		}
		return err == nil
	})
	c.members[n].Stop(syscall.SIGTERM)
	c.members[n].Start()
	c.awaitReady(t, n)
}

// memberPause is the time between two restarts of members. With it, some restart falls into every
// wait of a drain and into every start of a program.
const memberPause = 8 * time.Second

// calmPause is a time between two rolling restarts in which `drain -- COMMAND` can go ahead. A provider that was moved to
// another member must first stay connected for the 40 s of the drain's wait, because a restart after a crash looks the same.
const calmPause = 50 * time.Second

// restartUntil restarts one member after another until done is closed, and each at least once.
// After the last member, it waits for roundPause.
func (c *cluster) restartUntil(t *testing.T, done <-chan struct{}, roundPause time.Duration) {
	t.Helper()
	for n := 0; ; n++ {
		pause := memberPause
		if n > 0 && n%len(c.members) == 0 {
			pause = roundPause
		}
		select {
		case <-done:
			if n >= len(c.members) {
				return
			}
		case <-time.After(pause):
		}
		c.restart(t, n%len(c.members))
	}
}
