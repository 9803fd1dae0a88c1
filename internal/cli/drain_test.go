package cli

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

// TestDrainWhatIsKeptAlive: an instance that stays, because a connection keeps it, stays
// without weight.
func TestDrainWhatIsKeptAlive(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	connect(t, server, "Nacos-Java-Client:v2.4.3")
	got := run(t, Process{}, "drain", "orders", "10.0.0.5:8080", "--wait", "0s", "--deregister", "-s", server.URL())
	if got.code != exitFailed || got.stdout != "" || !strings.Contains(got.stderr, "a client keeps it alive") || !strings.Contains(got.stderr, "The instance stays drained") {
		t.Errorf("got %+v", got)
	}
	all := instancesOf(t, server, "orders")
	if len(all.Instances) != 1 || all.Instances[0].Weight != 0 {
		t.Errorf("the registry has %+v", all)
	}
}

func TestMaintenanceCommands(t *testing.T) {
	t.Parallel()
	runSteps(t, []string{"ROLLCALL_SERVER=" + servertest.New(t).URL()}, stopExpiry(),
		step{"maintenance", exitOK, "nothing is in maintenance"},
		step{"register orders 127.0.0.1:80", exitOK, "registered"},
		step{"weight orders 127.0.0.1:80 0.2", exitOK, "reweighed"},
		step{"drain --keep -m disk 127.0.0.1", exitFailed, "rollcall drain --keep -m disk 127.0.0.1 --accept 'last-instance public/DEFAULT_GROUP/"},
		step{"drain --yes --keep -m disk --for 2h --wait 0s 127.0.0.1", exitOK, "some clients ignore an empty list"},
		step{"register orders 127.0.0.1:81", exitOK, "registered"},
		step{"instances orders", exitOK, "drained instances are left out (2)"},
		step{"instances list orders", exitOK, "in maintenance"},
		step{"maintenance", exitOK, "disk"},
		step{"why orders 127.0.0.1:81", exitOK, "`rollcall undrain 127.0.0.1` ends the maintenance"},
		step{"undrain orders 127.0.0.1:80", exitFailed, `127.0.0.1 stays in maintenance ("disk"); to end the maintenance: rollcall undrain 127.0.0.1`},
		step{"undrain 127.0.0.1:80", exitFailed, "stays in maintenance"},
		step{"undrain -n public 127.0.0.1", exitFailed, "rollcall undrain --namespace '*' 127.0.0.1"},
		step{"drain --keep --wait 0s 127.0.0.1:81", exitOK, "127.0.0.1:81 is in maintenance"},
		step{"undrain 127.0.0.1", exitOK, "note: 127.0.0.1:81 stays in maintenance"},
		step{"instances --json orders", exitOK, `"weight": 0.2`},
		step{"drain --keep 127.0.0.9", exitOK, "127.0.0.9 is in maintenance"}, // nothing runs there, so nobody is waited for

		step{"drain --keep orders 127.0.0.1:80", exitUsage, "omit the service"},
		step{"drain -m disk 127.0.0.1", exitUsage, "add --keep"},
		step{"drain --for soon 127.0.0.1", exitUsage, "is not a duration"},
		step{"drain --for 5s orders 127.0.0.1:80", exitFailed, "waiting for the callers takes 10s; give a longer --for"},
		step{"weight orders 127.0.0.1:80 0", exitOK, "Dubbo ignores this weight"},
	)
}

// A hook that deregisters the instance of a gRPC client over HTTP must leave a trace, and must not end the drain.
func TestIgnoredDeregistration(t *testing.T) {
	t.Parallel()
	for _, api := range []string{"v1", "v2", "v3/client"} {
		t.Run(api, func(t *testing.T) { testIgnoredDeregistration(t, api) })
	}
}

func testIgnoredDeregistration(t *testing.T, api string) {
	t.Parallel()
	server := servertest.NewCluster(t, 3)[0]
	connect(t, server, "Nacos-Java-Client:v2.4.3")
	environ := []string{"ROLLCALL_SERVER=" + server.URL()}
	runSteps(t, environ, step{"drain --wait 0s orders 10.0.0.5:8080", exitOK, "drained"})
	request, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, server.URL()+"/nacos/"+api+"/ns/instance?serviceName=orders&ip=10.0.0.5&port=8080", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		t.Errorf("the deregistration gets %s", answer.Status)
	}
	runSteps(t, environ,
		step{"why orders 10.0.0.5:8080", exitOK, "A deregistration request was ignored"},
		step{"instances list orders", exitOK, "drained"},
	)
	got := run(t, Process{Environ: environ}, "history", "--kind", "deregistration-ignored")
	if strings.Count(got.stdout, "use `rollcall drain`") != 1 {
		t.Errorf("the history has %s", got.stdout)
	}
}

