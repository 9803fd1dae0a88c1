package cli

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

func TestReset(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	for _, tt := range []struct {
		args string
		code int
		want string // of both outputs
	}{
		{"register orders 10.0.0.7:80 --persistent --weight 3", exitOK, "registered 10.0.0.7:80 in orders"},
		{"drain orders 10.0.0.7:80 --wait 0s", exitOK, "drained 10.0.0.7:80 in orders"},
		{"why orders 10.0.0.7:80", exitOK, "An operator has overridden the registered values: drained."},
		{"reset orders 10.0.0.7:80", exitOK, "reset 10.0.0.7:80 in orders"},
		{"reset orders 10.0.0.7:80", exitFailed, "there is no override for 10.0.0.7:80"},
	} {
		got := run(t, Process{}, append(strings.Fields(tt.args), "-s", server.URL())...)
		if got.code != tt.code || !strings.Contains(got.stdout+got.stderr, tt.want) {
			t.Errorf("%s: %+v, want %d, %q", tt.args, got, tt.code, tt.want)
		}
	}
	if i := instancesOf(t, server, "orders").Instances[0]; i.Weight != 3 || i.Override != nil {
		t.Errorf("after the reset: %+v", i)
	}
}
