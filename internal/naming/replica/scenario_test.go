package replica

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// TestScenarios runs each file in testdata/scenarios on three members, in simulated time.
// docs/internals/replication.md describes the steps and the output.
func TestScenarios(t *testing.T) {
	datadriven.Walk(t, "testdata/scenarios", func(t *testing.T, path string) {
		withCluster(t, len(memberNames()), func(t *testing.T, c *testCluster) {
			datadriven.RunTest(t, path, newScenario(t, c).runBlock)
		})
	})
}

func memberNames() []string { return []string{"A", "B", "C"} }

// scenario is the state of one file.
type scenario struct {
	t           *testing.T
	cluster     *testCluster
	position    string                        // of the current block, for errors
	connections map[string]scenarioConnection // by their names in the file
	abandoned   map[registry.ClientID]bool    // the connections that answer no probes
	cutOffAt    map[*testMember]time.Time
	lagFrom     int64 // the time from which the log clock continued after "restart majority"
}

type scenarioConnection struct {
	id     registry.ClientID
	member *testMember
}

func newScenario(t *testing.T, c *testCluster) *scenario {
	s := &scenario{
		t: t, cluster: c,
		connections: map[string]scenarioConnection{},
		abandoned:   map[registry.ClientID]bool{},
		cutOffAt:    map[*testMember]time.Time{},
	}
	for _, m := range c.members {
		m.replica.probe = func(id registry.ClientID, answered func()) {
			if !s.abandoned[id] {
				answered()
			}
		}
	}
	return s
}

// runBlock lets a second pass, runs the steps of a block, and returns what the members list.
func (s *scenario) runBlock(_ *testing.T, d *datadriven.TestData) string {
	s.position = d.Pos
	time.Sleep(time.Second)
	removed := make([]removals, len(s.cluster.members))
	for n, m := range s.cluster.members {
		m.events = &removed[n]
	}
	first := []string{d.Cmd}
	for _, arg := range d.CmdArgs {
		first = append(first, arg.String())
	}
	s.runStep(first)
	for line := range strings.Lines(d.Input) {
		s.runStep(strings.Fields(line))
	}
	var out strings.Builder
	for n, m := range s.cluster.members {
		fmt.Fprintf(&out, "%s: %s\n", memberNames()[n], m.describeList(removed[n]))
	}
	return out.String()
}

