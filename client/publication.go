package rollcall

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Time limits of operations.
const (
	// operation limits one attempt to publish or subscribe, including all requests that it
	// needs.
	operation = 15 * time.Second
	// refusedPause is the pause after an error that retrying at once cannot fix.
	refusedPause = 30 * time.Second
)

// publication is the set of ephemeral instances that the client wants to have registered for
// one service. Its fields are guarded by Client.mu.
type publication struct {
	client  *Client
	service wire.Service
	job     *schedule.Job

	wanted  map[wire.Key]*Registration
	leaving []*Registration // removed, but a server may still list them

	generation uint64 // grows with each change of the wanted set
	done       uint64 // the last generation that a server has accepted
	session    string // the session on which it was accepted
	answered   string // the session on which Publish last returned
	failures   int    // consecutive failed attempts
	// cautious is set after the server refused a set with several new instances. Then
	// instances are added one at a time, to find the one that the server refuses.
	cautious bool
}

// publication returns the publication of a service and creates it if necessary. The caller
// holds mu.
func (c *Client) publication(s wire.Service) *publication {
	p := c.publications[s]
	if p == nil {
		p = &publication{client: c, service: s, wanted: make(map[wire.Key]*Registration)}
		p.job = c.queue.Job(schedule.High, p.run)
		c.publications[s] = p
	}
	return p
}

// add adds a registration. The caller holds mu.
func (p *publication) add(r *Registration) {
	if before := p.wanted[r.key]; before != nil {
		r.replace(before)
	}
	p.leaving = slices.DeleteFunc(p.leaving, func(before *Registration) bool {
		same := before.key == r.key
		if same {
			r.replace(before)
		}
		return same
	})
	p.wanted[r.key] = r
	p.generation++
	r.job = p.job
}

// leave marks a registration for deregistration. The caller holds mu.
func (p *publication) leave(r *Registration) {
	delete(p.wanted, r.key)
	p.generation++
	p.job.Wake()
	if r.tried == "" {
		r.gone = true // no server knows it
		return
	}
	p.leaving = append(p.leaving, r)
}

// attempt describes one call of Publish.
type attempt struct {
	link       *link
	generation uint64
	instances  []wire.Instance
	versions   map[*Registration]instanceVersion // what is published of each registration
	leaving    []*Registration                   // deregistered if the call succeeds
	orphans    []*Registration                   // of earlier sessions, to be deregistered; see reclaim
	complete   bool                              // the set contains all wanted instances
}

// instanceVersion is a version of an instance with its number.
type instanceVersion struct {
	number   uint64
	instance wire.Instance
}

// run is the job of the publication: it makes the server hold the wanted instances.
func (p *publication) run(ctx context.Context) time.Duration {
	a, next := p.begin()
	if a == nil {
		return next
	}
	ctx, cancel := context.WithTimeout(ctx, operation)
	defer cancel()
	started := time.Now()
	var err error
	if len(a.orphans) > 0 {
		err = p.reclaim(ctx, a)
	} else {
		err = a.link.transport.Publish(ctx, p.service, a.instances)
	}
	p.client.done("publish", p.service, started, err)
	if len(a.orphans) > 0 {
		return p.reclaimed(a, err)
	}
	return p.end(a, err)
}

// begin returns the next attempt, or nil and when to run again if there is nothing to do.
func (p *publication) begin() (*attempt, time.Duration) {
	c := p.client
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.link.Load()
	switch {
	case c.isClosed():
		return nil, schedule.Idle
	case l == nil:
		p.retrying(*c.lastError.Load())
		return nil, schedule.Idle // woken when the client connects
	}
	if len(p.wanted)+len(p.leaving) == 0 && p.answered != l.session.ID { // nothing to publish on this session
		p.session = l.session.ID
		p.done = p.generation
		p.answered = l.session.ID
		c.changes.send()
	}
	orphans := p.orphans(l.session.ID)
	upToDate := p.session == l.session.ID && p.done == p.generation
	if upToDate && len(orphans) == 0 {
		p.restored(l)
		return nil, p.rest()
	}
	a := p.attempt(l)
	if upToDate { // publish the wanted instances first
		a.orphans = orphans
	}
	return a, 0
}

// attempt collects the instances to publish: all that are wanted, except those that the server
// refused before. The caller holds mu.
func (p *publication) attempt(l *link) *attempt {
	a := &attempt{link: l, generation: p.generation, complete: true, versions: make(map[*Registration]instanceVersion)}
	for _, r := range p.leaving {
		if r.tried == l.session.ID {
			a.leaving = append(a.leaving, r)
		}
	}
	newcomers := 0
	for _, r := range p.wanted {
		if r.refused {
			continue // no server has accepted it yet
		}
		v := instanceVersion{r.version, r.want}
		if !r.accepted() {
			newcomers++
			if p.cautious && newcomers > 1 {
				v = instanceVersion{r.goodVersion, r.good}
				a.complete = false
			}
		}
		if v.number > 0 {
			a.instances = r.appendEntries(a.instances, v.instance)
			a.versions[r] = v
			r.tried = l.session.ID
		}
	}
	return a
}

