package server

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// listWorkload checks whether callers get true lists. Each service has one provider, or two that share
// a port, so that no change of another provider hides a wrong list. Nothing changes after the faults.
type listWorkload struct {
	world       *world
	services    []*listedService
	byName      map[string]*listedService
	subscribers []*simSubscriber
	gap         breach

	// mu guards what clients, events and invariants share. Its holder neither calls a server nor sleeps.
	mu        sync.Mutex
	unsettled []*simRequest // answered requests that may still be provisional
	samples   map[*simRun]*memberSample
}

func runLists(w *world, random *rand.Rand) []invariant {
	l := &listWorkload{world: w, byName: map[string]*listedService{}}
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
				s.providers = append(s.providers, newSimProvider(s, name, kind.name, fork(random)))
			}
		}
	}
	for n, sdk := range []string{simJava, simGo, simJava, simGo} {
		l.subscribers = append(l.subscribers, newSimSubscriber(l, n, sdk, fork(random)))
	}
	for _, s := range l.subscribers {
		w.spawn(s.step)
	}
	for _, s := range l.services {
		for _, p := range s.providers {
			w.spawn(p.step)
		}
	}
	w.onEvents = append(w.onEvents, l.noteEvent)
	return append([]invariant{{always: l.sampleMembers}}, l.guarantees()...)
}

// listedService is a service with the history of its requests and lists.
type listedService struct {
	*listWorkload
	key       registry.ServiceKey
	ip        netip.Addr // of its instances, and of their connections: no proxy is in between
	providers []*simProvider
	history   []historyLine
}

func (l *listWorkload) addService(name string) *listedService {
	s := &listedService{
		listWorkload: l, ip: netip.AddrFrom4([4]byte{10, 3, 0, byte(1 + len(l.services))}),
		key: registry.ServiceKey{Namespace: registry.DefaultNamespace, Group: registry.DefaultGroup, Name: name},
	}
	l.services = append(l.services, s)
	l.byName[name] = s
	return s
}

// historyLine is formatted only for a failure, so its arguments must not change.
type historyLine struct {
	at       time.Time
	listener *simSubscriber // nil unless the line is about one
	actor    string
	format   string
	args     []any
}

// note adds a line to the history. The caller holds mu.
func (s *listedService) note(line historyLine) {
	line.at = time.Now()
	s.history = append(s.history, line)
}

// failuref returns an error with the history from some seconds before a time on. It has the lines of one listener,
// which may be nil. The caller holds mu.
func (s *listedService) failuref(from time.Time, listener *simSubscriber, format string, args ...any) error {
	var text strings.Builder
	for _, line := range s.history {
		if from.Sub(line.at) < 10*time.Second && (line.listener == nil || line.listener == listener) {
			fmt.Fprintf(&text, "\n%s %s %s", clockOf(line.at), line.actor, fmt.Sprintf(line.format, line.args...))
		}
	}
	return fmt.Errorf("service %s: %s%s", s.key.Name, fmt.Sprintf(format, args...), &text)
}

// simEntry is an entry of a list.
type simEntry struct {
	port               int32
	provider           string
	version            int
	unhealthy, drained bool
}

// String returns a text like "80:a7" for version 7 of the metadata of the provider a.
func (e simEntry) String() string {
	text := fmt.Sprintf("%d:%s%d", e.port, e.provider, e.version)
	if e.unhealthy {
		text += "(unhealthy)"
	}
	if e.drained {
		text += "(drained)"
	}
	return text
}

// setMetadata takes over one key of the metadata.
func (e *simEntry) setMetadata(key, value string) {
	switch key {
	case "provider":
		e.provider = strings.Clone(value)
	case "version":
		e.version, _ = strconv.Atoi(value) // no provider has the version 0
	}
}

// simEntries returns the entries of instances, in the order of a list.
func simEntries(instances ...*registry.Instance) (entries []simEntry) {
	for _, i := range instances {
		for entry := range i.Entries() {
			e := simEntry{port: i.Port, unhealthy: !i.Healthy, drained: i.Drained}
			for key, value := range entry.Metadata.All() {
				e.setMetadata(key, value)
			}
			entries = append(entries, e)
		}
	}
	return entries
}

