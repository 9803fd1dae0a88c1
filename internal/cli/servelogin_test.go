package cli

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

func TestServeKeepsTheFirstPasswordOutOfTheLog(t *testing.T) {
	t.Parallel()
	s := startServe(t, Process{})
	address := s.stderr.waitFor(t, `ready http=(\S+)`)[1]
	file := s.stderr.waitFor(t, `random password is in a file.* file=(\S+)`)[1]
	password, err := os.ReadFile(file)
	if err != nil || strings.Contains(s.stderr.String(), strings.TrimSpace(string(password))) {
		t.Errorf("got %q, %v, want a password that is not in the log:\n%s", password, err, s.stderr)
	}
	if got := run(t, Process{}, "config", "list", "-s", address); got.code != exitFailed || !strings.Contains(got.stderr, "requires a login") {
		t.Errorf("without a login: %+v", got)
	}
	if got := run(t, Process{}, "config", "list", "-s", address, "--user", "nacos", "--password-file", file); got.code != exitOK {
		t.Errorf("with the file: %+v", got)
	}
}

// A proxy can open a loopback address to everybody, so the address decides nothing.
func TestOnlyAuthOffRemovesTheLoginOfAServerWithUsers(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		flag string
		code int
		text string
	}{
		{"--http-trusted-proxies=127.0.0.1/32", exitFailed, "requires a login"},
		{"--auth=off", exitOK, ""},
	} {
		earlier := servertest.New(t, withLogin)
		earlier.Stop(t)
		address := startServe(t, Process{}, "--data-dir", earlier.DataDir(), tt.flag).stderr.waitFor(t, `ready http=(\S+)`)[1]
		if got := run(t, Process{}, "config", "list", "-s", address); got.code != tt.code || !strings.Contains(got.stderr, tt.text) {
			t.Errorf("%s, without a login: got %+v, want exit code %d", tt.flag, got, tt.code)
		}
	}
}

func TestCheckSaysThatLoopbackNeedsALogin(t *testing.T) {
	t.Parallel()
	earlier := servertest.New(t, withLogin)
	earlier.Stop(t)
	for flag, warns := range map[string]bool{
		"--listen=127.0.0.1:0": true, "--listen=0.0.0.0:0": false, "--auth=on": false, "--auth=off": false, "--data-dir=" + t.TempDir(): false,
	} {
		got := run(t, Process{}, "serve", "--check", "--data-dir", earlier.DataDir(), flag)
		if got.code != exitOK || strings.Contains(got.stdout, "\nwarning: auth is not set") != warns {
			t.Errorf("%s: got %+v, want a warning: %t", flag, got, warns)
		}
	}
}

func TestServeNeedsAuthForDataWithoutUsers(t *testing.T) {
	t.Parallel()
	open := servertest.New(t)
	open.Stop(t)
	for _, flag := range []string{"--check", "--listen=127.0.0.1:0"} {
		got := run(t, Process{}, "serve", "--data-dir", open.DataDir(), flag)
		lacks := func(word string) bool { return !strings.Contains(got.stderr, word) }
		if got.code != exitUsage || slices.ContainsFunc([]string{open.DataDir(), "to off", "to anonymous", "to on"}, lacks) || !lacks("Go program") {
			t.Errorf("%s: got %+v, want a usage error with the three values", flag, got)
		}
	}
	startServe(t, Process{}, "--data-dir", open.DataDir(), "--auth", "on").stderr.waitFor(t, `ready .* auth=on`)
}

// memberFlags returns the flags of a member at the first address, which joins all addresses.
func memberFlags(t *testing.T, addresses ...string) []string {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has several loopback addresses")
	}
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(strings.Repeat("secret of this test ", 2)), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := []string{"--cluster-listen", addresses[0], "--cluster-secret-file", secret}
	if len(addresses) > 1 {
		flags = append(flags, "--join", strings.Join(addresses, ","))
	}
	return flags
}

func newMemberAddress() string { return servertest.OwnHost() + ":17848" }

func TestFoundersNameTheMemberWithThePassword(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("a cluster needs seconds to start and stop")
	}
	addresses := []string{newMemberAddress(), newMemberAddress(), newMemberAddress()}
	var members []*started
	var files []string
	for i := range addresses {
		dir := t.TempDir()
		flags := memberFlags(t, slices.Concat(addresses[i:], addresses[:i])...)
		members = append(members, startServe(t, Process{}, append(flags, "--bootstrap-expect", "3", "--data-dir", dir)...))
		files = append(files, filepath.Join(dir, "initial-admin-password"))
	}
	var holders []int
	for i, m := range members {
		m.stderr.waitFor(t, `ready http=`)
		if _, err := os.Stat(files[i]); err == nil {
			holders = append(holders, i)
		}
	}
	if len(holders) != 1 {
		t.Fatalf("the members %v have a password, want one", holders)
	}
	for _, m := range members {
		address := m.stderr.waitFor(t, `ready http=(\S+)`)[1]
		named := m.stderr.waitFor(t, `file[= ](\S+-password) (?:of the )?member[= ]([\d.:]+)`)
		if named[1] != files[holders[0]] || named[2] != addresses[holders[0]] {
			t.Errorf("the log names %q, want the member %d", named[1:], holders[0])
		}
		if got := run(t, Process{}, "users", "-s", address, "--user", "nacos", "--password-file", named[1]); got.code != exitOK {
			t.Errorf("a login with the file: %+v", got)
		}
	}
}

func TestJoiningMemberNeedsNoAuthAndResetsNothing(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("a cluster needs seconds to start and stop")
	}
	first := newMemberAddress()
	startServe(t, Process{}, append(memberFlags(t, first), "--auth", "off")...).stderr.waitFor(t, `ready http=`)
	dir := t.TempDir()
	second := startServe(t, Process{}, append(memberFlags(t, newMemberAddress(), first), "--data-dir", dir)...)
	second.stderr.waitFor(t, `ready .* auth=on`)

	stale := Process{Environ: []string{"ROLLCALL_ADMIN_PASSWORD=a password of last year"}}
	third := startServe(t, stale, append(memberFlags(t, newMemberAddress(), first), "--reset-admin")...)
	address := third.stderr.waitFor(t, `ready http=(\S+)`)[1]
	if got := run(t, Process{}, "users", "-s", address, "--user", "nacos", "--password-file", filepath.Join(dir, "initial-admin-password")); got.code != exitOK {
		t.Errorf("a login with the first password: %+v", got)
	}
}
