package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

func TestChangeInstance(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	for _, tt := range []struct {
		args string
		code int
		want string // of both outputs
	}{
		{"register orders 10.0.0.7:80 --persistent --metadata zone=a --metadata old=1", exitOK, "registered"},
		{"disable orders 10.0.0.7:80", exitOK, "changed 10.0.0.7:80 in orders"},
		{"label orders 10.0.0.7:80 zone=b new=x=y old-", exitOK, "changed 10.0.0.7:80 in orders"},
		{"label orders 10.0.0.7:80 new", exitUsage, `"new" is invalid; use KEY=VALUE`},
		{"label orders 10.0.0.7:80 =x", exitUsage, `"=x" has no key`},
		{"disable orders 10.0.0.8:80", exitFailed, "there is no instance 10.0.0.8"},
		{"disable orders 10.0.0.7:80 --cluster b", exitFailed, "there is no instance 10.0.0.7, port 80, in cluster b"},
	} {
		got := run(t, Process{}, append(strings.Fields(tt.args), "-s", server.URL())...)
		if got.code != tt.code || !strings.Contains(got.stdout+got.stderr, tt.want) {
			t.Errorf("%s: %+v, want %d, %q", tt.args, got, tt.code, tt.want)
		}
	}
	state := func() string {
		i := instancesOf(t, server, "orders").Instances[0]
		return fmt.Sprint(i.Enabled, i.Metadata)
	}
	if got, want := state(), "false map[new:x=y zone:b]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := run(t, Process{}, "enable", "orders", "10.0.0.7:80", "-s", server.URL()); got.code != exitOK || !strings.HasPrefix(state(), "true") {
		t.Errorf("enable: %+v, then %s", got, state())
	}
}
