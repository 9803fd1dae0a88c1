//go:build integration && unix

package examples

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/processtest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// production is the cluster at the end of docs/cluster.md. The test changes only addresses, folders and the public key, and
// starts the processes in place of systemd.
type production struct {
	t         *testing.T
	binary    string
	home      string // of the operator. Its folder secrets stands for /etc/rollcall
	backups   string
	webhook   string
	alertPath atomic.Value // of the webhook's last request
	hosts     []string
	local     *strings.Replacer
	members   []*processtest.Process
}

func testProduction(t *testing.T, binary string) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has several loopback addresses")
	}
	tooltest.Path(t, "openssl")
	tooltest.Path(t, "age-keygen")
	p := newProduction(t, binary)
	p.start()
	p.check()
	p.checkAccess()
	p.rotateAccounts()
	p.rotateSigningKey()
	p.rotateFiles()
	p.rotateClusterSecret()
	p.rotateBackupKey()
	p.restartWithoutShare()
	p.restore()
}

func newProduction(t *testing.T, binary string) *production {
	p := &production{t: t, binary: binary, home: t.TempDir(), backups: t.TempDir()}
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { p.alertPath.Store(r.URL.Path) }))
	t.Cleanup(webhook.Close)
	p.webhook = webhook.URL
	p.hosts = []string{servertest.OwnHost(), servertest.OwnHost(), servertest.OwnHost()}
	p.local = strings.NewReplacer(
		"10.0.0.1", p.hosts[0], "10.0.0.2", p.hosts[1], "10.0.0.3", p.hosts[2], "https://alerts.example.com", webhook.URL,
		"/etc/rollcall", filepath.Join(p.home, "secrets"), "/mnt/backups/rollcall", p.backups,
	)
	p.paste(p.block("mkdir -m 700 secrets") + "chmod 400 secrets/*; mkdir data")
	p.writeSettings("")
	for _, host := range p.hosts {
		member := processtest.New(t, "--config", filepath.Join(p.home, host+".yaml"))
		member.Binary = binary
		p.members = append(p.members, member)
	}
	return p
}

func (p *production) block(beginning string) string {
	return p.local.Replace(blockOfPage(p.t, "cluster.md", beginning))
}

// writeSettings writes the guide's file for each member, with the public key of backup.key and more lines.
func (p *production) writeSettings(more string) {
	publicKey := p.paste("age-keygen -y backup.key")
	for _, host := range p.hosts {
		own := strings.NewReplacer("listen: "+p.hosts[0], "listen: "+host, "/var/lib/rollcall", filepath.Join(p.home, "data", host), "age1...", publicKey)
		write(p.t, filepath.Join(p.home, host+".yaml"), own.Replace(p.block("listen: "))+more)
	}
}

// try runs commands on the operator's machine until one fails.
func (p *production) try(commands string) (string, error) {
	env := []string{
		"PATH=" + (&server{binary: p.binary}).path(), "HOME=" + p.home, "XDG_CONFIG_HOME=" + p.home,
		"ROLLCALL_CA_FILE=secrets/cert.pem", "ROLLCALL_SERVER=https://" + strings.Join(p.hosts, ":8848,https://") + ":8848",
	}
	out, err := output(p.t, env, "sh", "-ec", "cd; umask 077\n"+commands)
	return strings.TrimSpace(out), err
}

func (p *production) paste(commands string) string {
	p.t.Helper()
	out, err := p.try(commands)
	if err != nil {
		p.t.Fatal(err, out)
	}
	return out
}

// expectFailure checks that commands fail with a message that matches pattern.
func (p *production) expectFailure(commands, pattern string) {
	p.t.Helper()
	_, err := p.try(commands)
	if _, message, _ := strings.Cut(fmt.Sprint(err), "\n"); !regexp.MustCompile(pattern).MatchString(message) {
		p.t.Errorf("%s: got %v, want a failure with %q", commands, err, pattern)
	}
}

// await repeats commands until they succeed with an output that matches pattern.
func (p *production) await(commands, pattern string) {
	p.t.Helper()
	logged := ""
	eventually(p.t, commands+" shows "+pattern, func() bool {
		got, err := p.try(commands)
		if result := fmt.Sprintln(got, err); result != logged {
			p.t.Log(result)
			logged = result
		}
		return err == nil && regexp.MustCompile(pattern).MatchString(got)
	})
}

func (p *production) start() {
	for i, member := range p.members {
		p.paste("rollcall serve --check --config " + p.hosts[i] + ".yaml")
		member.Start()
	}
	for _, member := range p.members {
		member.Await()
	}
}

func (p *production) stop() {
	for _, member := range p.members {
		member.Stop(syscall.SIGTERM)
	}
}

const threeAreUp = `(?s)((leader|voter) +up.*){3}`

// check follows the guide's step 4.
func (p *production) check() {
	p.await("rollcall backups "+p.backups, "encrypted")
	p.await(p.block("export ROLLCALL_CA_FILE"), threeAreUp+"delivered.*encrypted")
}

func (p *production) checkAccess() {
	p.expectFailure("XDG_CONFIG_HOME=stranger rollcall members", "log in|login")
	p.expectFailure("ROLLCALL_CA_FILE= rollcall ready --server http://"+p.hosts[0]+":8848", "TLS|https")
	p.expectFailure("echo 1 | rollcall users add weak --new-password-file -", "login.min-password-length")
}

func (p *production) restartWithoutShare() {
	p.stop()
	// The test cannot list a share in fstab, so a file blocks the folder.
	p.paste("mv " + p.backups + " away; touch " + p.backups)
	p.start()
	p.await("rollcall problems --json || true", opsv1.KindBackupFailing)
	p.await("echo kept | rollcall config publish orders.txt", "")
	p.paste("rm " + p.backups + "; mv away " + p.backups)
	p.await("rollcall backups "+p.backups, `B +1 .*encrypted`) // one configuration
}

// restore follows "The production cluster" in docs/backups.md.
func (p *production) restore() {
	p.stop()
	p.paste("mv data lost; mkdir data; cp backup.key secrets")
	p.writeSettings(p.local.Replace(blockOfPage(p.t, "backups.md", "restore: ")))
	p.start()
	p.check()
	p.await("rollcall config get orders.txt", "^kept$")

	p.paste("rm secrets/backup.key")
	p.writeSettings("")
	p.restartInTurn()
}

func (p *production) restartInTurn() {
	for _, member := range p.members {
		member.Stop(syscall.SIGTERM)
		member.Start()
		member.Await()
		p.await("rollcall members", threeAreUp)
	}
}