func TestDrainFailsIfItIsEnded(t *testing.T) {
	t.Parallel()
	for _, target := range []string{"orders 127.0.0.1:80", "--yes --for 1h 127.0.0.1", "--yes --keep 127.0.0.1"} {
		t.Run(target, func(t *testing.T) {
			t.Parallel()
			w := newWorkplace(t)
			w.run(stopExpiry().args, exitOK)
			w.run("register orders 127.0.0.1:80", exitOK)
			args := strings.Fields("drain --wait 1ms " + target)
			var held, ended heard
			if code := Run(t.Context(), Process{Args: args, Environ: w.environ, Stdout: io.Discard, Stderr: &held}); code != exitOK || strings.Contains(held.String(), "unknown") {
				t.Errorf("a drain that holds: exit code %d, %s", code, held.String())
			}
			w.run("undrain 127.0.0.1", exitOK)
			notes := writerFunc(func(line []byte) (int, error) {
				if strings.HasPrefix(string(line), "waiting") {
					w.run("undrain 127.0.0.1", exitOK)
				}
				return ended.Write(line)
			})
			code := Run(t.Context(), Process{Args: args, Environ: w.environ, Stdout: io.Discard, Stderr: notes})
			if code != exitFailed || !strings.Contains(ended.String(), "is no longer active for 127.0.0.1:80 of orders") {
				t.Errorf("a drain that was ended: exit code %d, %s", code, ended.String())
			}
		})
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestEachEntryOfTheListHasTheCommandThatEndsIt(t *testing.T) {
	t.Parallel()
	environ := []string{"ROLLCALL_SERVER=" + servertest.New(t).URL()}
	runSteps(t, environ, stopExpiry())
	for _, line := range []string{
		"register orders 127.0.0.1:80", "register stock 127.0.0.1:80", "drain --yes --wait 0s 127.0.0.1:80", "disable stock 127.0.0.1:80",
		"register -n dev -g shop --cluster east mail 127.0.0.1:81", "weight -n dev -g shop mail 127.0.0.1:81 0",
		"register --weight 0 orders 127.0.0.1:82", "register orders 127.0.0.2:80", "drain --yes --keep --wait 0s 127.0.0.2",
	} {
		runSteps(t, environ, step{line, exitOK, ""})
	}
	runSteps(t, environ,
		step{"status", exitOK, "5 out of traffic"},
		step{"maintenance", exitOK, "127.0.0.1   drained: orders and 1 more"},
		step{"maintenance", exitOK, "127.0.0.1   disabled: stock"},
		step{"maintenance", exitOK, "its client  zero-weight: orders"},
		step{"why orders 127.0.0.1:80", exitOK, "`rollcall undrain DEFAULT_GROUP@@orders 127.0.0.1:80` ends the drain"},
	)
	commands := strings.Split(run(t, Process{Environ: environ}, "maintenance").stdout, "  rollcall ")[1:]
	for done, line := range commands {
		list := run(t, Process{Environ: environ}, "maintenance").stdout
		if strings.Count(list, "  rollcall ") != 5-done {
			t.Errorf("after %d of 5 commands:\n%s", done, list)
		}
		runSteps(t, environ, step{line, exitOK, ""})
	}
	runSteps(t, environ, step{"maintenance", exitOK, "nothing is in maintenance or otherwise"})
}

func TestMachineWithSeveralNamespaces(t *testing.T) {
	t.Parallel()
	const keep = "drain --yes --wait 0s --keep "
	runSteps(t, []string{"ROLLCALL_SERVER=" + servertest.New(t).URL()}, stopExpiry(),
		step{"register -n shop orders 127.0.0.1:80", exitOK, "registered"},
		step{"register -n billing invoices 127.0.0.1:80", exitOK, "registered"},
		step{"drain --yes 127.0.0.1:80", exitFailed, "several namespaces (billing, shop)"},
		step{"drain --dry-run -n * 127.0.0.1:80", exitOK, "2 would change"},
		step{keep + "-n shop 127.0.0.1", exitOK, "in namespace billing, calls still reach 127.0.0.1:80 of invoices"},
		step{keep + "-n shop -m cache 127.0.0.1", exitOK, "is in maintenance in namespace shop; to end the maintenance: rollcall undrain --namespace shop 127.0.0.1"},
		step{keep + "127.0.0.1", exitOK, "is in maintenance;"},
		step{"undrain 127.0.0.1", exitOK, `note: 127.0.0.1 stays in maintenance in namespace shop ("cache")`},
		step{"undrain -n shop 127.0.0.1", exitOK, `the maintenance of 127.0.0.1 in namespace shop ("cache") has ended`},
		step{keep + "-n shop 127.0.0.9", exitOK, ""},
		step{"undrain 127.0.0.9", exitFailed, "rollcall undrain --namespace shop 127.0.0.9"},
	)
}

func TestImportTakesTheKeptWeight(t *testing.T) {
	t.Parallel()
	source, target := servertest.New(t), servertest.New(t)
	runSteps(t, []string{"ROLLCALL_SERVER=" + source.URL()}, stopExpiry(),
		step{"register --persistent --weight 3 orders 127.0.0.1:80", exitOK, "registered"},
		step{"drain --yes --keep --wait 0s 127.0.0.1", exitOK, "is in maintenance"},
	)
	runSteps(t, []string{"ROLLCALL_SERVER=" + target.URL()}, stopExpiry(), step{"import --from " + source.URL(), exitOK, "is not copied"})
	if got := instancesOf(t, target, "orders").Instances; len(got) != 1 || got[0].Weight != 3 {
		t.Errorf("the target has %+v", got)
	}
}
