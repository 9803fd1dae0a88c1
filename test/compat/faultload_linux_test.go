package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/test/listtest"
)

// The services of the random faults. Each client has one instance of steadyService all the time.
// Clients with gRPC also keep registering and deregistering instances of changingService.
const (
	steadyService   = "steady"
	changingService = "changing"
)

// The test asks each member for these two lists every lookEvery, and for quietLooks of the others in turn.
const (
	lookEvery  = 200 * time.Millisecond
	quietLooks = 3
)

// caller is a client whose calls the test does not wait for.
type caller struct {
	*client
	waiting int       // ID of the command that has no answer yet; 0 if there is none
	again   time.Time // when a failed call is repeated
}

// pursue sends the open call of a visit, notes its answer, or repeats it. It reports whether the call has succeeded.
func (c *caller) pursue(v *visit) bool {
	now := time.Now()
	if c.waiting == 0 {
		if now.After(c.again) {
			c.waiting = c.post(order{Op: string(v.op), Instance: v.Instance})
		}
		return false
	}
	answer, ok := c.answerTo(c.waiting)
	if !ok {
		return false
	}
	c.waiting = 0
	if answer.Error != "" {
		c.again = now.Add(time.Second)
		return false
	}
	c.succeed(v)
	return true
}

// program is a client that registers instances, subscribes to services, and listens to configurations.
type program struct {
	caller
	driver   *driver
	steady   *visit
	visiting bool     // it registers instances of changingService
	restless bool     // it changes them every few seconds
	visits   []*visit // of changingService, oldest first
	due      time.Time
}

// newProgram starts a driver, which registers its steady instance.
func newProgram(l *lab, number int, d *driver) *program {
	c := l.client(fmt.Sprint("client ", number), d.name, l.addresses())
	return &program{
		caller: caller{client: c}, driver: d, visiting: d.grpc && number > 1, restless: number%3 != 0,
		steady: c.enter(labInstance(steadyService, fmt.Sprint("198.19.0.", number), 1)),
	}
}

// delay returns what its SDK adds to the time in which a listener recovers.
func (p *program) delay() time.Duration {
	if p.driver.grpc {
		return p.driver.redo
	}
	return 50 * time.Second // the Java SDK of 1.x waits so long for a call that hangs
}

// subscribe subscribes to services, and listens to the configurations.
func (p *program) subscribe(services []string) {
	p.record.Add(listtest.Observer{Name: p.name, Delay: p.delay(), Services: services})
	for _, service := range services {
		p.insist("subscribe", Instance{Service: service, Group: labGroup})
	}
	if p.driver.listensLate { // each round would have to wait five minutes for its listeners
		return
	}
	for _, dataID := range labDataIDs() {
		p.config("listen", dataID, "")
	}
}

// step registers or deregisters an instance of changingService if that is due, and repeats calls
// that have failed. It does not wait for the SDK. Without busy, it only completes what it has begun.
func (p *program) step(random *rand.Rand, busy bool) {
	last := p.lastVisit()
	switch now := time.Now(); {
	case p.isCalling():
		if p.pursue(last) {
			p.due = now.Add(p.pause(random, last))
		}
	case !p.visiting || !busy || now.Before(p.due):
	case last != nil && last.op == listtest.Register:
		p.begin(listtest.Deregister, last)
	default:
		p.visits = append(p.visits, &visit{Instance: labInstance(changingService, p.steady.IP, 1000+len(p.visits))})
		p.begin(listtest.Register, p.lastVisit())
	}
}

// isCalling reports whether a registration or deregistration has begun and not succeeded.
func (p *program) isCalling() bool {
	last := p.lastVisit()
	return last != nil && last.open
}

func (p *program) lastVisit() *visit {
	if len(p.visits) == 0 {
		return nil
	}
	return p.visits[len(p.visits)-1]
}

// pause returns the time until the next change.
func (p *program) pause(random *rand.Rand, last *visit) time.Duration {
	switch {
	case p.restless:
		return randomTime(random, time.Second, 5*time.Second)
	case last.op == listtest.Register:
		return randomTime(random, time.Second, time.Minute)
	}
	return randomTime(random, time.Second, 10*time.Second)
}

func randomTime(random *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(random.Int64N(int64(most-least)))
}

// lookups records the answers of one process of a member to look-ups over HTTP. It is safe for
// concurrent use.
type lookups struct {
	host   *labHost
	name   string // in the record
	record *listtest.Judge
	stop   context.CancelFunc

	mu       sync.Mutex
	answers  int
	answered time.Time
	seen     map[string][]listtest.Entry // the last list of each service
}

// run asks until ctx ends.
func (o *lookups) run(ctx context.Context, quiet []string) {
	web := newWeb()
	defer web.CloseIdleConnections()
	ticker := time.NewTicker(lookEvery)
	defer ticker.Stop()
	for round := 0; ; round++ {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		services := []string{steadyService, changingService}
		looks := min(quietLooks, len(quiet))
		if len(o.seen) < len(services)+len(quiet) { // the judge takes a list that was never asked for as empty
			looks = len(quiet)
		}
		for n := range looks {
			services = append(services, quiet[(round*quietLooks+n)%len(quiet)])
		}
		for _, service := range services {
			body, err := o.host.try(ctx, web, http.MethodGet, "/nacos/v1/ns/instance/list", url.Values{"serviceName": {service}, "namespaceId": {labNamespace}})
			var answer struct{ Hosts []Instance }
			if err == nil && json.Unmarshal(body, &answer) == nil {
				o.note(service, answer.Hosts)
			}
		}
	}
}

func (o *lookups) note(service string, hosts []Instance) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.answers++
	o.answered = time.Now()
	entries := entriesOf(hosts...)
	if before, ok := o.seen[service]; !ok || !slices.Equal(before, entries) {
		o.seen[service] = entries
		o.record.Add(listtest.List{Observer: o.name, Service: service, Entries: entries})
	}
}

// count returns the number of answers, and the time of the last one.
func (o *lookups) count() (answers int, last time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.answers, o.answered
}
