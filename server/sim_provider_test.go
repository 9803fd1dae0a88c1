package server

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/naming/traffic"
	"github.com/rollcall-registry/rollcall/test/listtest"
)

type providerKind string

const (
	overHTTP     providerKind = "http"
	overGRPC     providerKind = "grpc"
	inBatches    providerKind = "batch"
	onSharedPort providerKind = "shared"
)

// simPort is the port of a provider, and the first one of a batch.
const simPort = 80

// simProvider is a program that registers, changes its metadata, deregisters, ends and starts again. Its requests
// often follow each other quickly, and go to different members.
type simProvider struct {
	*listedService
	name   string
	kind   providerKind
	random *rand.Rand
	client simSDK // only its origin is used over HTTP
	// subscribes is true if it subscribes to its service on a new connection, before it repeats its registration.
	subscribes bool
	// prompted has the time of its next change, if the other provider of its port has chosen one. Its capacity is 1.
	prompted chan time.Time

	// These belong to the goroutine of the provider.
	running bool
	want    simWish
	unsent  bool // no member has acknowledged want
	actAt   time.Time
	beatAt  time.Time
	// registeredOn is the connection of its last request, if that was a registration.
	registeredOn *simConn

	conn atomic.Pointer[simConn] // as of its last step
}

// simWish is what a provider registers. Without ports, it deregisters simPort with that version of its metadata.
type simWish struct {
	version int
	ports   []int32
}

func newSimProvider(s *listedService, name string, kind providerKind, random *rand.Rand) *simProvider {
	p := &simProvider{listedService: s, name: name, kind: kind, random: random, want: simWish{version: 1}, prompted: make(chan time.Time, 1)}
	sdk := pick(random, simJava, simJava, simGo, simOldGo)
	origin := simOrigin{world: s.world, machine: random.IntN(len(s.world.machines)+1) + outside, ip: s.ip, sdk: sdk}
	p.client = simSDK{simOrigin: origin, random: random, redo: p.redo, notef: p.notef, onPush: func(string, []byte) {}}
	return p
}

func (p *simProvider) id() listtest.Provider {
	return listtest.Provider{Service: p.key.Name, Name: p.name}
}

func (p *simProvider) notef(format string, args ...any) {
	p.record.Add(listtest.Note{Service: p.key.Name, Text: p.name + " " + fmt.Sprintf(format, args...)})
}

func (p *simProvider) step() (pause time.Duration) {
	pause = time.Second
	if p.world.busy.Load() {
		select {
		case p.actAt = <-p.prompted:
		default:
		}
		if !time.Now().Before(p.actAt) {
			if !p.isLost() {
				p.act()
			}
			p.actAt = time.Now().Add(p.nextPause())
		}
		pause = min(pause, time.Until(p.actAt))
	}
	switch {
	case !p.running:
	case p.kind != overHTTP:
		p.shareConnection(p.client.conn)
		p.client.keep(pause)
		p.shareConnection(p.client.conn)
		return 0
	case p.unsent:
		p.send()
	case len(p.want.ports) > 0 && !time.Now().Before(p.beatAt):
		p.beat()
		return listtest.TimeError // a heartbeat can register, so the next request must be clearly later
	}
	return pause
}

// isLost reports whether the provider's own member lacks what its connection has registered. The provider then keeps
// still, because its next request would hide whether the servers repair that.
func (p *simProvider) isLost() bool {
	if p.registeredOn == nil || p.registeredOn != p.client.conn {
		return false
	}
	view, _ := p.registeredOn.run.components.core.View(p.key) // no service is disabled
	return !slices.ContainsFunc(p.record.entriesOf(view), func(e listtest.Entry) bool { return e.Provider == p.name })
}

// shareConnection tells the judge and the other provider of its port which connection it uses. conn may be nil.
func (p *simProvider) shareConnection(conn *simConn) {
	if p.conn.Swap(conn) == conn {
		return
	}
	fact := listtest.Connection{Provider: p.id()}
	if conn != nil {
		fact.Conn = conn.number
	}
	p.record.Add(fact)
}

// nextPause is mostly short. The long pauses give the guarantees the time that they allow.
func (p *simProvider) nextPause() time.Duration {
	if p.random.IntN(4) == 0 {
		return between(p.random, listtest.FollowTime+2*time.Second, 15*time.Second)
	}
	return between(p.random, 0, pick(p.random, 200*time.Millisecond, 1500*time.Millisecond))
}

