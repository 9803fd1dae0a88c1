//go:build linux

package deployments

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

var (
	binary    = flag.String("rollcall", "", "the absolute `path` of the program to test; without it, TestDeployments is skipped")
	logs      = flag.String("logs", os.TempDir(), "the `folder` for the output of the applications")
	guidePage = flag.String("guide", "../../docs/deploy.md", "the `page` whose commands are run")
)

func TestDeployments(t *testing.T) {
	if *binary == "" {
		t.Skip("make test-deployments runs this test")
	}
	g := readGuide(t, *guidePage)
	s := newShop(t, *binary, *logs)
	t.Run("applications", s.testApplications)
	for _, step := range []struct {
		name   string
		deploy func(*testing.T, guide) error
		// roundPause is the time between two rolling restarts of the members, or 0 if they do not restart.
		roundPause time.Duration
	}{
		{"restart", s.restartProviders(syscall.SIGTERM), 0},
		{"restart-killed", s.restartProviders(syscall.SIGKILL), 0},
		{"restart-with-members", s.restartProviders(syscall.SIGTERM), calmPause},
		{"two-protocols", s.restartAfterPlainDrain, 0},
		{"maintenance", s.maintainMachine, 0},
		{"maintenance-with-members", s.maintainMachine, memberPause},
		{"prestop", s.replacePod, memberPause},
		{"last-pod", s.evictLastPod, 0},
	} {
		t.Run(step.name, func(t *testing.T) {
			deploy := func() error { return step.deploy(t, g) }
			if step.roundPause > 0 {
				s.countCalls(t, func() error { return s.whileMembersRestart(t, step.roundPause, deploy) })
			} else {
				s.countCalls(t, deploy)
			}
		})
	}
	t.Run("no-drain", func(t *testing.T) { s.testWithoutDrain(t, g) })
	t.Run("gateway-lost", s.testGatewayLost)
	t.Run("bad-config", s.testBadConfig)
	t.Run("crash", s.testCrash)
	t.Run("loops", func(t *testing.T) { s.testLoops(t, g) })
}

// countCalls runs a deployment under load. No call may fail or reach a drained process, nobody may be
// alerted, and in the end every process must get calls again.
func (s *shop) countCalls(t *testing.T, deploy func() error) {
	t.Helper()
	s.settle(t)
	began := time.Now()
	l := startLoad(t.Context(), s.gateway.address(), usualRate)
	defer func() {
		l.end()
		late := s.countLateCalls(t)
		t.Logf("RESULT: %d of %d requests failed; %d calls reached a drained process", len(l.failures), l.sent, late)
		if len(l.failures) > 0 {
			t.Errorf("the first failed requests:\n%s", strings.Join(l.failures[:min(len(l.failures), 20)], "\n"))
		}
		for _, m := range s.webhook.openedSince(began) {
			t.Errorf("%s the webhook got %s", clock(m.received), m.text)
		}
	}()
	if err := deploy(); err != nil {
		t.Fatal(err)
	}
	var left opsv1.MaintenanceList
	s.decode(t, &left, "maintenance")
	if len(left.Maintenance)+len(left.OutOfTraffic) > 0 {
		t.Fatalf("after the deployment, this is out of traffic: %+v", left)
	}
	s.awaitCalls(t)
}

// countLateCalls reports the calls that have reached a drained process since the last count.
func (s *shop) countLateCalls(t *testing.T) (late int) {
	t.Helper()
	for _, p := range s.programs {
		for _, outage := range p.outages {
			for operation, n := range p.calls(outage) {
				t.Errorf("%d calls of %s reached %s after its drain had returned at %s", n, operation, p, clock(outage.from))
				late += n
			}
		}
		p.outages = nil
	}
	return late
}

// whileMembersRestart runs a deployment during rolling restarts of Rollcall.
func (s *shop) whileMembersRestart(t *testing.T, roundPause time.Duration, deploy func() error) (err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = deploy()
	}()
	defer func() { <-done }() // also if the test fails
	s.restartUntil(t, done, roundPause)
	<-done
	return err
}

// shell runs a line of the guide on a machine, and logs its output.
func shell(t *testing.T, m *machine, env []string, line ...string) error {
	began := time.Now()
	out, err := m.command(env, append([]string{"timeout", fmt.Sprint(patience.Seconds())}, line...)...).CombinedOutput()
	t.Logf("%s $ %s (%v)\n%s", clock(began), line[len(line)-1], time.Since(began).Round(time.Second), out)
	if err != nil {
		return fmt.Errorf("%s: %w", line[len(line)-1], err)
	}
	return nil
}

// paste runs a block of the guide on a machine, as the deployer. The command systemctl calls the given function.
func (s *shop) paste(t *testing.T, m *machine, block string, systemctl func() error) error {
	return s.pasteWith(t, m, block, "systemctl", func([]string) error { return systemctl() })
}

// pasteWith is like paste, with a stand-in for any command.
func (s *shop) pasteWith(t *testing.T, m *machine, block, command string, standIn func(args []string) error) error {
	listener, err := net.Listen("tcp", "10.0.0.1:0")
	if err != nil {
		return err
	}
	server := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := standIn(strings.Fields(r.FormValue("args"))); err != nil {
			t.Error(err)
			w.WriteHeader(http.StatusInternalServerError)
		}
	})}
	go func() { _ = server.Serve(listener) }() // it ends with Close
	defer server.Close()
	dir := t.TempDir()
	script := "#!/bin/sh\nexec curl -fsS --data-urlencode \"args=$*\" http://" + listener.Addr().String()
	if err := os.WriteFile(filepath.Join(dir, command), []byte(script), 0o700); err != nil {
		return err
	}
	path := "PATH=" + dir + ":" + s.dir + ":" + os.Getenv("PATH")
	return shell(t, m, append(s.env("deployer"), path), "sh", "-c", block)
}

