package main

import (
	"bufio"
	"flag"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

var debian = flag.String("debian", "", "a folder that debootstrap made, with systemd-sysv and dbus; without it the test calls debootstrap")

// A command is a program that serves.
type command struct {
	path      string
	args, env []string
	root      string // the program's root folder; empty for that of the machine
	user      uint32 // 0 leaves it the user of the test
}

type server struct {
	cmd *exec.Cmd
	log *strings.Builder // complete when done is closed
	// done is closed when the output of the server ended.
	done chan struct{}
}

var readyLine = regexp.MustCompile(`^ready.* http=(\S+)`)

// start runs a server on free ports of the loopback interface and asks it whether it is ready.
func start(t *testing.T, c command) *server {
	t.Helper()
	cmd := exec.Command(c.path, append(c.args, "--listen", "127.0.0.1:0", "--grpc-listen", "off")...)
	cmd.Env, cmd.Dir = append([]string{}, c.env...), "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: c.root}
	if c.user != 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: c.user, Gid: c.user}
	}
	output, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s := &server{cmd: cmd, log: new(strings.Builder), done: make(chan struct{})}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	lines := bufio.NewScanner(output)
	url := ""
	for url == "" && lines.Scan() {
		s.log.WriteString(lines.Text() + "\n")
		if found := readyLine.FindStringSubmatch(lines.Text()); found != nil {
			url = found[1]
		}
	}
	if url == "" {
		t.Fatalf("the server did not become ready:\n%s", s.log)
	}
	go func() {
		defer close(s.done)
		for lines.Scan() {
			s.log.WriteString(lines.Text() + "\n")
		}
	}()
	if !strings.HasPrefix(url, "http") {
		url = "http://" + url
	}
	resp, err := http.Get(url + "/readyz")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		t.Fatalf("GET /readyz: %d %s", resp.StatusCode, body)
	}
	return s
}

func (s *server) stop(t *testing.T) {
	t.Helper()
	if err := s.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	<-s.done
	if err := s.cmd.Wait(); err != nil {
		t.Errorf("after SIGTERM the server ended with %v:\n%s", err, s.log)
	}
}

// shell runs a script and returns its output.
func shell(t *testing.T, script string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive", "LC_ALL=C")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

func need(t *testing.T, programs ...string) {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("SKIPPED: installing packages needs root")
	}
	for _, program := range programs {
		tooltest.Path(t, program)
	}
}

// tryDeb installs the package in a clean Debian, starts the server as its unit does, and
// removes the package.
func tryDeb(t *testing.T, path string) {
	root := filepath.Join(t.TempDir(), "debian")
	if *debian != "" {
		need(t)
		shell(t, `cp -a "$1" "$2"`, *debian, root)
	} else {
		need(t, "debootstrap")
		// Newer versions of systemd do not start where the kernel has cgroups of version 1.
		shell(t, `debootstrap --variant=minbase --include=systemd-sysv,dbus bookworm "$1"`, root)
	}
	shell(t, `cp "$1" "$2/rollcall.deb"`, path, root)
	inside := func(script string) string { return shell(t, `exec chroot "$1" sh -ec "$2"`, root, script) }

	inside("dpkg --unpack /rollcall.deb") // as if the machine had been switched off before the next step
	inside("dpkg --configure rollcall && dpkg --install /rollcall.deb")
	if got := inside("rollcall version"); !strings.HasPrefix(got, "rollcall "+version+",") {
		t.Errorf("rollcall version: %s", got)
	}
	if got := inside("stat -c '%U %a' /var/lib/rollcall"); got != "rollcall 700\n" {
		t.Errorf("owner and mode of the data directory: %s", got)
	}
	inside(`cd /usr/share/doc/rollcall; grep -q '^Copyright: ' copyright; gzip -t changelog.gz
		zcat changelog.Debian.gz | grep -qF "rollcall ($(dpkg-query -W -f '${Version}' rollcall))"`)
	unit, err := os.ReadFile(filepath.Join(root, "usr/lib/systemd/system/rollcall.service"))
	if err != nil {
		t.Fatal(err)
	}
	_, line, _ := strings.Cut(string(unit), "\nExecStart=")
	line, _, _ = strings.Cut(line, "\n")
	words := strings.Fields(line)
	s := start(t, command{path: words[0], args: words[1:], root: root, user: userID(t, root)})
	s.stop(t)

	inside("dpkg --remove rollcall")
	if got := inside("ls /usr/bin/rollcall 2>&1 || ls /etc/rollcall /var/lib/rollcall"); !strings.Contains(got, "rollcall.yaml") || !strings.Contains(got, "format.json") {
		t.Errorf("after the removal settings and data have to stay, got %s", got)
	}
	inside("dpkg --purge rollcall && test ! -e /etc/rollcall/rollcall.yaml && test -e /var/lib/rollcall/format.json")
	t.Run("systemd", func(t *testing.T) { trySystemd(t, root, path) })
}

// userID returns the number of the user that the package made.
func userID(t *testing.T, root string) uint32 {
	t.Helper()
	info, err := os.Stat(filepath.Join(root, "var/lib/rollcall"))
	if err != nil {
		t.Fatal(err)
	}
	return info.Sys().(*syscall.Stat_t).Uid
}

// tryRPM installs the files of the package in an empty folder. Its scripts are those of the .deb.
func tryRPM(t *testing.T, path string) {
	need(t, "rpm")
	root := t.TempDir()
	shell(t, `rpm --root "$2" --nodeps --noscripts --install "$1"`, path, root)
	if got := shell(t, `exec "$1/usr/bin/rollcall" version`, root); !strings.HasPrefix(got, "rollcall "+version+",") {
		t.Errorf("rollcall version: %s", got)
	}
	if got := shell(t, `rpm --query --package --configfiles "$1"`, path); got != "/etc/rollcall/rollcall.yaml\n" {
		t.Errorf("settings that an upgrade keeps: %s", got)
	}
	if got := shell(t, `rpm --query --package --requires "$1"`, path); !strings.Contains(got, "/usr/sbin/useradd") || strings.Contains(got, "shadow") {
		t.Errorf("the package must require useradd by its path, which all distributions share: %s", got)
	}
	shell(t, `rpm --root "$1" --noscripts --erase rollcall`, root)
	for _, folder := range []string{"etc/rollcall", "usr/share/doc/rollcall"} {
		if _, err := os.Stat(filepath.Join(root, folder)); err == nil {
			t.Errorf("/%s is left after the package was removed", folder)
		}
	}
}
