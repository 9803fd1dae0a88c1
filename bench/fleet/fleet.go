package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/test/listtest"
)

// The fleet at scale 1, and what does not depend on the scale.
const (
	fullProcesses = 10_000 // half Dubbo, half Spring
	fullGateways  = 10
	fullConfigs   = 5_000
	fullHot       = 400

	replicas      = 20 // processes of an application
	interfaces    = 19 // of a Dubbo application
	subscriptions = 30
	listens       = 5

	maxProcesses = 1 << 16 // that are ever started
)

// A fleet is all processes. Only the goroutine of the phases starts and stops them.
type fleet struct {
	options
	random  *rand.Rand
	roles   []*role    // the providers of the hot service are first
	running []*process // by role; nil after a kill
	configs []string
	hot     *service
	admin   *client // publishes
	record  *listtest.Judge
	lastID  int32
	nextHot int // the provider that is redeployed next
	suspect int // the process that was last found incomplete, where the next search begins

	unzipper *unzipper // nil if the clients do not accept gzip

	byID      [maxProcesses]atomic.Pointer[process]
	killed    [maxProcesses]atomic.Bool
	current   atomic.Pointer[stats]
	token     atomic.Pointer[string]
	revision  atomic.Int32 // of the common configuration
	published atomic.Int64 // when that was
}

func (f *fleet) stats() *stats { return f.current.Load() }

func newFleet(o options) *fleet {
	f := &fleet{options: o, record: listtest.New(), random: rand.New(rand.NewPCG(o.seed, 0))}
	f.current.Store(new(stats))
	if o.gzip {
		f.unzipper = newUnzipper()
	}
	scaled := func(n int) int { return max(1, int(math.Round(float64(n)*o.scale))) }
	half := scaled(fullProcesses / 2)
	if f.hotSize == 0 {
		f.hotSize = min(fullHot, scaled(5*fullHot))
	}
	f.hotSize = min(f.hotSize, half)

	var services []*service
	apps := max(1, half/replicas)
	dubbo, spring := make([]role, apps), make([]role, apps)
	for i := range apps {
		dubbo[i].app, spring[i].app = fmt.Sprintf("core%d", i), fmt.Sprintf("web%d", i)
		for n := range interfaces {
			dubbo[i].provides = append(dubbo[i].provides, newDubboService(f.random, dubbo[i].app, n))
		}
		spring[i].provides = []*service{newSpringService(spring[i].app)}
		services = append(append(services, dubbo[i].provides...), spring[i].provides...)
	}
	f.hot = newDubboService(f.random, "hot", 0)
	f.hot.hot = true
	for i := range scaled(fullConfigs) - 1 {
		f.configs = append(f.configs, fmt.Sprintf("application-%d.yaml", i))
	}

	for i := range 2 * half {
		r := spring[i%apps]
		if i < half {
			r = dubbo[i%apps]
		}
		if i < f.hotSize {
			r.provides = append([]*service{f.hot}, r.provides[1:]...)
		}
		r.subscribes = sample(f.random, services, subscriptions)
		if i%2 == 0 {
			r.subscribes[f.random.IntN(len(r.subscribes))] = f.hot
		}
		r.listens = append(sample(f.random, f.configs, listens-1), commonConfig)
		f.roles = append(f.roles, &r)
	}
	services = append(services, f.hot)
	for range scaled(fullGateways) {
		f.roles = append(f.roles, &role{app: "gateway", subscribes: services, listens: []string{commonConfig}})
	}
	f.running = make([]*process, len(f.roles))
	fmt.Printf("FLEET processes=%d gateways=%d instances=%d services=%d subscriptions=%d configs=%d hot_instances=%d hot_subscribers=%d\n",
		2*half, scaled(fullGateways), half*(interfaces+1), len(services), 2*half*subscriptions, len(f.configs)+1, f.hotSize, half)
	return f
}

