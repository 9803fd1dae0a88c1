//go:build integration && unix

package examples

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/processtest"
)

// testSites runs the servers of the Compose file as processes, with the steps of its README.
func testSites(t *testing.T, binary string) {
	text, err := os.ReadFile("sites/compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Services map[string]struct{ Command []string }
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	startSite := func(name string, local *strings.Replacer) (*processtest.Process, *server) {
		p := processtest.New(t, "--data-dir", t.TempDir(), "--auth", "on", "--listen", "127.0.0.1:0")
		p.Binary = binary
		p.Env = []string{"ROLLCALL_ADMIN_PASSWORD=" + password}
		for _, flag := range file.Services[name].Command[1:] {
			p.Flags = append(p.Flags, local.Replace(flag))
		}
		p.Start()
		return p, connect(t, binary, p.Await())
	}
	primary, east := startSite("east", strings.NewReplacer())
	token := write(t, filepath.Join(t.TempDir(), "token"), east.rollcall("tokens", "add", "--allow", "r follow", "sites"))
	follower, west := startSite("west", strings.NewReplacer("east:8848", east.address, "/run/secrets/site-token", token))
	eventually(t, "the primary knows its follower", func() bool { return strings.Contains(east.rollcall("sites"), "current") })

	content := write(t, filepath.Join(east.home, "orders.yaml"), "timeout: 30")
	east.rollcall("config", "publish", "--wait", "orders.yaml", content)
	if got := west.rollcall("config", "get", "orders.yaml"); got != "timeout: 30" {
		t.Errorf("the follower has %q", got)
	}
	if got := east.rollcall("config", "status", "orders.yaml"); !strings.Contains(got, "Site west has the newest version") {
		t.Errorf("the status does not name the follower:\n%s", got)
	}

	follower.Signal(syscall.SIGSTOP)
	publish := []string{binary, "config", "publish", "--wait-timeout", "200ms", "stock.yaml", content}
	if _, err := output(t, east.admin, publish...); err == nil || !strings.Contains(err.Error(), "west is behind") {
		t.Errorf("a wait for a follower that has stopped: %v", err)
	}
	run(t, east.admin, append(publish, "--skip-sites")...)
	follower.Signal(syscall.SIGCONT)
	// A follower that loses the primary in the middle of a copy objects to its promotion.
	eventually(t, "the follower has caught up", func() bool { return strings.Contains(east.rollcall("sites"), "current") })
	primary.Stop(syscall.SIGKILL)
	west.rollcall("sites", "promote")
	west.publish("orders.yaml", "timeout: 60")
}

// testSitesDrill runs the commands of the drill in docs/sites.md, and compares their output with the page.
func testSitesDrill(t *testing.T, binary string) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has several loopback addresses")
	}
	page, err := os.ReadFile("../docs/sites.md")
	if err != nil {
		t.Fatal(err)
	}
	_, drill, _ := strings.Cut(string(page), "\n## Drill")
	drill, _, _ = strings.Cut(drill, "\n## ")
	drill = strings.ReplaceAll(drill, "127.0.0.1", servertest.OwnHost())
	var script, want strings.Builder
	for _, block := range regexp.MustCompile("(?s)```console\n(.*?)```").FindAllStringSubmatch(drill, -1) {
		for line := range strings.Lines(block[1]) {
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				script.WriteString(command)
			} else {
				want.WriteString(line)
			}
		}
	}
	if !strings.Contains(script.String(), "sites promote") {
		t.Fatal("the page has no drill")
	}

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", script.String())
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=" + (&server{binary: binary}).path(), "HOME=" + cmd.Dir}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // the servers too
	got, err := cmd.CombinedOutput()
	ages := regexp.MustCompile(`\w+ ago`)
	if err != nil || ages.ReplaceAllString(string(got), "") != ages.ReplaceAllString(want.String(), "") {
		t.Errorf("the drill ends with %v, and prints:\n%s\nThe page has:\n%s", err, got, &want)
	}
}