// runStep runs one step. The members that have a leader then apply what is committed.
func (s *scenario) runStep(words []string) {
	var args []string // the words that stand for the pattern's underscores
	is := func(pattern string) bool {
		args = nil
		return slices.EqualFunc(strings.Fields(pattern), words, func(want, word string) bool {
			if want == "_" {
				args = append(args, word)
			}
			return want == "_" || want == word
		})
	}
	switch {
	// HTTP clients.
	case is("register _ at _"):
		s.member(args[1]).registerHTTP(s.entry(args[0]))
	case is("heartbeat _ at _"):
		s.member(args[1]).beat(s.entry(args[0]))
	case is("deregister _ at _"):
		s.member(args[1]).deregisterHTTP(s.key(args[0]))

	// gRPC clients.
	case is("connect _ to _"):
		s.connect(args[0], s.member(args[1]))
	case is("register _ over _"):
		c := s.connection(args[1])
		_, err := c.member.Publish(s.t.Context(), testCause, naming.Slot{Service: orders, Client: c.id, Instances: s.batch(args[0])})
		s.check(err)
	case is("deregister _ over _"):
		c := s.connection(args[1])
		s.check(c.member.Leave(s.t.Context(), testCause, orders, c.id, s.batch(args[0])...))
	case is("abandon _"):
		s.abandoned[s.connection(args[0]).id] = true
	case is("detach _"):
		c := s.connection(args[0])
		c.member.Detach(testCause, c.id, naming.Absence{Wait: time.Minute})
	case is("close _"):
		c := s.connection(args[0])
		c.member.Close(testCause, c.id)

	// The leader and the operator.
	case is("leader detaches _"):
		s.declare(s.member(args[0]), registry.RunDetached)
	case is("leader closes _"):
		s.declare(s.member(args[0]), registry.RunLost)
	case is("leader marks _ unhealthy"):
		s.leader().declareExpired(s.key(args[0]), false)
	case is("leader expires _"):
		s.leader().declareExpired(s.key(args[0]), true)
	case is("disable _"):
		s.leader().disable(s.key(args[0]))

	// Faults.
	case is("partition _"):
		m := s.member(args[0])
		m.linked = false
		s.cutOffAt[m] = time.Now()
	case is("delay proposals of _"):
		s.member(args[0]).slow = true
	case is("commit proposals of _"):
		m := s.member(args[0])
		m.commit(len(m.queue))
	case is("drop proposals of _"):
		s.member(args[0]).queue = nil
	case is("inject _ over _"):
		c := s.connection(args[1])
		owner := c.member.replica.connectionOwner(c.id)
		s.leader().decide(&registry.Register{Meta: c.member.meta(testCause), Service: orders, Owner: owner, Instance: s.entry(args[0]).Instance})
	case is("set clock of _ back _"):
		m := s.member(args[0])
		m.replica.log = &behindLog{m, s.duration(args[1])}
	case is("restart majority"):
		s.restartMajority()
	case is("elect leader"):
		for m := range s.cutOffAt {
			s.cutOffAt[m] = time.Now()
		}
	case is("shut down _"):
		s.member(args[0]).replica.Stop()
	case is("send snapshot to _"):
		s.member(args[0]).installFrom(s.leader())
	case is("heal"):
		s.heal(s.cluster.members...)
	case is("heal _"):
		s.heal(s.member(args[0]))

	// Time and the background loops.
	case is("wait _"):
		time.Sleep(s.duration(args[0]))
	case is("run _"):
		s.runLoops(s.duration(args[0]), s.cluster.members...)
	case is("run _ at _"):
		s.runLoops(s.duration(args[0]), s.member(args[1]))
	default:
		s.check(fmt.Errorf("unknown step %q; docs/internals/replication.md lists the steps", strings.Join(words, " ")))
	}
	for _, m := range s.cluster.members {
		if m.linked {
			m.catchUp()
		}
	}
}

func (s *scenario) check(err error) {
	if err != nil {
		s.t.Fatalf("%s: %v", s.position, err)
	}
}

func (s *scenario) member(name string) *testMember {
	n := slices.Index(memberNames(), name)
	if n < 0 {
		s.check(fmt.Errorf("unknown member %q; use one of %v", name, memberNames()))
	}
	return s.cluster.members[n]
}

// leader returns the first member without a fault.
func (s *scenario) leader() *testMember {
	n := slices.IndexFunc(s.cluster.members, func(m *testMember) bool { return m.linked && !m.slow })
	if n < 0 {
		s.check(fmt.Errorf("the step needs a leader; heal one of %v first", memberNames()))
	}
	return s.cluster.members[n]
}

// connect opens a connection. Its ID makes it newer than all earlier ones.
func (s *scenario) connect(name string, m *testMember) {
	if _, ok := s.connections[name]; ok {
		s.check(fmt.Errorf("the name %q is taken; give each connection its own", name))
	}
	id := registry.ClientID(fmt.Sprintf("%d_%s", len(s.connections)+1, name))
	s.connections[name] = scenarioConnection{id, m}
	m.Open(id)
}

func (s *scenario) connection(name string) scenarioConnection {
	c, ok := s.connections[name]
	if !ok {
		s.check(fmt.Errorf("unknown connection %q; connect it first", name))
	}
	return c
}

func (s *scenario) duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	s.check(err)
	return d
}

