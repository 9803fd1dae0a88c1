//go:build linux

package deployments

import (
	"strings"
	"syscall"
	"testing"
	"time"
)

// warmUp is the time in which the JVMs compile their code, before calls are counted at the high rate.
const warmUp = 20 * time.Second

// testWithoutDrain measures how many requests fail if each provider is restarted with SIGTERM alone, and the callers
// have the setting of the guide. A request that meets the moment of the push may fail, but one in a hundred may not.
//
// The figure of orders is only printed. The guide advises a drain for it, because it serves HTTP and calls Dubbo.
func (s *shop) testWithoutDrain(t *testing.T, g guide) {
	s.configureCallers(t, "--"+g.callerSetting)
	defer s.configureCallers(t)
	s.settle(t)
	uncounted := startLoad(t.Context(), s.gateway.address(), highRate)
	time.Sleep(warmUp)
	uncounted.end()
	for _, name := range []string{"prices", "stock", "orders"} {
		began := time.Now()
		l := startLoad(t.Context(), s.gateway.address(), highRate)
		for _, p := range s.named(name) {
			t.Logf("%s stopping %s", clock(time.Now()), p)
			if err := p.stop(syscall.SIGTERM); err != nil {
				t.Fatal(err)
			}
			if err := s.start(t, p); err != nil {
				t.Fatal(err)
			}
			s.awaitCalls(t)
		}
		took := time.Since(began).Round(time.Second)
		l.end()
		t.Logf("RESULT: restarts of %s: %d of %d requests failed in %v\n%s", name, len(l.failures), l.sent, took, strings.Join(l.failures[:min(len(l.failures), 20)], "\n"))
		if name != "orders" && 100*len(l.failures) >= l.sent {
			t.Errorf("the restarts of %s have failed too many requests", name)
		}
	}
}

// configureCallers stops the applications that call with Spring Cloud, and gives their next starts other settings.
func (s *shop) configureCallers(t *testing.T, settings ...string) {
	t.Helper()
	for _, name := range []string{"gateway", "orders"} {
		s.stopAll(t, name, syscall.SIGTERM)
		s.named(name)[0].settings = settings
	}
}
