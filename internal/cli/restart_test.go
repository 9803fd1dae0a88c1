//go:build unix

package cli

import (
	"net"
	"os"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestRestartWaitsForANewConnection(t *testing.T) {
	t.Parallel()
	members := servertest.NewCluster(t, 3)
	connect(t, members[0], "Nacos-Java-Client:v2.4.3")
	environ := []string{"ROLLCALL_SERVER=" + members[1].URL()}
	const drain = "drain --yes --wait 0s 10.0.0.5:8080"
	runSteps(t, environ,
		step{"drain 10.0.0.5:8080 -- echo -n hello", exitFailed, "your command was not run. 10.0.0.5:8080 is not drained:"},
		step{drain + " -- no-such-program", exitFailed, "Nothing was drained or run"},
		step{drain + " --dry-run -- false", exitOK, "1 would change"},
		step{drain + " --keep -- true", exitUsage, "cannot be combined with -- COMMAND"},
		step{drain + " --start-timeout 1s", exitUsage, "this flag needs a command"},
		step{"drain orders 10.0.0.5:8080 -- true", exitUsage, "cannot be combined with a service name"},
		step{"drain --wait 0s orders -- 10.0.0.5:8080", exitOK, "drained"},
		step{"undrain 10.0.0.5:8080", exitOK, "1 changed"},
		step{drain + " -- false", exitFailed, "exit status 1. 10.0.0.5:8080 is still drained; to end the drain: rollcall undrain 10.0.0.5:8080"},
		step{drain + " --start-timeout 1ms -- true", exitFailed, "over its old connection. 10.0.0.5:8080 is still drained"},
	)
	interrupted := startWith(t, environ, strings.Fields("drain --wait 1h 10.0.0.5:8080 -- true")...)
	interrupted.waitFor("waiting 1h")
	interrupted.signals <- os.Interrupt
	interrupted.waitFor("Your command was not run. 10.0.0.5:8080 is still drained")

	restart := startWith(t, environ, strings.Fields(drain+" -- expr 1000 + 234")...)
	restart.waitFor("1234\n")
	connect(t, members[2], "Nacos-Java-Client:v2.4.3")
	restart.waitFor("10.0.0.5:8080 is back in traffic")
	if failed, done := <-interrupted.code, <-restart.code; failed != exitFailed || done != exitOK {
		t.Errorf("the exit codes are %d and %d", failed, done)
	}
	runSteps(t, environ, step{"maintenance", exitOK, "nothing is in maintenance or otherwise out of traffic"})
}

func TestRestartProbesAPersistentInstance(t *testing.T) {
	t.Parallel()
	program, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer program.Close()
	environ := []string{"ROLLCALL_SERVER=" + servertest.New(t).URL()}
	drain := "drain --yes --wait 0s " + program.Addr().String()
	runSteps(t, environ,
		step{"register --persistent db " + program.Addr().String(), exitOK, "registered"},
		step{drain + " -- true", exitOK, "is back in traffic"},
	)
	program.Close()
	waittest.Until(t, "the probe fails", func() bool { // another test may have the port for a moment
		got := run(t, Process{Environ: environ}, strings.Fields(drain+" --start-timeout 1ms -- true")...)
		return got.code == exitFailed && strings.Contains(got.stderr, "successful probe")
	})
	runSteps(t, environ, stopExpiry(), step{drain + " -- true", exitOK, "cannot tell whether the process is running"})
}

func TestRestartWarnsOfAnExpiredLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("the limit passes in real time")
	}
	t.Parallel()
	environ := []string{"ROLLCALL_SERVER=" + servertest.New(t).URL()}
	runSteps(t, environ,
		stopExpiry(),
		step{"register --persistent db 127.0.0.1:1", exitOK, "registered"},
		step{"drain --yes --wait 0s --for 10s 127.0.0.1:1 -- sleep 10", exitOK, "expired while your command was running"},
	)
}

func TestRestartSparesTheLastProcess(t *testing.T) {
	t.Parallel()
	environ := []string{"ROLLCALL_SERVER=" + servertest.New(t).URL()}
	runSteps(t, environ, stopExpiry(),
		step{"register --persistent db 127.0.0.1:1", exitOK, "registered"},
		step{"register --persistent db 127.0.0.2:1", exitOK, "registered"},
		step{"drain --wait 0s 127.0.0.1:1 -- false", exitFailed, "is still drained"},
		step{"drain --wait 0s 127.0.0.2:1 -- true", exitFailed, "1 other instance is drained; see `rollcall maintenance`"},
		step{"disable --yes 127.0.0.2:1", exitOK, "1 changed"},
		step{"drain --wait 0s 127.0.0.1:1 -- true", exitFailed, "127.0.0.1:1 is not drained:\n  - no other instance of public/DEFAULT_GROUP/db stayed"},
	)
}

func TestRestartOfAProcessThatIsDown(t *testing.T) {
	t.Parallel()
	environ := []string{"ROLLCALL_SERVER=" + servertest.New(t).URL()}
	runSteps(t, environ, stopExpiry(),
		step{"drain 127.0.0.1:1 -- true", exitFailed, "rollcall drain 127.0.0.1:1 --accept 'vacant-address 127.0.0.1:1' -- true"},
		step{"drain --yes --wait 1h --start-timeout 1ms 127.0.0.1:1 -- true", exitFailed, "is not back after 1ms"},
		step{"register --persistent db 127.0.0.1:1", exitOK, "registered"},
		step{"drain --yes -n dev 127.0.0.1:1 -- true", exitFailed, "Your command was not run"},
	)
}