// restartProviders returns a deployment that restarts every provider by the guide. The applications are deployed at
// the same time, as by different teams.
func (s *shop) restartProviders(signal syscall.Signal) func(*testing.T, guide) error {
	return func(t *testing.T, g guide) error {
		var teams errgroup.Group
		for _, name := range []string{"prices", "stock", "orders"} {
			teams.Go(func() error {
				for _, p := range s.named(name) {
					if err := s.restartProcess(t, g, p, signal, &teams); err != nil {
						return err
					}
				}
				return nil
			})
		}
		return teams.Wait()
	}
}

// restartProcess restarts one process. Like systemd, it does not wait for the start, so the command of
// the guide must do that. It adds the start to starts.
func (s *shop) restartProcess(t *testing.T, g guide, p *program, signal syscall.Signal, starts *errgroup.Group) error {
	names := strings.NewReplacer("10.0.0.7:8080", p.address(), "orders", p.name)
	return s.paste(t, p.machine, names.Replace(g.restart), func() error {
		if err := p.stopDrained(signal); err != nil {
			return err
		}
		starts.Go(func() error { return s.start(t, p) })
		return nil
	})
}

// restartAfterPlainDrain restarts a provider with two protocols. Nothing but its deregistration ends the drain.
func (s *shop) restartAfterPlainDrain(t *testing.T, _ guide) error {
	p := s.named("prices")[0]
	return s.paste(t, p.machine, "rollcall drain "+p.address()+" && systemctl restart prices", func() error {
		if err := p.stopDrained(syscall.SIGTERM); err != nil {
			return err
		}
		return s.start(t, p)
	})
}

// stopDrained stops a process whose drain has just returned.
func (p *program) stopDrained(signal syscall.Signal) error {
	drained := time.Now()
	time.Sleep(lingering)
	if err := p.stop(signal); err != nil {
		return err
	}
	p.outages = append(p.outages, period{drained, time.Now()})
	return nil
}

const (
	// lingering is how long a drained process keeps running, so that its log shows late calls. Dubbo
	// would hide them by a retry at another process.
	lingering = 3 * time.Second
	// cacheTime is longer than the time for which Spring Cloud keeps a list.
	cacheTime = 40 * time.Second
)

// maintainMachine maintains a machine with three programs by the guide.
func (s *shop) maintainMachine(t *testing.T, g guide) error {
	script := strings.ReplaceAll(g.reboot+" && "+g.undrain, "10.0.0.7", s.shared.ip)
	return s.paste(t, s.shared, script, func() error { return s.reboot(t, s.on(s.shared)) })
}

// reboot restarts programs whose drain has just returned. The first is killed. They then run for long
// enough that callers would find them.
func (s *shop) reboot(t *testing.T, programs []*program) error {
	drained := time.Now()
	time.Sleep(lingering)
	var stops errgroup.Group
	stops.Go(func() error { return programs[0].stop(syscall.SIGKILL) })
	for _, p := range programs[1:] {
		stops.Go(func() error { return p.stop(syscall.SIGTERM) })
	}
	if err := errors.Join(stops.Wait(), s.start(t, programs...)); err != nil {
		return err
	}
	time.Sleep(cacheTime)
	for _, p := range programs {
		p.outages = append(p.outages, period{drained, time.Now()})
	}
	return nil
}

// replacePod does what the kubelet does: it runs the hook, sends SIGTERM, and starts the next process at
// the same address. The first member stands for the Service, so the hook also meets its restart.
func (s *shop) replacePod(t *testing.T, g guide) error {
	const kubectl = "kubectl() { cat token; }\n"
	name := filepath.Base(t.Name())
	create := exec.Command("sh", "-c", kubectl+strings.Replace(g.token, "prestop", name, 1))
	create.Env = s.env("nacos")
	create.Dir = t.TempDir()
	token, err := create.Output()
	if err != nil {
		return fmt.Errorf("%s: %w", g.token, err)
	}
	hook := slices.Clone(g.preStop)
	for n := range hook {
		hook[n] = strings.ReplaceAll(hook[n], "rollcall.rollcall:8848", s.servers[0])
	}
	began := time.Now()
	if err := shell(t, s.pod, []string{"POD_IP=" + s.pod.ip, "DRAIN_TOKEN=" + strings.TrimSpace(string(token))}, hook...); err != nil {
		return err
	}
	p := s.on(s.pod)[0]
	if err := p.stopDrained(syscall.SIGTERM); err != nil {
		return err
	}
	t.Logf("the hook and the shutdown took %v of %v", time.Since(began).Round(time.Second), g.gracePeriod)
	return s.start(t, p)
}

// evictLastPod leaves stock with one process, and then starts its hook and its replacement at the same time.
func (s *shop) evictLastPod(t *testing.T, g guide) error {
	replacement := s.named("stock")[0]
	err := s.paste(t, replacement.machine, "rollcall drain "+replacement.address()+" && systemctl stop stock", func() error {
		return replacement.stopDrained(syscall.SIGTERM)
	})
	if err != nil {
		return err
	}
	var kubelets errgroup.Group
	kubelets.Go(func() error { return s.replacePod(t, g) })
	kubelets.Go(func() error { return s.start(t, replacement) })
	return kubelets.Wait()
}
