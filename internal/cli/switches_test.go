package cli

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

func TestSwitchesThatCannotBeSet(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	for args, want := range map[string]string{
		"enableStandalone off":    "enableStandalone is read-only",
		"pushCSharpVersion 1.0.0": "pushCSharpVersion is read-only",
		"healthCheckWhiteList a":  "healthCheckWhiteList is read-only",
		"tcpHealthParams {}":      "entry=batch",
	} {
		t.Run(args, func(t *testing.T) {
			t.Parallel()
			got := run(t, Process{}, append([]string{"switches", "-s", server.Addr()}, strings.Fields(args)...)...)
			if got.code != exitFailed || !strings.Contains(got.stderr, want) {
				t.Errorf("%s: %+v, want %q", args, got, want)
			}
		})
	}
}
