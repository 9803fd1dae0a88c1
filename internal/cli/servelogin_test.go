package cli

import (
	"os"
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
