package server_test

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
)

const (
	defaultGroup    = "DEFAULT_GROUP"
	ordersService   = "orders"
	ordersConfig    = "orders.yaml"
	harmlessContent = "pool: 20"
	// A provider crashes deadlyDelay after it has read deadlyContent.
	deadlyContent = "pool: 0"
	deadlyDelay   = time.Second
	// forever is the lifetime of a release that does not crash.
	forever = 24 * time.Hour
	// proxyAddress is a proxy that the servers' settings trust.
	proxyAddress = "10.0.0.100"
)

// programAddresses are the IP addresses under which a server knows a program.
type programAddresses struct {
	own        string // its SDK names it in each request
	registered string
	via        string // the TCP peer
	source     string // that of the PROXY header, or else via
}

// A route returns the addresses of the program on a numbered host.
type route func(host int) programAddresses

func direct(host int) programAddresses {
	ip := fmt.Sprint("10.1.0.", host)
	return programAddresses{own: ip, registered: ip, via: ip, source: ip}
}

// withSecondAddress is a container that registers the public address of its machine.
func withSecondAddress(host int) programAddresses {
	a := direct(host)
	a.registered = fmt.Sprint("192.0.2.", host)
	return a
}

func behindNAT(host int) programAddresses { return direct(host).translated("10.0.0.200") }

func behindProxy(host int) programAddresses {
	a := direct(host)
	a.via = proxyAddress
	return a
}

func (a programAddresses) translated(gateway string) programAddresses {
	a.via = gateway
	a.source = gateway
	return a
}

// modelProgram is an installed program with its supervisor.
type modelProgram struct {
	cell         *cell
	name         string
	addresses    programAddresses
	jobs         []connectionJob
	restartAfter time.Duration // see [promise]
	// survives is how long it runs with deadlyContent; 0 means deadlyDelay.
	survives time.Duration
	// losesPower makes its end silent: its connections stay open until the server gives them up.
	losesPower bool
	// ignoresProbes is true if its SDK answers no ClientDetectionRequest.
	ignoresProbes bool
	// firstMember is the index of the member to which it connects first.
	firstMember int

	content    atomic.Value              // the string that it has last read from ordersConfig
	listener   atomic.Pointer[modelConn] // the connection on which it listens, or nil
	hasCrashed atomic.Bool
	firstCrash atomic.Int64 // in milliseconds since 1970
	stop       context.CancelCauseFunc
	ended      chan struct{} // closed when the supervisor has ended
}

// startProviders starts providers of ordersService and a caller, and lets them run for a moment.
func (c *cell) startProviders(count int) (providers []*modelProgram) {
	for n := range count {
		p := c.newProvider(1 + n)
		p.start(forever)
		providers = append(providers, p)
	}
	time.Sleep(time.Second)
	c.startCaller()
	time.Sleep(9 * time.Second)
	c.within(0, "all providers are listed", func() bool { return len(c.lookUp(ordersService)) == count })
	return providers
}

// newProvider installs a provider of ordersService on a numbered host. Its first job is to listen to ordersConfig.
func (c *cell) newProvider(host int) *modelProgram {
	p := &modelProgram{cell: c, name: ordersService, addresses: c.column.route(host), restartAfter: c.row.restartAfter}
	p.jobs = []connectionJob{p.listening(), p.providing(8080, nil, ordersService)}
	if c.kind.connections == 2 {
		metadata := map[string]string{"application": p.name, "dubbo": "2.0.2", "side": "provider"}
		p.jobs = append(p.jobs, p.providing(20880, metadata, "providers:com.example.Orders::"))
	}
	return p
}

// newListener installs a program without instances on a numbered host. It only listens to ordersConfig.
func (c *cell) newListener(host int, restartAfter time.Duration) *modelProgram {
	p := &modelProgram{cell: c, name: "job", addresses: c.column.route(host), restartAfter: restartAfter}
	p.jobs = []connectionJob{p.listening()}
	return p
}

func (c *cell) startCaller() {
	caller := &modelProgram{cell: c, name: "shop", addresses: direct(50)}
	caller.jobs = []connectionJob{caller.calling(ordersService)}
	caller.start(forever)
}

// withContent returns the programs that have last read a content.
func withContent(programs []*modelProgram, content string) []*modelProgram {
	return slices.DeleteFunc(slices.Clone(programs), func(p *modelProgram) bool { return p.content.Load() != content })
}

// startNeighbour starts two programs that crash together every 4 s.
func (c *cell) startNeighbour() {
	var services []string
	for n := range c.column.neighbour {
		services = append(services, fmt.Sprint("reports-", n))
	}
	for n := range 2 {
		p := &modelProgram{cell: c, name: "reports", addresses: direct(60 + n).translated("10.0.0.201"), restartAfter: time.Second}
		p.jobs = []connectionJob{p.providing(8080, map[string]string{"application": p.name}, services...)}
		p.start(brokenLifetime)
	}
}

func (p *modelProgram) address() string { return p.addresses.registered + ":8080" }

