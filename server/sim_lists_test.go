package server

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/test/listtest"
)

// listWorkload checks whether callers get true lists. Each service has one provider, or two that share
// a port, so that no change of another provider hides a wrong list. After the faults, only the providers of
// [listWorkload.addCasualty] change.
type listWorkload struct {
	world       *world
	record      *simRecord
	services    []*listedService
	byName      map[string]*listedService
	subscribers []*simSubscriber
}

func newListWorkload(w *world) *listWorkload {
	l := &listWorkload{world: w, byName: map[string]*listedService{}}
	l.record = &simRecord{world: w, entries: simEntries, sampleClients: l.carrying}
	return l
}

func runLists(w *world, random *rand.Rand) []invariant {
	l := newListWorkload(w)
	guarantees := l.record.start()
	var steps []func() time.Duration
	for _, kind := range []struct {
		name      providerKind
		services  int
		providers []string
	}{
		{overHTTP, 3, []string{"a"}},
		{overGRPC, 2, []string{"a"}},
		{inBatches, 1, []string{"a"}},
		{onSharedPort, 7, []string{"a", "b"}},
	} {
		for n := range kind.services {
			s := l.addService(fmt.Sprint(kind.name, "-", n))
			for _, name := range kind.providers {
				p := newSimProvider(s, name, kind.name, fork(random))
				p.subscribes = p.client.sdk == simOldGo && n%2 == 0
				s.providers = append(s.providers, p)
				steps = append(steps, p.step)
			}
		}
	}
	for _, home := range w.machines {
		steps = append(steps, l.addCasualty(pick(random, simJava, simGo), home))
	}
	for n, sdk := range []string{simJava, simGo, simJava, simOldGo} {
		l.subscribers = append(l.subscribers, newSimSubscriber(l, n, sdk, fork(random)))
	}
	for _, s := range l.subscribers {
		w.spawn(s.step)
	}
	for _, step := range steps {
		w.spawn(step)
	}
	return append(guarantees, invariant{name: "no repair without a fault", settled: l.noRepairs})
}

// listedService is a service with its providers.
type listedService struct {
	*listWorkload
	key       registry.ServiceKey
	ip        netip.Addr // of its instances, and of their connections: no proxy is in between
	providers []*simProvider
}

func (l *listWorkload) addService(name string) *listedService {
	s := &listedService{
		listWorkload: l, ip: netip.AddrFrom4([4]byte{10, 3, 0, byte(1 + len(l.services))}),
		key: registry.ServiceKey{Namespace: registry.DefaultNamespace, Group: registry.DefaultGroup, Name: name},
	}
	l.services = append(l.services, s)
	l.record.services = append(l.record.services, s.key)
	l.byName[name] = s
	return s
}

func (s *listedService) wireName() *grpcv2.ServiceName {
	return &grpcv2.ServiceName{Namespace: s.key.Namespace, Group: s.key.Group, Name: s.key.Name}
}

// setMetadata takes one key of the metadata over into an entry.
func setMetadata(e *listtest.Entry, key, value string) {
	switch key {
	case "provider":
		e.Provider = strings.Clone(value)
	case "version":
		e.Version = strings.Clone(value)
	}
}

// simEntries returns the entries of an instance, in the order of a list.
func simEntries(i *registry.Instance) (entries []listtest.Entry) {
	for entry := range i.Entries() {
		e := listtest.Entry{Address: fmt.Sprint(i.Port), Unhealthy: !i.Healthy, Drained: i.Drained}
		for key, value := range entry.Metadata.All() {
			setMetadata(&e, key, value)
		}
		entries = append(entries, e)
	}
	return entries
}

// carrying returns the connections of providers and listeners whose messages arrive.
func (l *listWorkload) carrying() (numbers []int) {
	add := func(conn *simConn) {
		if conn != nil && conn.carries() {
			numbers = append(numbers, conn.number)
		}
	}
	for _, s := range l.services {
		for _, p := range s.providers {
			add(p.conn.Load())
		}
	}
	for _, s := range l.subscribers {
		// The manual promises no timely lists at a member that has not learned the time of the cluster.
		if conn := s.subscribedOn.Load(); conn != nil && !conn.run.components.core.BackdatesLists() {
			add(conn)
		}
	}
	return numbers
}

// noRepairs checks that no member has had to repair the log before the first fault.
func (l *listWorkload) noRepairs() error {
	if l.world.disturbed.Load() {
		return nil
	}
	series := regexp.MustCompile(`(?m)^rollcall_repairs_total(?:\{.*\})? (\S+)$`)
	for _, run := range l.world.serving() {
		var text strings.Builder
		if _, err := run.components.observer.Metrics.Write(&text); err != nil {
			return err
		}
		for _, match := range series.FindAllStringSubmatch(text.String(), -1) {
			count, err := strconv.ParseFloat(match[1], 64)
			if err != nil || count > 0 {
				return fmt.Errorf("machine %d reports %s", run.machine.number, match[0])
			}
		}
	}
	return nil
}