// act makes a random change.
func (p *simProvider) act() {
	registered := p.running && len(p.want.ports) > 0
	switch choice := p.random.IntN(20); {
	case !registered:
		p.running = true
		p.promptOthers()
		p.request(p.nextWish(p.random.IntN(2)))
	case choice < 6:
		p.request(simWish{version: p.want.version})
	case choice < 8 && p.kind != overHTTP:
		p.end(true)
	case choice == 8 && p.world.disturbed.Load() && p.random.IntN(2) == 0:
		p.end(false)
	case choice > 16 && (p.kind == overHTTP || p.kind == overGRPC):
		p.drain()
	case p.kind == inBatches:
		p.request(p.nextWish(p.random.IntN(2)))
	default:
		p.request(p.nextWish(1))
	}
}

// promptOthers lets the other provider of a shared port make a change within a second, as two frameworks of one
// process react to the same event.
func (p *simProvider) promptOthers() {
	for _, other := range p.providers {
		conn := other.conn.Load()
		if other == p || conn == nil {
			continue
		}
		select {
		case other.prompted <- time.Now().Add(between(p.random, 0, time.Second)):
			conn.Wake()
		default:
		}
	}
}

// nextWish returns a registration whose metadata is a number of versions newer.
func (p *simProvider) nextWish(newer int) simWish {
	wish := simWish{version: p.want.version + newer, ports: []int32{simPort}}
	if p.kind == inBatches {
		wish.ports = pick(p.random, []int32{simPort, simPort + 1, simPort + 2}, []int32{simPort, simPort + 2}, []int32{simPort + 1})
	}
	return wish
}

func (p *simProvider) request(wish simWish) {
	p.want = wish
	p.unsent = true
	if p.kind != overHTTP && (p.client.conn == nil || p.random.IntN(6) == 0) {
		p.shareConnection(nil)
		p.client.changeMember()
	}
	p.send()
}

// end ends the process without a deregistration.
func (p *simProvider) end(closes bool) {
	p.notef("ends; it closes its connections: %v", closes)
	p.running = false
	p.shareConnection(nil)
	p.record.Add(listtest.Stop{Provider: p.id(), SDK: p.client.deadlines()})
	p.client.end(closes)
}

// redo repeats the last request, unless the new connection has had one, or it is an acknowledged deregistration.
func (p *simProvider) redo() {
	if p.subscribes {
		p.client.ask(grpcv2.SubscribeService, grpcv2.AppendSubscribeRequest(nil, p.wireName(), true))
	}
	if p.unsent || len(p.want.ports) > 0 && p.registeredOn != p.client.conn {
		p.send()
	}
}

// send sends what the provider wants. Over HTTP it tries the members in turn.
func (p *simProvider) send() {
	r := p.newRequest(listtest.Register, p.want.ports...)
	if len(p.want.ports) == 0 {
		r = p.newRequest(listtest.Deregister, simPort)
	}
	if p.kind == overHTTP {
		p.unsent = !p.atAnyMember(func(run *simRun) bool {
			return p.ask(run, r, func() bool { return p.callHTTP(run, p.sendHTTP) })
		})
		p.beatAt = time.Now().Add(simBeat)
	} else if conn := p.client.conn; conn != nil {
		r.Conn = conn.number
		p.registeredOn = nil
		if r.Op == listtest.Register {
			p.registeredOn = conn
		}
		p.unsent = !p.ask(conn.run, r, p.sendGRPC)
	}
}

func (p *simProvider) newRequest(op listtest.Op, ports ...int32) listtest.Request {
	r := listtest.Request{Provider: p.id(), Op: op, HTTP: p.kind == overHTTP}
	for _, port := range ports {
		r.Entries = append(r.Entries, listtest.Entry{Provider: p.name, Address: fmt.Sprint(port), Version: strconv.Itoa(p.want.version)})
	}
	return r
}

// ask makes a request with call, and records it. It reports whether the request was acknowledged.
func (p *simProvider) ask(run *simRun, r listtest.Request, call func() bool) bool {
	r.Member = run.name()
	p.record.Add(r)
	if r.HTTP {
		p.record.Add(listtest.Uncertain{Provider: r.Provider}) // the member may end while the request is provisional
	}
	acknowledged := call()
	time.Sleep(time.Millisecond) // the member raises its index only after it has answered
	p.record.Add(listtest.Answer{Provider: r.Provider, OK: acknowledged, Log: run.logState()})
	return acknowledged
}

