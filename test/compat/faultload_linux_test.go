package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"sync"
	"time"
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
			c.waiting = c.post(order{Op: v.openCall(), Instance: v.Instance})
		}
		return false
	}
	answer, ok := c.answerTo(c.waiting)
	if !ok {
		return false
	}
	c.waiting = 0
	switch {
	case answer.Error != "":
		c.again = now.Add(time.Second)
	case v.registered.IsZero():
		v.registered = now
	default:
		v.left = now
	}
	return answer.Error == ""
}

// enter registers an instance, and waits for the answer.
func (c *client) enter(inst Instance) *visit {
	c.insist("register", inst)
	return &visit{Instance: inst, registered: time.Now()}
}

// program is a client that registers instances, subscribes to services, and listens to configurations.
type program struct {
	caller
	driver   *driver
	steady   *visit
	services []string // to which it subscribes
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

// subscribe subscribes to services, and listens to the configurations.
func (p *program) subscribe(services []string) {
	p.services = services
	for _, service := range services {
		p.insist("subscribe", Instance{Service: service, Group: labGroup})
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
	case last != nil && last.left.IsZero():
		last.leaving = now
	default:
		p.visits = append(p.visits, &visit{Instance: labInstance(changingService, p.steady.IP, 1000+len(p.visits))})
	}
}

// isCalling reports whether a registration or deregistration has begun and not succeeded.
func (p *program) isCalling() bool {
	last := p.lastVisit()
	return last != nil && last.openCall() != ""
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
	case last.left.IsZero():
		return randomTime(random, time.Second, time.Minute)
	}
	return randomTime(random, time.Second, 10*time.Second)
}

func randomTime(random *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(random.Int64N(int64(most-least)))
}

// latest returns the last list that the listener of a service has got.
func (c *client) latest(service string) change {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastChanges[service]
}

// lists returns what the listener of a service has got.
func (c *client) lists(service string) lists { return c.since(service, time.Time{}) }

// lookups records the answers of one process of a member to look-ups over HTTP. It is safe for
// concurrent use.
type lookups struct {
	host *labHost
	stop context.CancelFunc

	mu       sync.Mutex
	answers  int
	answered time.Time
	seen     map[string]lists // by service; only those that differ from the one before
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
		for n := range min(quietLooks, len(quiet)) {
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
	before := o.seen[service]
	if len(before) == 0 || !reflect.DeepEqual(before[len(before)-1].hosts, hosts) {
		o.seen[service] = append(before, change{at: o.answered, service: service, hosts: hosts})
	}
}

func (o *lookups) lists(service string) lists {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.seen[service])
}

func (o *lookups) latest(service string) change {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.seen[service].latest(service)
}

// count returns the number of answers, and the time of the last one.
func (o *lookups) count() (answers int, last time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.answers, o.answered
}
