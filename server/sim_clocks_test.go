package server

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
	"github.com/rollcall-registry/rollcall/test/listtest"
)

// The faults in this file make members lose the time. The tests play the sequences that random schedules rarely reach.

// startWithWrongClock restarts a member while it is cut off, like a machine that boots without a network. The clock is
// corrected when the network returns.
func startWithWrongClock(w *world, s *simMachine, random *rand.Rand) (end func()) {
	by := pick(random, -2*time.Hour, -10*time.Minute, 10*time.Minute, 2*time.Hour)
	w.logf("the clock of machine %d moves by %v", s.number, by)
	start := s.crash()
	reconnect := isolateMember(w, s, random)
	s.skew.Add(int64(by))
	start()
	return func() {
		s.skew.Add(-int64(by))
		reconnect()
	}
}

// loseMajority cuts a member off, and kills all others. They serve clients again before they reach the survivor.
func loseMajority(w *world, survivor *simMachine, random *rand.Rand) (end func()) {
	reconnect := isolateMember(w, survivor, random)
	start := w.crashAllBut(survivor)
	return func() {
		start()
		w.faults++
		w.after(between(random, 5*time.Second, 25*time.Second), func() {
			reconnect()
			w.faults--
		})
	}
}

func (w *world) crashAllBut(survivor *simMachine) (start func()) {
	var starts []func()
	for _, s := range w.machines {
		if s != survivor {
			starts = append(starts, s.crash())
		}
	}
	return func() {
		for _, start := range starts {
			start()
		}
	}
}

// replaceFromBackup gives all machines empty disks, and forms a new cluster from a backup.
func (w *world) replaceFromBackup() {
	first := w.machines[0]
	var backup bytes.Buffer
	if _, err := first.run.Load().components.log.Backup(&backup); err != nil {
		w.t.Fatal(err)
	}
	for _, s := range w.machines {
		s.kill()
		s.wipe()
	}
	first.cluster = ClusterConfig{}
	first.start()
	w.await("the first server is ready", func() bool { return first.run.Load() != nil })
	if _, err := first.run.Load().components.log.Restore(&backup); err != nil {
		w.t.Fatal(err)
	}
	first.stop()
	formAroundFirst(w)
	w.awaitReady()
}

