package server

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// simClient is a program with one instance. Clients with even numbers use HTTP, the others
// gRPC. After a restart it has the same address and a higher generation in its metadata.
type simClient struct {
	world  *world
	number int
	random *rand.Rand
	site   int
	state  atomic.Pointer[clientState]

	registered bool // HTTP: a registration was acknowledged
	// answeredBy is the run of the member that acknowledged the registration. lost: see
	// [world.loseProvisional].
	answeredBy atomic.Pointer[simRun]
	lost       atomic.Bool
	run        *simRun
	at         int // site of run
	connection registry.ClientID
	serial     int
	alone      int // seconds for which the member of the connection has had no leader
}

type clientState struct {
	alive      bool
	generation int
	since      time.Time
}

// near returns the sites whose members the client can reach.
func (c *simClient) near() []int { return c.world.near(c.site) }

func (c *simClient) live() {
	c.site = c.random.IntN(len(c.world.sites))
	c.begin(1)
	for second := 0; c.world.ctx.Err() == nil; second++ {
		c.step(second)
		time.Sleep(time.Second)
	}
}

func (c *simClient) begin(generation int) {
	c.registered = false
	c.answeredBy.Store(nil)
	c.lost.Store(false)
	c.state.Store(&clientState{alive: true, generation: generation, since: time.Now()})
}

func (c *simClient) step(second int) {
	state, faulty := c.state.Load(), c.world.faulty.Load()
	switch {
	case !state.alive:
		pause := 130 * time.Second
		if c.number%3 > 0 {
			pause = 5 * time.Second
		}
		if faulty && time.Since(state.since) > pause {
			c.begin(state.generation + 1)
		}
	case faulty && c.random.Float64() < .004:
		c.end(c.random.Float64() < .5)
	case c.number%2 == 0:
		c.beat(second)
	default:
		c.connect()
	}
}

// pick returns the run of a member that the client can reach, nil if there is none.
func (c *simClient) pick() (*simRun, int) {
	near := c.near()
	if len(near) == 0 {
		return nil, 0
	}
	site := near[c.random.IntN(len(near))]
	return c.world.sites[site].run.Load(), site
}

func (c *simClient) instance() registry.Instance {
	return registry.Instance{
		IP: "10.0.0.1", Port: int32(c.number + 1), Cluster: registry.DefaultCluster, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true,
		Metadata: registry.NewMetadata(map[string]string{"generation": strconv.Itoa(c.state.Load().generation)}),
	}
}

// beat simulates one second of an HTTP client, which registers and then sends a heartbeat
// every five seconds. Each request goes to a random member.
func (c *simClient) beat(second int) {
	if c.registered && (second+c.number)%5 > 0 {
		return
	}
	run, _ := c.pick()
	if run == nil {
		return
	}
	cause := command.Cause{Kind: command.CauseRequest, API: "http-v1"}
	r := naming.Registration{Service: simService(), Instance: c.instance()}
	ctx, cancel := context.WithTimeout(c.world.ctx, 3*time.Second)
	defer cancel()
	if !c.registered {
		// The client gets no answer from a member that has crashed in the meantime.
		c.answeredBy.Store(run)
		c.registered = run.parts.core.Register(ctx, cause, r) == nil && !run.ended.Load()
		return
	}
	_, _ = run.parts.core.Beat(ctx, cause, r.Service, r.Instance.Key(), func() (naming.Registration, error) { return r, nil })
}

// connect simulates one second of a gRPC client, which keeps one connection open and
// registers again on each new one.
func (c *simClient) connect() {
	if c.run != nil {
		if !c.run.ended.Load() && c.world.linked(c.site, c.at) && !c.askedToMove() {
			return
		}
		c.leave(false)
		return // connect again in the next second
	}
	run, site := c.pick()
	if run == nil {
		return
	}
	c.serial++
	c.run, c.at, c.connection = run, site, registry.ClientID(fmt.Sprintf("%d-%d-%d", c.number, site, c.serial))
	run.parts.core.Open(c.connection)
	ctx, cancel := context.WithTimeout(c.world.ctx, 3*time.Second)
	defer cancel()
	_, err := run.parts.core.Publish(ctx, command.Cause{Kind: command.CauseRequest, API: "grpc"}, naming.Slot{
		Service: simService(), Client: c.connection, Instances: []registry.Instance{c.instance()},
	})
	if err != nil {
		c.leave(true)
	}
}

// askedToMove simulates [cluster.Node.Run], which needs real connections: a member
// without a leader asks a few of its clients per second to move to a member with a leader.
func (c *simClient) askedToMove() bool {
	if c.alone++; c.run.parts.log.HasLeader() {
		c.alone = 0
	}
	led := func(site int) bool {
		run := c.world.sites[site].run.Load()
		return run != nil && run.parts.log.HasLeader()
	}
	return c.alone > int(cluster.RedirectAfter.Seconds()) && c.random.Float64() < .2 && slices.ContainsFunc(c.near(), led)
}

// leave ends the connection. The member notices a clean end at once, and any other after
// 20 s, when the client's keepalive is missing.
func (c *simClient) leave(clean bool) {
	run, id := c.run, c.connection
	c.run = nil
	hangUp := func() {
		if !run.ended.Load() {
			run.parts.core.Close(command.Cause{Kind: command.CauseDisconnect}, id)
		}
	}
	if clean {
		hangUp()
		return
	}
	time.AfterFunc(20*time.Second, hangUp)
}

// end stops the client's process.
func (c *simClient) end(clean bool) {
	c.state.Store(&clientState{generation: c.state.Load().generation, since: time.Now()})
	if c.number%2 > 0 {
		if c.run != nil {
			c.leave(c.world.linked(c.site, c.at))
		}
		return
	}
	if run, _ := c.pick(); clean && run != nil {
		ctx, cancel := context.WithTimeout(c.world.ctx, 3*time.Second)
		defer cancel()
		i := c.instance()
		_ = run.parts.core.Deregister(ctx, command.Cause{Kind: command.CauseRequest}, simService(), i.Key(), true)
	}
}
