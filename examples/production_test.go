//go:build integration && unix

package examples

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/processtest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// testProduction starts three members from the secrets and the settings file at the end of docs/cluster.md. It changes
// only addresses, folders and the public key, and starts the processes in place of systemd.
func testProduction(t *testing.T, binary string) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has several loopback addresses")
	}
	tooltest.Path(t, "openssl")
	tooltest.Path(t, "age-keygen")
	webhook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(webhook.Close)

	home := t.TempDir()
	share := t.TempDir()
	hosts := []string{servertest.OwnHost(), servertest.OwnHost(), servertest.OwnHost()}
	local := strings.NewReplacer(
		"10.0.0.1", hosts[0], "10.0.0.2", hosts[1], "10.0.0.3", hosts[2], "https://alerts.example.com", webhook.URL,
		"/etc/rollcall", filepath.Join(home, "secrets"), "/mnt/backups/rollcall", share,
	)
	block := func(beginning string) string { return local.Replace(blockOfPage(t, "cluster.md", beginning)) }
	env := []string{"PATH=" + (&server{binary: binary}).path(), "HOME=" + home, "XDG_CONFIG_HOME=" + home}

	pasteInto(t, home, env, block("mkdir -m 700 secrets")+"chmod 400 secrets/*")
	privateKey := filepath.Join(home, "backup.key")
	publicKey := strings.TrimSpace(run(t, nil, "age-keygen", "-y", privateKey))

	var members []*processtest.Process
	for _, host := range hosts {
		own := strings.NewReplacer("listen: "+hosts[0], "listen: "+host, "/var/lib/rollcall", t.TempDir(), "age1...", publicKey)
		settings := write(t, filepath.Join(t.TempDir(), "rollcall.yaml"), own.Replace(block("listen: ")))
		run(t, nil, binary, "serve", "--check", "--config", settings)
		member := processtest.New(t, "--config", settings)
		member.Binary = binary
		member.Start()
		members = append(members, member)
	}
	for _, member := range members {
		member.Await()
	}

	expected := regexp.MustCompile(`(?s)((leader|voter) +up.*){3}delivered.*encrypted`)
	check := block("export ROLLCALL_CA_FILE")
	eventually(t, "there is a backup", func() bool {
		list, _ := output(t, env, binary, "backups", share) // fails while the folder is empty
		return strings.Contains(list, "encrypted")
	})
	eventually(t, "the check shows "+expected.String(), func() bool {
		got, err := output(t, env, "sh", "-ec", "cd\n"+check)
		t.Log(got, err)
		return err == nil && expected.MatchString(got)
	})

	stranger := []string{"HOME=" + t.TempDir(), "XDG_CONFIG_HOME=", "ROLLCALL_CA_FILE=" + filepath.Join(home, "secrets", "cert.pem")}
	if _, err := output(t, stranger, binary, "members", "--server", "https://"+hosts[0]+":8848"); err == nil {
		t.Error("a member answers without a login")
	}
	if _, err := output(t, env, binary, "ready", "--server", "http://"+hosts[0]+":8848"); err == nil {
		t.Error("a member answers in clear text")
	}

	for _, member := range members {
		member.Stop(syscall.SIGTERM)
	}
	restored := processtest.New(t, "--listen", "127.0.0.1:0", "--auth", "on", "--data-dir", t.TempDir(), "--restore", share, "--restore-identity", privateKey)
	restored.Binary = binary
	restored.Start()
	pasteInto(t, home, env, "rollcall login --password-file secrets/admin-password nacos --server "+restored.Await())
}
