package server

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/test/listtest"
)

const (
	// simBeat is the time between two heartbeats over HTTP, and between two health checks over gRPC.
	simBeat = 5 * time.Second
	// simJavaWait is how long the Java SDK of 1.x waits for a server that accepts a connection and
	// does not answer.
	simJavaWait = 50 * time.Second
)

// simClient is a program with one instance, which knows the addresses of all members. It behaves
// like the SDKs of Nacos. After a restart it has the same address and a higher generation in its
// metadata.
type simClient struct {
	*ephemeral
	number  int
	machine int // or outside
	state   atomic.Pointer[clientState]
	steady  since // it has registered, lives and reaches a majority
	// deregistered holds once its deregistration over gRPC is committed, until it starts again.
	deregistered since
	// registered is set when the first registration of this generation is acknowledged.
	registered atomic.Bool
	// lingering counts its former connections that a running server takes for open.
	lingering atomic.Int32
	// provisionalAt is the member that acknowledged the registration over HTTP, if that could not
	// commit it at once.
	provisionalAt atomic.Pointer[simRun]
	// switchedTo is the member of its connection, if it has left the former one unasked.
	switchedTo atomic.Pointer[simRun]
	// left are the servers that have sent it away since one of its connections last failed.
	left atomic.Pointer[[]*simRun]

	random *rand.Rand
	due    time.Time // of the next heartbeat or health check
	conn   *simConn
	former []*simConn // connections that have failed
	next   int        // the machine to which it connects next
	// detour is the time since its last HTTP request that it has spent on unreachable members of the majority.
	detour time.Duration
	// isAstray is true while the client is outside the majority, which has sent it there.
	isAstray bool
}

type clientState struct {
	alive      bool
	generation int
	since      time.Time
}

func newSimClient(e *ephemeral, number int, random *rand.Rand) *simClient {
	machines := len(e.world.machines)
	c := &simClient{ephemeral: e, number: number, random: random, machine: random.IntN(machines+1) + outside, next: random.IntN(machines)}
	c.begin(1)
	return c
}

func (c *simClient) usesGRPC() bool { return c.number%2 > 0 }
func (c *simClient) isJava() bool   { return c.number%4 == 2 }

// agent returns the SDK of an HTTP client.
func (c *simClient) agent() string {
	if c.isJava() {
		return "Nacos-Java-Client:v1.4.8"
	}
	return "Nacos-Go-Client:v1.1.6"
}

func (c *simClient) String() string {
	return fmt.Sprintf("client %d (%s, at machine %d)", c.number, [...]string{"HTTP", "gRPC", "HTTP, Java", "gRPC"}[c.number%4], c.machine)
}

func (c *simClient) id() listtest.Provider {
	return listtest.Provider{Service: simService().Name, Name: fmt.Sprint("client ", c.number)}
}

func (c *simClient) setSteady(is bool) {
	c.steady.set(is)
	c.record.Add(listtest.Steady{Provider: c.id(), Ended: !c.steady.lasts(simSteady)})
}

func (c *simClient) reachesMajority() bool {
	return slices.ContainsFunc(c.world.machines, func(s *simMachine) bool {
		run, _ := s.reach(c.machine)
		return run != nil && s.inMajority.Load()
	})
}

// mayBeOutdated reports whether the latest registration may be lost. Heartbeats then keep the one
// before it alive.
func (c *simClient) mayBeOutdated() bool {
	run := c.provisionalAt.Load()
	return run != nil && run.lostProvisional.Load()
}

func (c *simClient) begin(generation int) {
	c.due = time.Now()
	c.provisionalAt.Store(nil)
	c.deregistered.set(false)
	c.state.Store(&clientState{alive: true, generation: generation, since: time.Now()})
	c.record.Add(listtest.Request{Provider: c.id(), Op: listtest.Register, Entries: clientEntries(new(c.instance())), HTTP: !c.usesGRPC()})
}

func (c *simClient) noteRegistered() {
	c.registered.Store(true)
	c.record.Add(listtest.Answer{Provider: c.id(), OK: true})
}

// step does what is due. A third of the clients end soon and stay away until their instances must
// have expired. The others end rarely and are back in seconds.
func (c *simClient) step() (pause time.Duration) {
	state := c.state.Load()
	busy := c.world.busy.Load()
	lifetime := 250
	absence := 5 * time.Second
	if c.number%3 == 0 {
		lifetime = 25
		absence = 110 * time.Second
	}
	switch shutDown := c.usesGRPC() && c.world.shutdowns.Load() > 0; {
	case shutDown:
		if state.alive {
			c.end(true)
		}
	case !state.alive:
		if !busy || time.Since(state.since) > absence {
			c.begin(state.generation + 1)
		}
	case busy && c.random.IntN(lifetime) == 0:
		c.end(c.random.IntN(3) == 0)
	case c.usesGRPC():
		return c.stayConnected()
	case !time.Now().Before(c.due):
		c.request(c.beat)
		c.due = time.Now()
		if c.registered.Load() {
			c.due = c.due.Add(simBeat)
		}
	}
	return time.Second
}

