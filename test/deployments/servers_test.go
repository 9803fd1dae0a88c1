//go:build linux

package deployments

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/test/processtest"
)

// serverMachine is the machine of one member of the production cluster. A folder stands for its file system.
type serverMachine struct {
	*processtest.Process
	site  *production
	ip    string
	local *strings.Replacer // adapts the manual's paths, and leaves out its changes of user
}

// newServerMachine follows steps 2 and 3 of the guide "In production". backups stands for the mounted share.
func newServerMachine(t *testing.T, site *production, ip, backups string) *serverMachine {
	t.Helper()
	root := t.TempDir()
	etc := filepath.Join(root, "etc", "rollcall")
	if err := os.MkdirAll(etc, 0o700); err != nil {
		t.Fatal(err)
	}
	m := &serverMachine{site: site, ip: ip, local: strings.NewReplacer(
		"/etc/", root+"/etc/", "/var/", root+"/var/", "/mnt/backups", backups, "mountpoint", "test -d",
		"sudo ", "", "-o rollcall ", "", "runuser -u rollcall -- ", "", "systemctl ", "echo systemctl ",
	)}
	own := strings.NewReplacer("listen: 10.0.0.1", "listen: "+ip, "age1...", strings.TrimSpace(site.paste(t, "age-keygen -y backup.key")))
	m.Process = processtest.New(t, "--config", writeFile(t, etc, "rollcall.yaml", m.local.Replace(own.Replace(site.guide.settings))))
	m.Binary = *binary
	m.paste(t, blockWith(t, readFile(t, *productionPage), "systemctl enable"))
	return m
}

var serviceCommand = regexp.MustCompile(`(?m)^systemctl (restart|reload) rollcall$`)

// paste runs a script on the machine, and then does what the script has asked of systemd.
func (m *serverMachine) paste(t *testing.T, script string) {
	t.Helper()
	switch asked := serviceCommand.FindStringSubmatch(m.site.paste(t, m.local.Replace(script))); {
	case asked == nil:
	case asked[1] == "reload":
		m.Signal(syscall.SIGHUP)
	default:
		m.Stop(syscall.SIGTERM)
		m.Start()
	}
}

// about returns a command of the operator with this member in place of the manual's example.
func (m *serverMachine) about(command string) string {
	return strings.NewReplacer("10.0.0.1", m.ip, "OLD_ID", `"$(rollcall members | awk '$3 == "`+m.ip+`:7848" {print $1}')"`).Replace(command)
}
