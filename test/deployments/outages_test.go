//go:build linux

package deployments

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// testApplications checks that each JVM counts once, and has its own configuration and no neighbour's.
func (s *shop) testApplications(t *testing.T) {
	s.settle(t)
	t.Log("\n" + s.rollcall(t, "applications"))
	var list opsv1.Applications
	s.decode(t, &list, "applications")
	names := sortedNames(list.Applications)
	// The connection of a Dubbo consumer has no name without -Dproject.name, and orders has neighbours.
	callers := map[string][]string{
		"gateway": nil,
		"orders":  {"gateway"},
		"prices":  {"10.0.0.11", "10.0.0.12"},
		"stock":   {"10.0.0.11", "10.0.0.12", "gateway", "orders"},
	}
	if want := slices.Sorted(maps.Keys(callers)); !slices.Equal(names, want) {
		t.Errorf("the applications are %q, want %q", names, want)
	}
	for name, wantCallers := range callers {
		t.Log("\n" + s.rollcall(t, "applications", name))
		var a struct {
			Processes []struct{ State string }
			Callers   []opsv1.ApplicationSummary
			Configs   []opsv1.ApplicationConfig
		}
		s.decode(t, &a, "applications", name)
		processes := len(s.named(name))
		if got := sortedNames(a.Callers); len(a.Processes) != processes || !slices.Equal(got, wantCallers) {
			t.Errorf("%s has %d processes and the callers %q, want %d and %q", name, len(a.Processes), got, processes, wantCallers)
		}
		listeners := make(map[string]int)
		for _, c := range a.Configs {
			if strings.HasSuffix(c.DataID, ".yaml") || strings.HasSuffix(c.DataID, ".migration") {
				listeners[c.DataID] = len(c.Listeners)
			}
		}
		want := map[string]int{name + ".yaml": processes}
		if name != "gateway" { // Dubbo's own client listens to this and to many others
			want[name+".migration"] = processes
		}
		if !maps.Equal(listeners, want) {
			t.Errorf("the configurations of %s have the listeners %v, want %v", name, listeners, want)
		}
	}
}

func sortedNames(applications []opsv1.ApplicationSummary) (names []string) {
	for _, a := range applications {
		names = append(names, a.Application)
	}
	slices.Sort(names)
	return names
}

func (s *shop) decode(t *testing.T, answer any, args ...string) {
	t.Helper()
	if err := json.Unmarshal([]byte(s.rollcall(t, append(args, "--json")...)), answer); err != nil {
		t.Fatal(err)
	}
}

// stopAll ends all processes of an application, and returns when that began.
func (s *shop) stopAll(t *testing.T, name string, signal syscall.Signal) time.Time {
	t.Helper()
	began := time.Now()
	for _, p := range s.named(name) {
		if err := p.stop(signal); err != nil {
			t.Fatal(err)
		}
	}
	return began
}

// testGatewayLost kills the only process of an application that has no callers.
func (s *shop) testGatewayLost(t *testing.T) {
	s.settle(t)
	s.rollcall(t, "must-run", "gateway")
	m := s.webhook.awaitCritical(t, s.stopAll(t, "gateway", syscall.SIGKILL), "gateway")
	if strings.Contains(m.text, "rollback") {
		t.Error("the message blames a configuration")
	}
}

// testBadConfig stops an application in order, and lets its next starts fail. Its neighbours have a
// newer configuration, which does no harm.
func (s *shop) testBadConfig(t *testing.T) {
	s.settle(t)
	s.rollcall(t, "config", "publish", "orders.yaml", writeFile(t, s.dir, "orders.yaml", "quantity: two\n"))
	defer s.publish(t, "orders")
	s.rollcall(t, "config", "publish", "--wait", "stock.yaml", writeFile(t, s.dir, "stock.yaml", "available: 100 # counted\n"))
	stopped := s.stopAll(t, "orders", syscall.SIGTERM)
	for _, p := range s.named("orders") {
		if err := s.start(t, p); !errors.Is(err, errEnded) {
			t.Fatalf("the start of %s with a bad configuration: %v", p, err)
		}
	}
	m := s.webhook.awaitCritical(t, stopped, "orders")
	if want := "rollcall config rollback --namespace prod orders.yaml 1"; m.Data.Command != want {
		t.Errorf("the message has the command %q, want %q", m.Data.Command, want)
	}
	if strings.Contains(m.text, "stock.yaml") {
		t.Error("the message names the configuration of a neighbour")
	}
}

// testCrash kills a Dubbo provider just after its neighbour on both machines has got a new configuration.
func (s *shop) testCrash(t *testing.T) {
	s.settle(t)
	s.rollcall(t, "config", "publish", "--wait", "orders.yaml", writeFile(t, s.dir, "orders.yaml", "quantity: 2 # packets\n"))
	m := s.webhook.awaitCritical(t, s.stopAll(t, "prices", syscall.SIGKILL), "prices")
	if strings.Contains(m.text, "rollback") || strings.Contains(m.text, "orders.yaml") {
		t.Error("the message blames a configuration")
	}
}