// end ends the program. If it does so in order, it deregisters first.
func (c *simClient) end(orderly bool) {
	c.state.Store(&clientState{generation: c.state.Load().generation, since: time.Now()})
	c.record.Add(listtest.Stop{Provider: c.id()})
	c.registered.Store(false)
	c.left.Store(nil)
	c.setSteady(false)
	checkGone := func(run *simRun) {
		listed := run.view()[c.number]
		// An earlier generation has other metadata, so a server may take it for another client of the port. Its entry ends by itself.
		isOtherEntry := c.usesGRPC() && max(listed, -listed) != c.state.Load().generation
		if listed != 0 && !isOtherEntry && c.lingering.Load() == 0 && !c.awaitsLeader(run) {
			c.stays.reportf("machine %d lists %v after it has acknowledged the deregistration", run.machine.number, c)
		}
	}
	c.leaveFormer(orderly)
	if conn := c.conn; conn != nil {
		// A member decides about former connections when the request arrives. The leader may detach one before the answer.
		hasAwaitedLeader := c.awaitsLeader(conn.run)
		if orderly && conn.call(grpcv2.InstanceType, c.instanceRequest(grpcv2.Deregister)) {
			if !hasAwaitedLeader {
				checkGone(conn.run)
			}
			replica := conn.run.components.replica
			c.deregistered.set(replica != nil && replica.Pending() == 0 && conn.run.healthy.lasts(simCatchUp))
		}
		c.conn = nil
		c.abandon(conn, orderly)
	} else if orderly && !c.usesGRPC() {
		i := c.instance()
		run := c.request(func(ctx context.Context, run *simRun) error {
			return run.components.core.Deregister(ctx, httpCause(), simService(), i.Key(), true)
		})
		if run != nil {
			checkGone(run)
		}
	}
}

// awaitsLeader reports whether the client's entry at a member is that of a connection to a machine that the member
// cannot ask. The deregistration then takes effect when the leader detaches that connection.
func (c *simClient) awaitsLeader(run *simRun) bool {
	i := c.instance()
	ref := registry.InstanceRef{Service: simService(), Instance: i.Key().Identity()}
	isConnectedElsewhere := func(r registry.Registration) bool {
		return r.Owner.Run != run.components.link.Self() && !run.components.store.IsDetached(r.Owner.Client)
	}
	isSilent := func(s *simMachine) bool {
		open, _ := c.world.net.Path(run.machine.address(), s.address())
		return !open || s.isSilent()
	}
	return c.usesGRPC() && run.components.link != nil && run.components.link.HasLeader() &&
		slices.ContainsFunc(run.components.store.Registrations(ref), isConnectedElsewhere) && slices.ContainsFunc(c.world.machines, isSilent)
}

func (c *simClient) metadata() map[string]string {
	return map[string]string{"generation": strconv.Itoa(c.state.Load().generation)}
}

func (c *simClient) instance() registry.Instance {
	return registry.Instance{
		IP: "10.0.0.1", Port: int32(c.number + 1), Cluster: registry.DefaultCluster, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true,
		Metadata: registry.NewMetadata(c.metadata()),
	}
}

func httpCause() command.Cause { return command.Cause{Kind: command.CauseRequest, API: "http-v1"} }

// request sends a request over HTTP to a random member, and to the following ones if it fails. It
// returns the member that has acknowledged it, or nil.
func (c *simClient) request(do func(context.Context, *simRun) error) *simRun {
	machines := c.world.machines
	first := c.random.IntN(len(machines))
	for n := range machines {
		s := machines[(first+n)%len(machines)]
		if paused := s.run.Load(); paused != nil && c.isJava() {
			for end := time.Now().Add(simJavaWait); paused.paused.isClosed() && time.Now().Before(end); {
				time.Sleep(time.Second)
			}
		}
		c.noteDetour(s)
		run := s.dial(c.machine)
		if run == nil {
			continue
		}
		c.detour = 0
		ctx, cancel := context.WithTimeout(c.world.ctx, simTimeout)
		err := do(ctx, run)
		cancel()
		if still, _ := s.reach(c.machine); err == nil && still == run {
			return run
		}
	}
	return nil
}

// noteDetour ends the client's steady state if an attempt at s lets its lease run out. Members that work together cannot
// tell a client that fails to reach them from a dead one.
func (c *simClient) noteDetour(s *simMachine) {
	if run, refused := s.reach(c.machine); run != nil || refused || !s.inMajority.Load() {
		return
	}
	c.detour += simTimeout
	if simBeat+c.detour > registry.DefaultBeatTimeout {
		c.setSteady(false)
	}
}