// setGeneration registers the instance of an HTTP client, which does not expire. Generation 0 deregisters it.
func (s *simMachine) setGeneration(client, generation int) {
	w := s.world
	w.t.Helper()
	i := registry.Instance{IP: "10.0.0.1", Port: int32(client + 1), Cluster: registry.DefaultCluster, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true}
	i.Metadata = registry.NewMetadata(map[string]string{
		"generation": fmt.Sprint(generation), "preserved.heart.beat.timeout": "600000", "preserved.ip.delete.timeout": "600000",
	})
	core := s.run.Load().components.core
	var err error
	if generation == 0 {
		err = core.Deregister(w.ctx, command.Cause{}, simService(), i.Key(), true)
	} else {
		err = core.Register(w.ctx, command.Cause{}, naming.Registration{Service: simService(), Instance: i})
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

// withEach runs a test in virtual time for each duration; with -short only for the first.
func withEach(t *testing.T, durations []time.Duration, test func(*testing.T, time.Duration)) {
	if testing.Short() {
		durations = durations[:1]
	}
	for _, d := range durations {
		t.Run(d.String(), func(t *testing.T) {
			peertest.InVirtualTime(t, func(t *testing.T) { test(t, d) })
		})
	}
}

func TestOutageOfAMajorityKeepsTheOrderOfRequests(t *testing.T) {
	// Each client has a generation for some of these steps. The survivor gets the requests of the second and the last.
	const beforeOutage, inOutage, afterOutage, beforeHealing = 0, 1, 2, 3
	clients := []map[int]int{
		{inOutage: 1, afterOutage: 2},
		{inOutage: 1, afterOutage: 0},
		{beforeOutage: 1, inOutage: 0, afterOutage: 2},
		{beforeOutage: 1, inOutage: 2},
		{beforeOutage: 1, inOutage: 0},
		{beforeOutage: 0, inOutage: 1},
		{afterOutage: 1, beforeHealing: 2},
		{afterOutage: 1, beforeHealing: 0},
		{afterOutage: 0, beforeHealing: 1},
	}
	withEach(t, []time.Duration{20 * time.Second, 2 * registry.TombstoneTTL}, func(t *testing.T, downtime time.Duration) {
		w := newWorld(t.Context(), t, 0, 0, 0)
		first, survivor := w.machines[0], w.machines[2]
		want := map[int]int{}
		request := func(step int, at *simMachine) {
			for client, steps := range clients {
				if generation, ok := steps[step]; ok {
					at.setGeneration(client, generation)
					want[client] = generation
				}
			}
			time.Sleep(time.Second)
		}
		heal := isolateMember(w, survivor, nil)
		time.Sleep(10 * time.Second)
		request(beforeOutage, first)
		start := w.crashAllBut(survivor)
		time.Sleep(downtime)
		request(inOutage, survivor)
		first.skew.Store(int64(-time.Hour))
		start()
		w.awaitReady()
		request(afterOutage, first)
		request(beforeHealing, survivor)
		heal()
		w.await("the survivor's changes are committed", func() bool { return survivor.run.Load().components.replica.Pending() == 0 })
		time.Sleep(time.Second)
		for _, run := range w.serving() {
			for client, steps := range clients {
				if got := run.view()[client]; got != want[client] {
					t.Errorf("after the requests %v, member %d lists generation %d, want %d", steps, run.machine.number, got, want[client])
				}
			}
		}
	})
}

// portListener is a listener to [simService] that a test moves from member to member.
type portListener struct {
	sdk   string
	conn  *simConn
	cache sdkCache
	told  []int32 // the ports in its last event
}

type portListeners []*portListener

func newPortListeners() portListeners { return portListeners{{sdk: simJava}, {sdk: simGo}} }

func (l *portListener) take(_ string, object []byte) {
	var info grpcv2.ServiceInfo
	var list []listtest.Entry
	var ports []int32
	err := grpcv2.ReadServiceInfo(object, &info, func(h *grpcv2.Host) {
		list = append(list, listtest.Entry{Address: fmt.Sprint(h.Port)})
		ports = append(ports, h.Port)
	})
	if err != nil {
		l.conn.world.t.Fatal(err)
	}
	if l.sdk == simJava && l.cache.takeJava(list, instanceIDs(object), info.LastRefTime) || l.sdk == simGo && l.cache.takeGo(list, info.LastRefTime) {
		l.cache.hasTold = true
		l.told = ports
	}
}

func (all portListeners) subscribeAt(s *simMachine) {
	key := simService()
	request := grpcv2.AppendSubscribeRequest(nil, &grpcv2.ServiceName{Namespace: key.Namespace, Group: key.Group, Name: key.Name}, true)
	for _, l := range all {
		l.conn = newSimConn(simOrigin{world: s.world, machine: outside, ip: netip.MustParseAddr("10.4.0.1"), sdk: l.sdk}, s.run.Load())
		l.conn.onPush = l.take
		answer, ok := l.conn.ask(grpcv2.SubscribeService, request)
		if !ok {
			s.world.t.Fatalf("machine %d refuses the subscription", s.number)
		}
		l.take(key.Name, answer.Info)
	}
}

// serve lets the listeners take pushes for a while. They ignore redirects.
func (all portListeners) serve(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		for _, l := range all {
			l.conn.serve(50 * time.Millisecond)
		}
	}
}

func (all portListeners) want(t *testing.T, ports ...int32) {
	t.Helper()
	all.serve(5 * time.Second)
	for _, l := range all {
		if !slices.Equal(l.told, ports) {
			t.Errorf("the listener of %s has the ports %v, want %v", l.sdk, l.told, ports)
		}
	}
}

// replaceProvider replaces the provider on port 1 by one on port 2.
func (s *simMachine) replaceProvider() {
	s.setGeneration(1, 1)
	s.setGeneration(0, 0)
}

func TestListenersFollowARestoreAfterACorrectedClock(t *testing.T) {
	withEach(t, []time.Duration{-10 * time.Minute, 3 * time.Hour}, func(t *testing.T, skew time.Duration) {
		w := newWorld(t.Context(), t, 0, 0, skew)
		first, corrected := w.machines[0], w.machines[2]
		first.setGeneration(0, 1)
		listeners := newPortListeners()
		listeners.subscribeAt(corrected)
		listeners.want(t, 1)
		start := corrected.crash()
		corrected.skew.Store(0)
		start()
		w.awaitReady()
		time.Sleep(5 * time.Second)
		listeners.subscribeAt(first)
		w.replaceFromBackup()
		first.replaceProvider()
		listeners.subscribeAt(first)
		listeners.want(t, 2)
	})
}

func TestListenersLeaveALoneMemberWithAWrongClock(t *testing.T) {
	withEach(t, []time.Duration{10 * time.Minute, -3 * time.Hour}, func(t *testing.T, skew time.Duration) {
		w := newWorld(t.Context(), t, 0, 0, 0)
		first, lone := w.machines[0], w.machines[2]
		first.setGeneration(0, 1)
		time.Sleep(time.Second)
		start := lone.crash()
		heal := isolateMember(w, lone, nil)
		lone.skew.Store(int64(skew))
		start()
		w.awaitReady()
		lone.setGeneration(0, 2)
		listeners := newPortListeners()
		listeners.subscribeAt(lone)
		time.Sleep(time.Second)
		first.replaceProvider()
		listeners.subscribeAt(first)
		listeners.want(t, 2)
		heal()
		time.Sleep(20 * time.Second)
		w.wantRevisionTime("after the partition", 0, time.Second)
	})
}

// The member that returns first has given no list for a long time, and the others have outlived it.
func TestListenersFollowTheFirstMemberAfterAnOutage(t *testing.T) {
	const brief = 5 * time.Second
	withEach(t, []time.Duration{brief, 2 * time.Minute}, func(t *testing.T, outlived time.Duration) {
		w := newWorld(t.Context(), t, 0, 0, 0)
		last, lone := w.machines[0], w.machines[2]
		last.setGeneration(0, 1)
		time.Sleep(2 * time.Minute)
		startLone := lone.crash()
		time.Sleep(outlived)
		listeners := newPortListeners()
		listeners.subscribeAt(last)
		startOthers := w.crashAllBut(lone)
		startLone()
		w.await("the member serves its own data", func() bool { return lone.run.Load() != nil })
		lone.replaceProvider()
		listeners.subscribeAt(lone)
		if outlived == brief {
			listeners.want(t, 2)
		}
		listeners[:1].want(t, 2) // Java
		startOthers()
		listeners.serve(10 * time.Second)
		listeners.want(t, 2)
	})
}

// The Go listener drops the list of a member that has started alone, because that list is dated too early. The service does not
// change when the others return, so only the jump of the member's time can cause another push.
func TestBackdatedListIsPushedAgain(t *testing.T) {
	peertest.InVirtualTime(t, func(t *testing.T) {
		w := newWorld(t.Context(), t, 0, 0, 0)
		last, lone := w.machines[0], w.machines[2]
		last.setGeneration(0, 1)
		time.Sleep(5 * time.Second)
		startLone := lone.crash()
		startSecond := w.machines[1].crash()
		time.Sleep(time.Minute)
		last.setGeneration(1, 1) // without a quorum, so it is lost with its member
		listener := portListeners{{sdk: simGo}}
		listener.subscribeAt(last)
		startLast := last.crash()
		startLone()
		w.await("the member serves its own data", func() bool { return lone.run.Load() != nil })
		listener.subscribeAt(lone)
		listener.want(t, 1, 2)
		startSecond()
		startLast()
		listener.serve(10 * time.Second)
		listener.want(t, 1)
	})
}

// The member with the fast clock has the longer log, so it wins the election.
func TestLeaderWithAFastClockMovesNoLists(t *testing.T) {
	withEach(t, []time.Duration{0, 40 * time.Second}, func(t *testing.T, alone time.Duration) {
		w := newWorld(t.Context(), t, 0, 0, 0)
		fast := w.machines[0]
		startSecond := w.machines[1].crash()
		time.Sleep(10 * time.Second)
		fast.setGeneration(0, 1)
		startThird := losePower(w, w.machines[2], nil)
		startFast := fast.crash()
		fast.skew.Store(int64(time.Hour))
		startFast()
		time.Sleep(alone)
		startSecond()
		time.Sleep(15 * time.Second)
		startThird()
		w.awaitReady()
		w.wantRevisionTime("after the outage", 0, time.Second)
	})
}

// The new connection must not pass for an older one, which could not end the entry of the former connection.
func TestProviderLeavesAMemberThatStartedAloneWithASlowClock(t *testing.T) {
	withEach(t, []time.Duration{0, -time.Hour}, func(t *testing.T, setBack time.Duration) {
		w := newWorld(t.Context(), t, 0, 0, -7*time.Minute)
		former, lone := w.machines[0], w.machines[2]
		c := &simClient{ephemeral: &ephemeral{world: w}, machine: outside}
		c.state.Store(&clientState{generation: 1})
		request := func(conn *simConn, kind string) {
			if !conn.call(grpcv2.InstanceType, c.instanceRequest(kind)) {
				t.Fatalf("%s has failed", kind)
			}
		}
		request(newSimConn(c.origin(), former.run.Load()), grpcv2.Register)
		time.Sleep(5 * time.Second)
		startLone := lone.crash()
		startOthers := w.crashAllBut(lone)
		lone.skew.Add(int64(setBack))
		startLone()
		w.await("the member serves its own data", func() bool { return lone.run.Load() != nil })
		next := newSimConn(c.origin(), lone.run.Load())
		request(next, grpcv2.Register)
		request(next, grpcv2.Deregister)
		startOthers()
		w.awaitReady()
		time.Sleep(8 * time.Second)
		for _, run := range w.serving() {
			if run.view()[c.number] != 0 {
				t.Errorf("member %d lists the provider after its deregistration", run.machine.number)
			}
		}
	})
}