// entry parses "LABEL" or "LABEL@PORT". The label becomes the metadata.
func (s *scenario) entry(text string) naming.Registration {
	label, _, _ := strings.Cut(text, "@")
	return registration(s.key(text), described(fmt.Sprintf(`{"label":%q}`, label)))
}

// key returns the address of an entry.
func (s *scenario) key(entry string) registry.InstanceKey {
	k := web
	if _, text, ok := strings.Cut(entry, "@"); ok {
		port, err := strconv.ParseUint(text, 10, 16)
		s.check(err)
		k.Port = int32(port)
	}
	return k
}

// batch parses entries that are joined by "+".
func (s *scenario) batch(text string) (instances []registry.Instance) {
	for entry := range strings.SplitSeq(text, "+") {
		instances = append(instances, s.entry(entry).Instance)
	}
	return instances
}

// declare commits the leader's decision about the connections of a member that it does not hear.
func (s *scenario) declare(m *testMember, state registry.RunState) {
	lost := &registry.MemberLost{Meta: s.leader().meta(testCause), Run: m.run, State: state}
	if !m.linked {
		lost.Date.Idle = time.Since(s.cutOffAt[m]).Milliseconds()
	}
	s.leader().decide(lost)
}

// restartMajority does to the log clock what a restart of a majority does: it continues from the last entry.
func (s *scenario) restartMajority() {
	c := s.cluster
	if len(c.log) == 0 {
		s.t.Fatalf("%s: the log is empty; commit a request first", s.position)
	}
	s.lagFrom = c.log[len(c.log)-1].at
	c.lag += c.now() - s.lagFrom
}

// heal ends the faults of some members. They have kept running, so they also end a lag of the log clock.
func (s *scenario) heal(members ...*testMember) {
	for _, m := range members {
		m.linked = true
		m.slow = false
	}
	if s.cluster.lag == 0 {
		return
	}
	from, to, by := s.lagFrom, s.cluster.now(), s.cluster.lag
	s.cluster.lag = 0
	for _, m := range s.cluster.members {
		m.replica.correctLag = func(millis int64) int64 {
			if from < millis && millis <= to {
				return millis + by
			}
			return millis
		}
	}
}

// runLoops lets time pass, while some members do one round of their background work in each second.
func (s *scenario) runLoops(d time.Duration, members ...*testMember) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(retryInterval) {
		for _, m := range members {
			m.work()
		}
	}
}

// behindLog is the log of a member whose copy of the log clock is behind until it proposes a client's request.
type behindLog struct {
	*testMember
	by time.Duration
}

func (l *behindLog) LogTime() int64 { return l.testMember.LogTime() - l.by.Milliseconds() }

func (l *behindLog) ProposeAll(ctx context.Context, commands []registry.Command) []command.Result {
	l.by = 0
	return l.testMember.ProposeAll(ctx, commands)
}

// describeList returns a member's line in the output of a block, during which it has removed some instances.
func (m *testMember) describeList(removed removals) string {
	var entries []string
	if view := m.store.View(orders); view != nil {
		for _, i := range view.Instances {
			hadGap := slices.ContainsFunc(removed, func(e registry.Event) bool { return e.Instance.Key() == i.Key() })
			for entry := range i.Entries() {
				entries = append(entries, describeEntry(entry, hadGap))
			}
		}
	}
	slices.Sort(entries)
	line := cmp.Or(strings.Join(entries, ", "), "-")
	if n := m.replica.Pending(); n > 0 {
		line += fmt.Sprintf(" (%d uncommitted)", n)
	}
	return line
}

func describeEntry(entry *registry.Instance, hadGap bool) string {
	text, _ := entry.Metadata.Get("label")
	if entry.Port != web.Port {
		text += fmt.Sprint("@", entry.Port)
	}
	if !entry.Healthy {
		text += " unhealthy"
	}
	if !entry.Enabled {
		text += " disabled"
	}
	if hadGap {
		text += " after a gap"
	}
	return text
}