// sample returns up to n different elements.
func sample[T comparable](random *rand.Rand, from []T, n int) []T {
	var chosen []T
	for len(chosen) < min(n, len(from)) {
		if x := from[random.IntN(len(from))]; !slices.Contains(chosen, x) {
			chosen = append(chosen, x)
		}
	}
	return chosen
}

// ipOf returns the address of the process with an ID.
func ipOf(id int32) net.IP { return net.IPv4(127, 64+byte(id/250>>8), byte(id/250), 1+byte(id%250)) }

func (f *fleet) newProcess(r *role) *process {
	f.lastID++
	if f.lastID == maxProcesses {
		fatal(errors.New("too many processes"))
	}
	id := f.lastID
	p := &process{
		role: r, fleet: f, id: id, ip: ipOf(id), started: time.Now(),
		subscriptions: map[string]*subscription{}, changed: make(chan struct{}, 1), ended: make(chan struct{}),
	}
	p.address = p.ip.String()
	p.naming = newClient(p, "naming", f.random.IntN(len(f.servers)), p.receiveList)
	p.config = newClient(p, "config", f.random.IntN(len(f.servers)), func(notice []byte) {
		if slices.Contains(p.listens, string(jsonValue(notice, "dataId"))) {
			signal(p.changed)
		}
	})
	for _, s := range r.subscribes {
		p.subscriptions[s.name] = &subscription{process: p, service: s}
	}
	f.byID[id].Store(p)
	return p
}

// launch starts a process for role i after the delay. It first stops its predecessor, if any.
func (f *fleet) launch(i int, delay time.Duration) {
	old, p := f.running[i], f.newProcess(f.roles[i])
	ctx, stop := context.WithCancel(context.Background())
	p.stop = stop
	f.running[i] = p
	time.AfterFunc(delay, func() {
		if old != nil {
			old.stop()
			<-old.ended
		}
		p.run(ctx)
	})
}

// incomplete counts the processes that are not complete, up to limit.
func (f *fleet) incomplete(limit int) int {
	n := 0
	first := f.suspect
	for i := range f.running {
		at := (first + i) % len(f.running)
		if p := f.running[at]; p != nil && p.lack() != nil {
			f.suspect = at
			n++
			if n == limit {
				break
			}
		}
	}
	return n
}

// printIncomplete says what the first few incomplete processes lack.
func (f *fleet) printIncomplete(phase string) {
	left := 10
	for _, p := range f.running {
		if p == nil {
			continue
		}
		if lack := p.lack(); lack != nil && left > 0 {
			left--
			fmt.Fprintf(os.Stderr, "%s: %s at %s is incomplete: %v\n", phase, p.app, p.address, lack)
		}
	}
}

// prepare publishes all configurations. The client that does so stays connected until ctx ends.
func (f *fleet) prepare(ctx context.Context) error {
	f.admin = f.newProcess(&role{app: "deploy"}).config
	go f.admin.run(ctx)
	select {
	case <-f.admin.connected:
	case <-time.After(f.patience):
		f.stats().printErrors("prepare")
		return errors.New("cannot log in and connect")
	}
	for _, name := range append(slices.Clip(f.configs), commonConfig) {
		if err := f.publish(name); err != nil {
			return err
		}
	}
	time.Sleep(time.Second) // Nacos serves a configuration a little after its publication.
	return nil
}

func (f *fleet) publish(name string) error {
	revision := int32(1)
	if name == commonConfig {
		f.published.Store(int64(now()))
		revision = f.revision.Add(1)
	}
	request := fmt.Sprintf(`%s,"content":%q,"additionMap":{"type":"yaml"},"module":"config"`,
		configFields(name), configContent(f.random, revision))
	for began := now(); now()-began < f.patience; time.Sleep(time.Second) {
		if conn := f.admin.conn.Load(); conn != nil && f.admin.call(conn, "ConfigPublishRequest", request, nil) {
			return nil
		}
	}
	f.stats().printErrors("publish")
	return fmt.Errorf("cannot publish %s", name)
}