func (p *simProvider) metadata() map[string]string {
	return map[string]string{"provider": p.name, "version": strconv.Itoa(p.want.version)}
}

func (p *simProvider) sendGRPC() bool {
	service := p.wireName()
	instance := grpcv2.Published{
		IP: p.ip.String(), Port: simPort, Cluster: registry.DefaultCluster, Metadata: p.metadata(), Weight: 1, Healthy: true, Enabled: true, Ephemeral: true,
	}
	var ok bool
	switch {
	case len(p.want.ports) == 0:
		_, ok = p.client.ask(grpcv2.InstanceType, grpcv2.AppendInstanceRequest(nil, service, grpcv2.Deregister, &instance))
	case p.kind == inBatches:
		var batch []grpcv2.Published
		for _, port := range p.want.ports {
			instance.Port = uint16(port)
			batch = append(batch, instance)
		}
		_, ok = p.client.ask(grpcv2.BatchInstance, grpcv2.AppendBatchRequest(nil, service, batch))
	default:
		_, ok = p.client.ask(grpcv2.InstanceType, grpcv2.AppendInstanceRequest(nil, service, grpcv2.Register, &instance))
	}
	return ok
}

func (p *simProvider) registration() naming.Registration {
	return naming.Registration{Service: p.key, Agent: "Nacos-Go-Client:v1.1.6", Instance: registry.Instance{
		IP: p.ip.String(), Port: simPort, Cluster: registry.DefaultCluster, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true,
		Metadata: registry.NewMetadata(p.metadata()),
	}}
}

func (p *simProvider) sendHTTP(ctx context.Context, core *naming.Core) error {
	r := p.registration()
	if len(p.want.ports) == 0 {
		return core.Deregister(ctx, httpCause(), r.Service, r.Instance.Key(), true)
	}
	return core.Register(ctx, httpCause(), r)
}

func (p *simProvider) beat() {
	r := p.registration()
	p.atAnyMember(func(run *simRun) bool {
		p.notef("sends a heartbeat to machine %d", run.machine.number)
		return p.callHTTP(run, func(ctx context.Context, core *naming.Core) error {
			answer, err := core.Beat(ctx, httpCause(), r.Service, r.Instance.Key(), func() (naming.Registration, error) { return r, nil })
			if answer.Unnamed {
				core.Introduce(r.Service, r.Instance.Key(), r.Agent)
			}
			return err
		})
	})
	p.beatAt = time.Now().Add(simBeat)
}

// drain drains the instance at a random member, as a script for deployments does between the provider's requests.
func (p *simProvider) drain() {
	run, _ := pick(p.random, p.world.machines...).reach(p.client.machine)
	if run == nil || !run.current.lasts(0) {
		return // it needs a leader, and the provider would answer no probe while it waits for one
	}
	r := p.registration()
	p.ask(run, p.newRequest(listtest.Drain, simPort), func() bool {
		return p.callHTTP(run, func(ctx context.Context, _ *naming.Core) error {
			plan, err := run.components.traffic.PlanInstances(ctx, traffic.Order{Action: traffic.Drain}, r.Service, []registry.InstanceKey{r.Instance.Key()})
			if err != nil {
				return err
			}
			return run.components.traffic.Carry(ctx, httpCause(), plan, confirm.Everything())
		})
	})
}

// atAnyMember calls try with a random member, and with the following ones until it succeeds.
func (p *simProvider) atAnyMember(try func(*simRun) bool) bool {
	machines := p.world.machines
	first := p.random.IntN(len(machines))
	for n := range machines {
		run := machines[(first+n)%len(machines)].dial(p.client.machine)
		if run != nil && try(run) {
			return true
		}
	}
	return false
}

// callHTTP reports whether a call has succeeded, and its answer has arrived.
func (p *simProvider) callHTTP(run *simRun, call func(context.Context, *naming.Core) error) bool {
	ctx, cancel := context.WithTimeout(p.world.ctx, simTimeout)
	defer cancel()
	err := call(ctx, run.components.core)
	still, _ := run.machine.reach(p.client.machine)
	return err == nil && still == run
}
