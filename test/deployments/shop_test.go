//go:build linux

package deployments

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/waittest"
)

// patience bounds each wait. Only a fault uses it up.
const patience = 6 * time.Minute

// shop is the whole system under test:
//
//	10.0.0.1 to 10.0.0.3  Rollcall
//	10.0.0.11             gateway, orders, prices
//	10.0.0.12             orders, stock, prices; this machine gets the maintenance
//	10.0.0.13             stock; this address stands for a pod
type shop struct {
	*cluster
	webhook     *webhook
	programs    []*program // in the order of their starts
	gateway     *program
	shared, pod *machine

	// starting lets one JVM start at a time, so that the others have processor time for their calls.
	starting sync.Mutex
}

func newShop(t *testing.T, binary, logs string) *shop {
	t.Helper()
	members := []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}
	newNetwork(t, members)
	s := &shop{webhook: newWebhook(t), shared: newMachine(t, "10.0.0.12"), pod: newMachine(t, "10.0.0.13")}
	s.cluster = newCluster(t, binary, members, s.webhook.url)
	s.addUser(t, "shop", "rw prod:*:naming/*", "r prod:*:config/*", "rw prod:mapping:config/*", "rw prod:dubbo:config/*")
	s.addUser(t, "deployer", "rw prod:*:naming/*")

	front := newMachine(t, "10.0.0.11")
	machines := map[string][]*machine{"stock": {s.shared, s.pod}, "prices": {front, s.shared}, "orders": {front, s.shared}, "gateway": {front}}
	for _, a := range applications() {
		s.publish(t, a.name)
		s.add(t, logs, a, machines[a.name]...)
	}
	s.gateway = s.named("gateway")[0]
	if err := s.programs[0].archiveClasses(); err != nil {
		t.Fatal(err)
	}
	return s
}

// publish publishes the configuration that examples/shop has for an application.
func (s *shop) publish(t *testing.T, name string) {
	t.Helper()
	s.rollcall(t, "config", "publish", name+".yaml", configFile(name))
}

func (s *shop) add(t *testing.T, logs string, a *application, machines ...*machine) {
	t.Helper()
	for _, m := range machines {
		p := newProgram(t, a, m, append(s.env("shop"), "ROLLCALL_PASSWORD="+password), logs)
		s.programs = append(s.programs, p)
	}
}

func (s *shop) named(name string) []*program {
	return slices.DeleteFunc(slices.Clone(s.programs), func(p *program) bool { return p.name != name })
}

func (s *shop) on(m *machine) []*program {
	return slices.DeleteFunc(slices.Clone(s.programs), func(p *program) bool { return p.machine != m })
}

// start starts the programs that do not run, one after another.
func (s *shop) start(t *testing.T, programs ...*program) error {
	s.starting.Lock()
	defer s.starting.Unlock()
	for _, p := range programs {
		if p.runs() {
			continue
		}
		began := time.Now()
		if err := p.start(); err != nil {
			return err
		}
		t.Logf("%s started %s in %v", clock(time.Now()), p, time.Since(began).Round(time.Second))
	}
	return nil
}

// settle starts what does not run, and waits until the gateway answers and every process gets every
// kind of call. So each step begins with a working system, whichever steps ran before.
func (s *shop) settle(t *testing.T) {
	t.Helper()
	if err := s.start(t, s.programs...); err != nil {
		t.Fatal(err)
	}
	waittest.Within(t, patience, "the gateway answers", func() bool {
		for path, want := range pages() {
			if _, body, _ := get("http://" + s.gateway.address() + path); body != want { // an error has no body
				return false
			}
		}
		return true
	})
	l := startLoad(t.Context(), s.gateway.address(), usualRate)
	defer l.end()
	s.awaitCalls(t)
}

// awaitCalls waits until the load has reached every process with every kind of call.
func (s *shop) awaitCalls(t *testing.T) {
	t.Helper()
	since := time.Now()
	for _, p := range s.programs {
		waittest.Within(t, patience, p.String()+" gets every kind of call", func() bool {
			return len(p.calls(period{since, time.Now()})) == len(p.operations)
		})
	}
}
