package compat

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/processtest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// The names of the commands in [prepared] that are no drivers.
const (
	previousCommand = "previous release"
	springProgram   = "spring"
	dubboProgram    = "dubbo"
)

// TestTurningLoginsOn follows "Turn on logins in a running cluster" in docs/security.md, from the previous release with auth: off.
// Each application runs twice: without credentials, and with a left-over password.
func TestTurningLoginsOn(t *testing.T) {
	all := needed(t, "go-v1", "go-v2", "node-2.6", "python-1.0", "python-3.2", "java-1.4", "java-2.5")
	withPreviousRelease(t, all, func(programs prepared) {
		f := newFleet(t, programs)
		kinds := f.applicationKinds(all)
		for _, kind := range kinds {
			f.deploy(kind, "plain", account{})
			f.deploy(kind, "left-over", account{"nacos", "of the old Nacos"})
		}
		f.expectWorking("with auth: off")

		for n := range f.members {
			f.restart(n)
			f.expectWorking(fmt.Sprint("after the restart of member ", n+1))
		}
		if removed := f.paste(t, "rollcall history -n prod --kind removed --json"); strings.Contains(removed, `"removed"`) {
			t.Errorf("the restarts have removed instances: %s", removed)
		}
		f.isStrict = true
		f.expectDubboCall(account{})
		if out, err := f.shell("rollcall anonymous close prod"); err == nil || !strings.Contains(out, "greeter-provider") {
			t.Fatalf("closing under anonymous clients: got %q and %v, want a refusal that names them", out, err)
		}
		t.Log(f.paste(t, "rollcall anonymous"))

		shop := f.addUser("shop")
		for _, kind := range kinds {
			f.deploy(kind, "logged-in", shop)
			f.remove(kind, "plain", "left-over")
			f.call()
		}
		for _, command := range []string{"rollcall anonymous close prod", "rollcall anonymous close --all"} {
			awaitText(t, command, "", func() (string, error) { f.call(); return f.shell(command) })
			f.expectWorking("after " + command)
		}
		f.expectDubboCall(shop)
		for line := range strings.Lines(f.paste(t, "rollcall history --kind access-refused --limit 1000")) {
			if strings.Contains(line, "refused") && !strings.Contains(line, "wrong password") {
				t.Errorf("a call was refused: %s", line)
			}
		}
		if _, err := f.goSDK(protocolsOfOurSDK()[0], "late", account{}); err == nil {
			t.Error("a client without credentials has registered after the closing")
		}
	})
}

// withPreviousRelease calls run in a network namespace, with the previous release, drivers, Spring Cloud and Dubbo.
func withPreviousRelease(t *testing.T, all []*driver, run func(prepared)) {
	if testing.Short() {
		t.Skip("make compat runs it: it takes minutes")
	}
	tooltest.Path(t, "openssl")
	tooltest.Path(t, "age-keygen")
	inOwnNetwork(t, func() prepared {
		programs := prepare(t, all)
		programs.Commands[previousCommand] = []string{processtest.BuildPrevious(t)}
		programs.Commands[springProgram] = springCommand(t)
		programs.Commands[dubboProgram] = dubboCommand(t)
		return programs
	}, run)
}

// fleet is a cluster with TLS in a network namespace of the test, and its applications.
type fleet struct {
	*production
	t        *testing.T
	programs prepared
	members  []*processtest.Process
	running  []*application
	// isStrict is true if no server restarts any more, so that no call may fail.
	isStrict bool
	version  int // of the configuration that all applications read
}

