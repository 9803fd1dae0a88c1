package compat

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// quietProvider has a service of its own. It changes its instance early in a fault, and not afterwards, so
// no later push repairs a wrong list.
type quietProvider struct {
	caller
	visit
	driver  string
	changed int         // how often so far
	changes []time.Time // when the next ones are due
}

// quietCopies returns how many quiet providers use a driver.
func quietCopies(d *driver) int {
	switch {
	case d.name == "go-v2":
		return 12
	case d.grpc:
		return 1
	}
	return 0
}

func newQuietProvider(l *lab, number int, d *driver) *quietProvider {
	c := l.client(fmt.Sprint("quiet provider ", number), d.name, l.addresses())
	inst := labInstance(fmt.Sprint("quiet-", number), fmt.Sprint("198.19.1.", number), 1)
	return &quietProvider{caller: caller{client: c}, visit: *c.enter(inst), driver: d.name}
}

// schedule plans up to two changes for a fault that has just begun. The first is likely to reach the member
// that the client had before the fault, and the second one to which it has moved.
func (q *quietProvider) schedule(random *rand.Rand) {
	first := time.Now().Add(randomTime(random, 0, 4*time.Second))
	second := first.Add(randomTime(random, 0, 8*time.Second))
	q.changes = []time.Time{first, second}[:1+random.IntN(2)]
}

// step begins a change if one is due, and repeats calls that have failed. It does not wait for the SDK.
func (q *quietProvider) step(random *rand.Rand) {
	if q.openCall() != "" {
		q.pursue(&q.visit)
		return
	}
	if len(q.changes) == 0 || time.Now().Before(q.changes[0]) {
		return
	}
	q.changes = q.changes[1:]
	q.changed++
	switch {
	case !q.left.IsZero(): // it returns as it was, so the list is the same as before it left
		q.visit = visit{Instance: q.Instance}
	case random.IntN(3) == 0:
		q.visit = visit{Instance: q.Instance}
		q.Metadata = map[string]string{"version": fmt.Sprint(q.changed)}
	default:
		q.leaving = time.Now()
	}
}

// crashLimit is how long after the faults the members may list the instance of a killed process:
// recovery.reconnect-time, and the election before it.
const crashLimit = 55 * time.Second

// crash is a provider of changingService that is killed during a fault.
type crash struct {
	*client
	*visit
	due time.Time
}

// newCrash starts the provider with the first SDK that has gRPC. It returns nil if there is none.
func (r *faultRun) newCrash() *crash {
	if len(r.quiet) == 0 {
		return nil
	}
	c := r.client("provider that crashes", r.quiet[0].driver, r.addresses())
	v := c.enter(labInstance(changingService, "198.19.2.1", 1000+len(r.guests)))
	r.guests = append(r.guests, v)
	return &crash{client: c, visit: v}
}

// kill ends the provider, unless it has ended.
func (c *crash) kill() {
	if c.leaving.IsZero() {
		c.leaving = time.Now()
		c.stop()
	}
}