func (p *modelProgram) logf(format string, args ...any) {
	if p.name == ordersService {
		p.cell.logf("%s %s", p.addresses.own, fmt.Sprintf(format, args...))
	}
}

// start starts a release that crashes after a lifetime.
func (p *modelProgram) start(lifetime time.Duration) {
	ctx, stop := context.WithCancelCause(p.cell.ctx)
	p.stop = stop
	p.ended = make(chan struct{})
	p.cell.tasks.Go(func() {
		defer close(p.ended)
		for {
			p.runProcess(ctx, lifetime)
			if p.restartAfter == 0 || !sleep.For(ctx, p.restartAfter) {
				return
			}
		}
	})
}

func (p *modelProgram) runProcess(supervised context.Context, lifetime time.Duration) {
	ctx, crash := context.WithTimeout(supervised, lifetime)
	defer crash()
	p.logf("starts")
	var connections sync.WaitGroup
	for _, job := range p.jobs {
		client := &modelClient{program: p, job: job, crash: crash, hasEnded: func() bool { return ctx.Err() != nil }}
		connections.Go(func() { client.run(ctx) })
	}
	connections.Wait()
	if supervised.Err() == nil {
		p.logf("crashes")
		p.hasCrashed.Store(true)
		p.firstCrash.CompareAndSwap(0, time.Now().UnixMilli())
	}
}

var errTerminated = errors.New("terminated")

// terminate ends the program like SIGTERM, so that it deregisters. The supervisor does not restart it.
func (p *modelProgram) terminate() {
	p.stop(errTerminated)
	<-p.ended
}

// kill ends the program like SIGKILL. The supervisor does not restart it.
func (p *modelProgram) kill() {
	p.logf("is killed")
	p.stop(nil)
	<-p.ended
}

// connectionJob is what a program does with one connection.
type connectionJob struct {
	module string
	// begin is called on the first connection of a process, and redo on each later one, after redoAfter.
	begin, redo func(*modelConn)
	redoAfter   time.Duration
	// onChange is called when a configuration has changed, and onTerminate at SIGTERM. Both may be nil.
	onChange, onTerminate func(*modelConn)
}

func serviceNamed(name string) *grpcv2.ServiceName {
	return &grpcv2.ServiceName{Namespace: "public", Group: defaultGroup, Name: name}
}

func (p *modelProgram) providing(port uint16, metadata map[string]string, services ...string) connectionJob {
	instance := &grpcv2.Published{
		IP: p.addresses.registered, Port: port, Cluster: "DEFAULT", Metadata: metadata, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true,
	}
	request := func(kind string) func(*modelConn) {
		return func(conn *modelConn) {
			for _, name := range services {
				conn.call(grpcv2.InstanceType, grpcv2.AppendInstanceRequest(nil, serviceNamed(name), kind, instance))
			}
			p.logf("calls %s for port %d", kind, port)
		}
	}
	register := request(grpcv2.Register)
	return connectionJob{module: "naming", begin: register, redo: register, redoAfter: p.cell.kind.sdk.registerAfter, onTerminate: request(grpcv2.Deregister)}
}

func (p *modelProgram) calling(service string) connectionJob {
	subscribe := func(conn *modelConn) {
		conn.call(grpcv2.SubscribeService, grpcv2.AppendSubscribeRequest(nil, serviceNamed(service), true))
	}
	return connectionJob{module: "naming", begin: subscribe, redo: subscribe, redoAfter: p.cell.kind.sdk.registerAfter}
}

func (p *modelProgram) listening() connectionJob {
	begin := func(conn *modelConn) {
		p.read(conn, "false")
		p.listen(conn)
	}
	return connectionJob{module: "config", begin: begin, redo: p.listen, redoAfter: p.cell.kind.sdk.listenAfter, onChange: p.listen}
}

// listen tells the server which content the program has, and reads the configuration if that is outdated.
func (p *modelProgram) listen(conn *modelConn) {
	p.listener.Store(conn)
	content, _ := p.content.Load().(string)
	request := fmt.Appendf(nil, `{"listen":true,"configListenContexts":[{"group":%q,"dataId":%q,"md5":"%x"}]}`,
		defaultGroup, ordersConfig, md5.Sum([]byte(content)))
	var answer struct{ ChangedConfigs []any }
	if json.Unmarshal(conn.call(grpcv2.ConfigListen, request), &answer) == nil && len(answer.ChangedConfigs) > 0 {
		p.read(conn, "true")
		p.listen(conn)
	}
}

// read reads the configuration. With the header notify, SDKs tell the read of a listener from that of the application.
func (p *modelProgram) read(conn *modelConn, notify string) {
	request := fmt.Appendf(nil, `{"group":%q,"dataId":%q}`, defaultGroup, ordersConfig)
	var answer struct{ Content string }
	if json.Unmarshal(conn.callWith(grpcv2.ConfigQuery, map[string]string{"notify": notify}, request), &answer) != nil {
		return // the connection has ended
	}
	p.logf("reads %q", answer.Content)
	p.content.Store(answer.Content)
	if answer.Content == deadlyContent {
		time.AfterFunc(cmp.Or(p.survives, deadlyDelay), conn.client.crash)
	}
}