// noteRedirect ends the client's steady state if the majority has sent it to an isolated member, and that member sends it
// on to a stopped one, which it cannot tell from the others. The client may then fall back to the isolated member, and
// miss the deadline of 15 s that began with the first redirect. Guarantee 5 states that exception.
func (c *simClient) noteRedirect(from, to *simMachine) {
	if from.inMajority.Load() {
		c.isAstray = !to.inMajority.Load()
	} else if run, _ := to.reach(c.machine); run == nil && c.isAstray {
		c.setSteady(false)
	}
}

// beat registers the instance, or sends a heartbeat if it has.
func (c *simClient) beat(ctx context.Context, run *simRun) error {
	r := naming.Registration{Service: simService(), Instance: c.instance(), Agent: c.agent()}
	if c.registered.Load() {
		answer, err := run.components.core.Beat(ctx, httpCause(), r.Service, r.Instance.Key(), func() (naming.Registration, error) { return r, nil })
		if answer.Unnamed {
			run.components.core.Introduce(r.Service, r.Instance.Key(), r.Agent)
		}
		return err
	}
	err := run.components.core.Register(ctx, httpCause(), r)
	if still, _ := run.machine.reach(c.machine); err == nil && still == run {
		c.noteRegistered()
		if run.components.replica != nil && run.components.replica.Pending() > 0 {
			c.provisionalAt.Store(run)
		}
	}
	return err
}

func (c *simClient) instanceRequest(kind string) []byte {
	key := simService()
	i := c.instance()
	return grpcv2.AppendInstanceRequest(nil, &grpcv2.ServiceName{Namespace: key.Namespace, Group: key.Group, Name: key.Name}, kind, &grpcv2.Published{
		IP: i.IP, Port: uint16(i.Port), Cluster: i.Cluster, Metadata: c.metadata(), Weight: 1, Healthy: true, Enabled: true, Ephemeral: true,
	})
}

// stayConnected keeps a connection over gRPC, and registers again on each new one. It tries the
// members in turn, unless one sends it to another.
func (c *simClient) stayConnected() (pause time.Duration) {
	if c.conn != nil {
		moveTo, asked := c.conn.serve(time.Second)
		if !asked && c.isConnected() {
			return 0
		}
		if n := slices.IndexFunc(c.world.machines, func(s *simMachine) bool { return s.clientAddress() == moveTo }); n >= 0 {
			c.next = n
			c.noteRedirect(c.conn.run.machine, c.world.machines[n])
		}
		// A client that closes a connection unasked gives up its instance, so it registers first.
		c.former = append(c.former, c.conn)
		if asked {
			c.noteMove(c.conn.run)
			c.leaveFormer(true)
		} else {
			c.left.Store(nil)
		}
		c.conn = nil
	}
	s := c.world.machines[c.next]
	c.next = (c.next + 1) % len(c.world.machines)
	if run := s.dial(c.machine); run != nil {
		conn := newSimConn(c.origin(), run)
		if conn.call(grpcv2.InstanceType, c.instanceRequest(grpcv2.Register)) {
			c.conn = conn
			c.isAstray = c.isAstray && !s.inMajority.Load()
			c.due = time.Now().Add(simBeat)
			c.noteRegistered()
			c.switchedTo.Store(nil)
			if len(c.former) > 0 {
				c.switchedTo.Store(run)
			}
			if slices.ContainsFunc(c.former, (*simConn).carries) {
				c.setSteady(false) // the close may be committed before a provisional registration
			}
			c.leaveFormer(true)
		} else {
			c.former = append(c.former, conn)
		}
	}
	if c.conn == nil {
		c.left.Store(nil)
	}
	return 100 * time.Millisecond
}

func (c *simClient) origin() simOrigin {
	return simOrigin{world: c.world, machine: c.machine, ip: netip.AddrFrom4([4]byte{10, 1, 0, byte(c.number)}), sdk: simJava}
}

// abandon ends the use of a connection; see [simConn.linger].
func (c *simClient) abandon(conn *simConn, closes bool) {
	c.lingering.Add(1)
	c.world.clients.Go(func() {
		defer c.lingering.Add(-1)
		conn.linger(closes, func() {
			if run := c.switchedTo.Load(); run != nil && !run.current.lasts(0) {
				// The new member cannot replicate the registration, so the former one must take the close for the end of the program.
				c.setSteady(false)
			}
		})
	})
}

func (c *simClient) leaveFormer(closes bool) {
	for _, conn := range c.former {
		c.abandon(conn, closes)
	}
	c.former = nil
}

// isConnected reports whether the client takes its connection for working. It sends a health check
// if one is due.
func (c *simClient) isConnected() bool {
	if c.conn.isReset() {
		return false
	}
	if time.Now().Before(c.due) {
		return true
	}
	c.due = time.Now().Add(simBeat)
	return c.conn.call(grpcv2.HealthCheck, grpcv2.AppendBare(nil))
}