// restored marks the instances as registered again after a session that seemed lost has come
// back.
func (p *publication) restored(l *link) {
	for _, r := range p.wanted {
		if r.accepted() && r.state.Load().Phase == Retrying {
			r.markAccepted(r.version, r.want, l.session.ID)
			p.client.changes.send()
		}
	}
}

// rest returns when to run again if everything is registered. It removes an empty publication.
func (p *publication) rest() time.Duration {
	if len(p.leaving) > 0 {
		return 0 // orphans are left
	}
	if len(p.wanted) == 0 {
		delete(p.client.publications, p.service)
		p.job.Stop()
	}
	next := schedule.Idle
	for _, r := range p.wanted {
		if !r.refused {
			continue
		}
		if left := refusedPause - time.Since(r.refusedAt); left > 0 {
			if next == schedule.Idle || left < next {
				next = left
			}
			continue
		}
		r.refused = false
		p.generation++
		return 0
	}
	return next
}

// end records the result of an attempt and returns when to run again.
func (p *publication) end(a *attempt, err error) time.Duration {
	c := p.client
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.changes.send()
	p.answered = a.link.session.ID
	part, _ := errors.AsType[*wire.PartError](err)
	failed := func(r *Registration) error {
		if part != nil {
			return part.Failed[r.key]
		}
		return err
	}
	for r, v := range a.versions {
		if failed(r) == nil {
			r.markAccepted(v.number, v.instance, a.link.session.ID)
		}
	}
	if err == nil {
		p.gone(a.leaving)
		p.failures = 0
		if a.complete {
			p.session = a.link.session.ID
			p.done = a.generation
			p.cautious = false
		}
		if p.done == p.generation {
			return p.rest()
		}
		return 0
	}
	for _, r := range a.leaving {
		r.failed(err)
	}
	c.logger.Warn("publish", "namespace", p.service.Namespace, "group", p.service.Group, "service", p.service.Name, "err", err)
	p.failures++
	if p.handleRefusal(a, failed) {
		return 0
	}
	return c.cfg.backoff.Delay(p.failures)
}

// handleRefusal handles the instances that could not be registered, and reports whether to
// try again at once. Only instances that no server has accepted yet can be the reason for a
// refusal. If a caller waits for such an instance, its registration fails; otherwise it is
// tried again later.
func (p *publication) handleRefusal(a *attempt, failed func(*Registration) error) (again bool) {
	var newcomers []*Registration
	for r, v := range a.versions {
		err := failed(r)
		if err == nil {
			continue
		}
		r.failed(err)
		if r.endsAttempts(err) && v.number == r.version && !r.accepted() {
			newcomers = append(newcomers, r)
		}
	}
	if len(newcomers) > 1 && !p.cautious && !individual(failed, newcomers) {
		p.cautious = true
		return true
	}
	for _, r := range newcomers {
		p.refuse(r, failed(r))
		again = true
	}
	return again
}

// individual reports whether the server returned a separate error for each instance.
func individual(failed func(*Registration) error, regs []*Registration) bool {
	for _, r := range regs[1:] {
		if failed(r) != failed(regs[0]) { //nolint:errorlint // compares identity: the server returned one error for all, or one for each
			return true
		}
	}
	return false
}

// endsAttempts reports whether an error ends the attempts to register. If a caller waits
// for the registration, refused credentials end them as well.
func (r *Registration) endsAttempts(err error) bool {
	if r.async && r.goodVersion == 0 {
		return wire.Final(err)
	}
	return wire.Refused(err)
}

// refuse removes an instance, or the last update of it, after the server refused it.
func (p *publication) refuse(r *Registration, err error) {
	p.generation++
	switch {
	case r.goodVersion > 0: // only an update was refused: the previous version stays registered
		r.refuse(err)
	case r.async:
		r.refused = true
		r.refusedAt = time.Now()
		r.tried = ""
	default:
		delete(p.wanted, r.key)
		r.refuse(err)
		r.set(RegState{Phase: Removed, Err: err})
	}
	r.changed.send()
}

// retrying records why the instances are not registered. The caller holds mu.
func (p *publication) retrying(err error) {
	for _, r := range p.wanted {
		r.failed(err)
	}
}

// gone marks registrations as deregistered and wakes the callers that wait for it.
func (p *publication) gone(left []*Registration) {
	for _, r := range left {
		r.gone = true
		r.changed.send()
	}
	p.leaving = slices.DeleteFunc(p.leaving, func(r *Registration) bool { return r.gone })
}

// endRegistrations ends all registrations when the client is closed.
func (c *Client) endRegistrations() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.publications {
		for _, r := range slices.AppendSeq(p.leaving, maps.Values(p.wanted)) {
			r.end(ErrClosed)
		}
	}
	for _, r := range c.persistent {
		r.end(ErrClosed)
	}
}
