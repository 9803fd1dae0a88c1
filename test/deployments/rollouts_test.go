//go:build linux

package deployments

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// sharedConfig is the configuration of all programs of [TestRollouts].
const sharedConfig = "stock.yaml"

// TestRollouts rolls out contents that harm only some Spring Cloud applications, and one that harms none.
func TestRollouts(t *testing.T) {
	if *binary == "" {
		t.Skip("make test-rollouts runs this test")
	}
	members := []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}
	newNetwork(t, members)
	s := &shop{cluster: newCluster(t, *binary, members, newWebhook(t).url)}
	s.addUser(t, "shop", "rw prod:*:naming/*", "r prod:*:config/*", "rw prod:mapping:config/*", "rw prod:dubbo:config/*")
	s.publish(t, "stock")

	// The steps select the programs in this order.
	addresses := []string{"10.0.0.11", "10.0.0.12", "10.0.0.13", "10.0.0.14", "10.0.0.15"}
	key := catalog.Key{Namespace: namespace, Group: "DEFAULT_GROUP", DataID: sharedConfig}
	slices.SortFunc(addresses, func(a, b string) int { return cmp.Compare(catalog.Rule{}.Rank(key, a), catalog.Rule{}.Rank(key, b)) })
	for n, name := range []string{"stock", "stock", "stock", "stock", "depot"} {
		a := *applications()[0]
		a.settings = []string{"--spring.application.name=" + name}
		s.add(t, *logs, &a, newMachine(t, addresses[n]))
	}
	newcomer, running, small := s.programs[0], s.programs[1:], s.programs[4]
	if err := newcomer.archiveClasses(); err != nil {
		t.Fatal(err)
	}
	step := func(name string, test func(*testing.T)) {
		t.Run(name, func(t *testing.T) {
			if err := s.start(t, running...); err != nil {
				t.Fatal(err)
			}
			waittest.Within(t, patience, "all programs listen", func() bool { return s.status().Current == len(running) })
			test(t)
		})
	}
	step("small-application", func(t *testing.T) {
		s.rollOut(t, "available: 1", "25", 10*time.Second, func(ctx context.Context) { s.crashWithStep(ctx, t, small) }, "stopped at 35%", "rolled back")
	})
	step("minority", func(t *testing.T) {
		s.rollOut(t, "available: 2", "75", patience, func(ctx context.Context) {
			for s.crashWithStep(ctx, t, running[0]) {
				if err := s.start(t, running[0]); err != nil {
					t.Error(err)
				}
			}
		}, "1 client ended twice in a row", "rolled back")
	})
	step("starts", func(t *testing.T) {
		s.rollOut(t, "spring.main.banner-mode: loud", "50", patience, func(ctx context.Context) {
			for s.awaitStepAt(ctx, running[0]) && errors.Is(s.start(t, newcomer), errEnded) {
				t.Logf("%s %s has failed to start", clock(time.Now()), newcomer)
			}
		}, "1 client ended twice in a row", "rolled back")
	})
	if err := newcomer.stop(syscall.SIGKILL); err != nil { // it may have started with the old content
		t.Fatal(err)
	}
	step("harmless", func(t *testing.T) {
		s.rollOut(t, "available: 3", "100", 2*time.Minute, func(ctx context.Context) {
			if s.awaitStepAt(ctx, running[0]) {
				if err := s.start(t, newcomer); err != nil {
					t.Error(err)
				}
			}
		}, "promoted")
	})
}

// rollOut runs the command beside meanwhile, whose context ends with it, and checks its output.
func (s *shop) rollOut(t *testing.T, content, steps string, hold time.Duration, meanwhile func(context.Context), wanted ...string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var beside sync.WaitGroup
	beside.Go(func() { meanwhile(ctx) })
	out, err := s.command("config", "rollout", "--steps", steps, "--hold", hold.String(), sharedConfig, writeFile(t, s.dir, "next.yaml", content)).CombinedOutput()
	cancel()
	beside.Wait()
	t.Logf("the rollout of %q: %v\n%s", content, err, out)
	for _, text := range wanted {
		if !strings.Contains(string(out), text) {
			t.Errorf("the command has not printed %q", text)
		}
	}
}

// status returns the listeners of [sharedConfig], or none if the command fails.
func (s *shop) status() (status opsv1.ConfigStatus) {
	if out, err := s.command("config", "status", "--json", sharedConfig).Output(); err == nil {
		_ = json.Unmarshal(out, &status) // the callers ask again
	}
	return status
}

// awaitStepAt waits until a program listens with the content of a step. It returns false if ctx ends first.
func (s *shop) awaitStepAt(ctx context.Context, p *program) bool {
	hasStep := func(l opsv1.ConfigListener) bool { return l.Address == p.machine.ip && l.Gray != "" && l.Current }
	for !slices.ContainsFunc(s.status().Listeners, hasStep) {
		if !sleep.For(ctx, time.Second) {
			return false
		}
	}
	return true
}

// crashWithStep kills a program 2 s after it has got the content of a step. It returns false if ctx ends first.
func (s *shop) crashWithStep(ctx context.Context, t *testing.T, p *program) bool {
	if !s.awaitStepAt(ctx, p) || !sleep.For(ctx, 2*time.Second) {
		return false
	}
	t.Logf("%s %s crashes", clock(time.Now()), p)
	if err := p.stop(syscall.SIGKILL); err != nil {
		t.Error(err)
	}
	return true
}