// newFleet starts three members of the previous release. env has further settings.
func newFleet(t *testing.T, programs prepared, env ...string) *fleet {
	t.Helper()
	f := &fleet{production: newOperator(t, programs.Binary), t: t, programs: programs}
	// Dubbo does not register a loopback address.
	f.paste(t, "ip link set lo up; for n in 1 2 3 9; do ip address add 10.0.0.$n/32 dev lo; done")
	f.paste(t, f.block(t, "mkdir -m 700 secrets")+"\nchmod 400 secrets/*\n"+
		"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=client -keyout client-key.pem -out client.pem")
	for _, ip := range []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"} {
		member := processtest.New(t, "--listen", ip+":8848", "--cluster-listen", ip+":7848", "--data-dir", t.TempDir(),
			"--join", "10.0.0.1:7848,10.0.0.2:7848,10.0.0.3:7848", "--bootstrap-expect", "3", "--cluster-secret-file", f.path("secrets/cluster-secret"),
			"--tls-cert", f.path("secrets/cert.pem"), "--tls-key", f.path("secrets/key.pem"), "--tls-mode", "both")
		member.Binary = programs.Commands[previousCommand][0]
		member.Env = append([]string{"ROLLCALL_AUTH=off"}, env...)
		member.Start()
		f.members = append(f.members, member)
		f.servers = append(f.servers, ip+":8848")
	}
	f.exports = "export ROLLCALL_CA_FILE=secrets/cert.pem ROLLCALL_SERVER=https://" + strings.Join(f.servers, ",https://") + "\n"
	f.awaitMembers()
	f.paste(t, "rollcall namespaces add prod")
	f.publishVersion()
	return f
}

func (f *fleet) awaitMembers() {
	f.t.Helper()
	for _, member := range f.members {
		member.Await()
	}
	f.await(f.t, "rollcall members 2>/dev/null | grep -cE ' (leader|voter) '", "3\n")
}

// restart replaces a member by this version with auth: anonymous.
func (f *fleet) restart(n int) {
	member := f.members[n]
	member.Stop(syscall.SIGTERM)
	member.Binary = f.programs.Binary
	member.Env = []string{"ROLLCALL_AUTH=anonymous", "ROLLCALL_ADMIN_PASSWORD_FILE=" + f.path("secrets/admin-password")}
	member.Start()
	if n == 0 {
		f.exports += "export ROLLCALL_USER=nacos ROLLCALL_PASSWORD_FILE=secrets/admin-password\n"
	}
	f.awaitMembers()
}

func (f *fleet) addUser(name string) account {
	f.paste(f.t, fmt.Sprintf("echo '%s' | rollcall users add %s --new-password-file -\n", userPassword, name)+
		fmt.Sprintf("rollcall roles add %[1]s %[1]s\nrollcall permissions add %[1]s rw 'prod:*:*'", name))
	return account{name, userPassword}
}

// fleetConfig is the data ID of the configuration that all applications read.
const fleetConfig = "shop.properties"

// publishVersion changes that configuration, and returns the new value of its only key.
func (f *fleet) publishVersion() (greeting string) {
	f.version++
	greeting = fmt.Sprint("version-", f.version)
	f.publish(f.t, configGroup, fleetConfig, "greeting="+greeting)
	return greeting
}

func (f *fleet) deploy(kind applicationKind, variant string, as account) {
	f.t.Helper()
	name := kind.name + "-" + variant
	started := kind.start(strings.ReplaceAll(name, ".", "-"), as)
	started.name = name
	f.running = append(f.running, started)
	f.awaitListed(started)
}

func (f *fleet) remove(kind applicationKind, variants ...string) {
	f.running = slices.DeleteFunc(f.running, func(a *application) bool {
		isMeant := slices.Contains(variants, strings.TrimPrefix(a.name, kind.name+"-"))
		if isMeant {
			a.stop()
		}
		return isMeant
	})
}

func (f *fleet) awaitListed(a *application) {
	f.t.Helper()
	f.await(f.t, fmt.Sprintf("rollcall instances -n prod %s | grep '%s ' | grep -w healthy", a.service, a.address), a.address)
}

// call lets each application make its calls. While servers restart, it may repeat them.
func (f *fleet) call() {
	f.t.Helper()
	for _, a := range f.running {
		if a.call == nil {
			continue
		}
		var err error
		limit := readyTimeout
		if f.isStrict {
			limit = 0
		}
		if !holds(limit, func() bool {
			if err = a.call(); err != nil {
				f.t.Logf("%s: %v", a.name, err)
			}
			return err == nil
		}) {
			f.t.Fatalf("%s: a call has failed: %v", a.name, err)
		}
	}
}

// expectWorking checks that all applications can call, are listed, and hear of a change.
func (f *fleet) expectWorking(when string) {
	f.t.Helper()
	f.call()
	greeting := f.publishVersion()
	for _, a := range f.running {
		f.awaitListed(a)
		if a.awaitGreeting != nil {
			a.awaitGreeting(greeting)
		}
	}
	f.t.Logf("%s %d applications work %s", time.Now().Format(timeOfDay), len(f.running), when)
}
