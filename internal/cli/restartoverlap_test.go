//go:build unix

package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestSecondRestartIsRefused(t *testing.T) {
	t.Parallel()
	members := servertest.NewCluster(t, 3)
	environ := []string{"ROLLCALL_SERVER=" + members[1].URL()}
	runSteps(t, environ, stopExpiry(), step{"register --persistent db 127.0.0.1:1", exitOK, "registered"})
	const drain = "drain --yes --wait 0s "
	for _, second := range []string{"127.0.0.1:1", "--dry-run 127.0.0.1"} {
		waittest.Until(t, "the second restart is refused", func() bool { // a stalled machine can delay the keep-alives
			first := startWith(t, []string{"ROLLCALL_SERVER=" + members[0].URL()}, strings.Fields(drain+"127.0.0.1:1 -- sleep 600")...)
			first.waitFor("running sleep")
			got := run(t, Process{Environ: environ}, strings.Fields(drain+second+" -- true")...)
			first.signals <- os.Interrupt
			<-first.code
			return got.code == exitFailed && strings.Contains(got.stderr, "another restart of 127.0.0.1:1 is in progress")
		})
	}
	runSteps(t, environ, step{"maintenance", exitOK, "drained: db"})
	runSteps(t, environ, step{drain + "127.0.0.1:1 -- true", exitOK, "is back in traffic"})
}

func TestHookDoesNotReplaceTheDrainOfARestart(t *testing.T) {
	t.Parallel()
	environ := []string{"ROLLCALL_SERVER=" + servertest.New(t).URL()}
	runSteps(t, environ, stopExpiry(),
		step{"register --persistent db 127.0.0.1:1", exitOK, "registered"},
		step{"drain --yes --wait 0s 127.0.0.1:1 -- false", exitFailed, "is still drained"},
		step{"drain --wait 0s --for 1h 127.0.0.1", exitOK, "1 changed"},
	)
	if list := run(t, Process{Environ: environ}, "maintenance").stdout; strings.Count(list, "drained: db") != 2 {
		t.Errorf("want both drains in the list:\n%s", list)
	}
}