// noteEvent records each change of a member's list, even if it is undone at once.
func (l *listWorkload) noteEvent(run *simRun, event *registry.Event) {
	s := l.byName[event.Service.Name]
	if s == nil || event.Instance == nil || !event.ChangesView() {
		return
	}
	shown := simEntries(event.Instance)
	if shown[0].provider == "" {
		return // the event is about a deregistration of something that the member does not list
	}
	var before, after []simEntry
	if event.Kind == registry.InstanceRemoved {
		before = shown
	} else {
		after = shown
	}
	if event.Before != nil {
		before = simEntries(event.Before)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s.note(historyLine{actor: "    machine", format: "%d: %s %v: %s", args: []any{run.machine.number, event.Kind, shown, event.Cause.String()}})
	for _, e := range before {
		if !slices.ContainsFunc(after, func(other simEntry) bool { return other.provider == e.provider }) {
			s.provider(e).checkGap(run, e)
		}
	}
}

func (s *listedService) provider(e simEntry) *simProvider {
	return s.providers[slices.IndexFunc(s.providers, func(p *simProvider) bool { return p.name == e.provider })]
}

// memberSample is the state of a member at one moment.
type memberSample struct {
	run     *simRun
	applied uint64 // the index of the log; 0 if it is not known
	// provisional is set if the member has changes that the log lacks.
	provisional bool
	lists       map[*listedService]listSample
	before      *memberSample // that of the previous second; nil if there is none
}

type listSample struct {
	view    *registry.View
	entries []simEntry
	since   time.Time // of the first sample with this view
}

// logState returns the index of the log that a member has applied, and whether it has provisional changes. The
// index is 0 for a standalone server, and while the disk is blocked.
func (r *simRun) logState() (applied uint64, provisional bool) {
	if r.components.replica == nil || r.paused.isClosed() || r.hung.isClosed() || r.machine.world.slowDisks.Load() {
		return 0, true
	}
	provisional = r.components.replica.Pending() > 0
	return r.components.log.Stats().Applied, provisional
}

// sampleMembers is called every second, before the guarantees are checked.
func (l *listWorkload) sampleMembers() error {
	synctest.Wait() // no member is in the middle of a change
	samples := map[*simRun]*memberSample{}
	for _, run := range l.world.serving() {
		samples[run] = l.sampleMember(run)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.samples = samples
	l.unsettled = slices.DeleteFunc(l.unsettled, func(r *simRequest) bool {
		if m := samples[r.run]; m != nil && !m.provisional {
			r.settle(m.applied)
		} else if r.run.ended.Load() {
			r.settle(0)
		}
		return !r.settled.IsZero()
	})
	for _, s := range l.services {
		for _, p := range s.providers {
			p.sampleConnection()
		}
	}
	for _, s := range l.subscribers {
		s.connected.set(s.subscribedOn != nil && s.subscribedOn.carries())
	}
	return nil
}

func (l *listWorkload) sampleMember(run *simRun) *memberSample {
	m := &memberSample{run: run, lists: make(map[*listedService]listSample, len(l.services)), before: l.samples[run]}
	m.applied, m.provisional = run.logState()
	var known map[*listedService]listSample
	if m.before != nil {
		m.before.before = nil
		known = m.before.lists
	}
	for _, s := range l.services {
		view, _ := run.components.core.View(s.key) // no service is disabled
		list, ok := known[s]
		if !ok || list.view != view {
			list = listSample{view: view, since: time.Now()}
			if view != nil {
				list.entries = simEntries(view.Instances...)
			}
		}
		m.lists[s] = list
	}
	return m
}

// hasApplied reports whether a request was acknowledged, and the member has applied the log beyond it.
func (m *memberSample) hasApplied(r *simRequest) bool {
	return r.acknowledged && r.index > 0 && m.applied >= r.index
}
