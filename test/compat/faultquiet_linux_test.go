package compat

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/rollcall-registry/rollcall/test/listtest"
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
	if q.open {
		q.pursue(&q.visit)
		return
	}
	if len(q.changes) == 0 || time.Now().Before(q.changes[0]) {
		return
	}
	q.changes = q.changes[1:]
	q.changed++
	switch {
	case q.op == listtest.Deregister: // it returns as it was, so the list is the same as before it left
		q.begin(listtest.Register, &q.visit)
	case random.IntN(3) == 0:
		q.Metadata = map[string]string{"version": fmt.Sprint(q.changed)}
		q.begin(listtest.Register, &q.visit)
	default:
		q.begin(listtest.Deregister, &q.visit)
	}
}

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
	v := c.enter(labInstance(changingService, "198.19.2.1", r.guestPort()))
	return &crash{client: c, visit: v}
}

// kill ends the provider of this round's crash.
func (r *faultRun) kill() {
	r.t.Logf("%s end of the process of %s", time.Now().Format(timeOfDay), r.crash.addr())
	r.record.Add(listtest.Stop{Provider: r.crash.provider()})
	r.crash.stop()
	r.crash = nil
}
