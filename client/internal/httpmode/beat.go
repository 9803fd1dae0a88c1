package httpmode

import (
	"context"
	"errors"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Limits of beat intervals.
const (
	defaultBeat = 5 * time.Second
	// leastBeat protects a server from a flood if it asks for too short an interval.
	leastBeat = 200 * time.Millisecond
	mostBeat  = time.Minute
)

// intervalKey is the metadata key for the heartbeat interval, in milliseconds.
const intervalKey = "preserved.heart.beat.interval"

// beatInterval returns the heartbeat interval of an instance. The server's answer to a
// heartbeat can change it.
func beatInterval(i *wire.Instance) time.Duration {
	if text, ok := i.Metadata[intervalKey]; ok {
		if millis, err := strconv.ParseInt(text, 10, 64); err == nil && millis > 0 {
			return clamp(millis)
		}
	}
	return defaultBeat
}

func clamp(millis int64) time.Duration {
	return min(max(time.Duration(min(millis, mostBeat.Milliseconds()))*time.Millisecond, leastBeat), mostBeat)
}

// beat sends the heartbeats of one instance.
type beat struct {
	transport *Transport
	service   wire.Service
	job       *schedule.Job
	// busy has capacity 1 and is held during each request about the instance. Otherwise a
	// heartbeat could arrive after the deregistration and register the instance again.
	busy chan struct{}

	// guarded by busy
	instance wire.Instance
	light    bool // the server accepts heartbeats without a description
	// unchecked is true until checkClusters has succeeded for the instance. Only Publish uses
	// it.
	unchecked bool
	failures  int
	stopped   bool // no heartbeats are sent; the server may or may not have the instance
}

func (t *Transport) newBeat(s wire.Service, i wire.Instance) *beat {
	b := &beat{transport: t, service: s, instance: i, busy: make(chan struct{}, 1)}
	b.job = t.queue.Job(schedule.High, b.run)
	return b
}

// takeTurn waits until no other request about the instance is running.
func (b *beat) takeTurn(ctx context.Context) error {
	select {
	case b.busy <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// alive reports whether the instance is registered as wanted. It does not block.
func (b *beat) alive(i *wire.Instance) bool {
	select {
	case b.busy <- struct{}{}:
		defer b.release()
		return !b.stopped && b.instance.Alike(i)
	default:
		return false
	}
}

func (b *beat) release() { <-b.busy }

// run sends a heartbeat and returns when to send the next one.
func (b *beat) run(ctx context.Context) time.Duration {
	if b.takeTurn(ctx) != nil {
		return schedule.Idle
	}
	defer b.release()
	if b.stopped {
		return schedule.Idle
	}
	d, err := b.transport.connected()
	if err != nil {
		return schedule.Idle // woken when the client connects
	}
	period := beatInterval(&b.instance)
	a, err := b.send(ctx, d)
	if err != nil {
		b.failures++
		b.light = false // another server may not know the instance
		return min(max(b.transport.cfg.Backoff.Delay(b.failures), leastBeat), period)
	}
	b.failures = 0
	b.light = a.light
	if a.unknown {
		if err := b.register(ctx); err != nil {
			b.failures++
			return min(max(b.transport.cfg.Backoff.Delay(b.failures), leastBeat), period)
		}
	}
	if a.millis > 0 {
		period = clamp(a.millis)
	}
	return period
}

// send sends a heartbeat and reads the answer.
func (b *beat) send(ctx context.Context, d beater) (beatAnswer, error) {
	a, err := b.transport.call(ctx, d.beat(b.service, &b.instance, b.light))
	switch {
	case err == nil:
		return d.readBeat(a.body)
	case wire.KindOf(err) == wire.NotFound:
		return beatAnswer{unknown: true}, nil
	default:
		return beatAnswer{}, err
	}
}

// register registers the instance.
func (b *beat) register(ctx context.Context) error {
	if taken, err := b.transport.takenOver(ctx, b.service, &b.instance); taken || err != nil {
		return err
	}
	return b.transport.change(ctx, b.service, func(d registrar) *request { return d.register(b.service, &b.instance) })
}

// publishing is how many requests of one Publish run at the same time.
const publishing = 8

// Publish registers new and changed instances, deregisters those that are no longer wanted, and
// sends heartbeats for the others.
func (t *Transport) Publish(ctx context.Context, s wire.Service, instances []wire.Instance) error {
	if _, err := t.connected(); err != nil {
		return err
	}
	t.mu.Lock()
	present := maps.Clone(t.published[s])
	t.mu.Unlock()

	var jobs []publication
	added := make(map[wire.Key]bool)
	instances = wire.MainEntries(instances)
	for _, i := range instances {
		key := i.Key()
		b := present[key]
		if b == nil || b.unchecked {
			added[key] = true
		}
		if b != nil && b.alive(&i) {
			delete(present, key)
			continue
		}
		jobs = append(jobs, publication{key, func() error { return t.publish(ctx, s, b, i) }})
		delete(present, key)
	}
	if err := together(jobs); err != nil {
		return err
	}
	jobs = nil
	for key, b := range present {
		jobs = append(jobs, publication{key, func() error { return t.withdraw(ctx, s, b) }})
	}
	if err := together(jobs); err != nil {
		return err
	}
	err := t.checkClusters(ctx, s, instances, added)
	if _, conflict := errors.AsType[*wire.PartError](err); err == nil || conflict {
		t.mu.Lock()
		defer t.mu.Unlock()
		for key := range added {
			if b := t.published[s][key]; b != nil {
				b.unchecked = false
			}
		}
	}
	return err
}

// publication is one request of Publish.
type publication struct {
	key wire.Key
	do  func() error
}

// together runs several requests concurrently and returns the ones that failed.
func together(jobs []publication) error {
	var (
		mu     sync.Mutex
		failed = make(map[wire.Key]error)
		slots  = make(chan struct{}, publishing)
		wg     sync.WaitGroup
	)
	for _, job := range jobs {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			if err := job.do(); err != nil {
				mu.Lock()
				failed[job.key] = err
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	if len(failed) > 0 {
		return &wire.PartError{Failed: failed}
	}
	return nil
}

// publish registers an instance, or its changes, and starts its heartbeats. b is the beat
// of the instance, or nil if it is new.
func (t *Transport) publish(ctx context.Context, s wire.Service, b *beat, i wire.Instance) error {
	if b == nil {
		return t.begin(ctx, s, i)
	}
	if err := b.takeTurn(ctx); err != nil {
		return err
	}
	defer b.release()
	switch {
	case b.stopped: // the server may or may not have the instance
		return t.begin(ctx, s, i)
	case b.instance.Alike(&i):
		return nil
	}
	before := b.instance
	b.instance = i
	if err := b.register(ctx); err != nil {
		b.instance = before // heartbeats do not change instances on the server
		return err
	}
	b.job.Within(beatInterval(&i))
	return nil
}

// begin registers an instance and starts its heartbeats. If it is unknown whether the server
// has accepted the instance, it is kept in published, to be deregistered later.
func (t *Transport) begin(ctx context.Context, s wire.Service, i wire.Instance) error {
	b := t.newBeat(s, i)
	b.unchecked = true
	err := b.register(ctx)
	b.stopped = err != nil
	if wire.Refused(err) {
		return err
	}
	t.mu.Lock()
	if t.published[s] == nil {
		t.published[s] = make(map[wire.Key]*beat)
	}
	t.published[s][i.Key()] = b
	t.mu.Unlock()
	if err == nil {
		b.job.Within(beatInterval(&i))
	}
	return err
}

// withdraw ends the heartbeats of an instance and deregisters it.
func (t *Transport) withdraw(ctx context.Context, s wire.Service, b *beat) error {
	if err := b.takeTurn(ctx); err != nil {
		return err
	}
	defer b.release()
	b.job.Stop()
	b.stopped, b.unchecked = true, true // in case it is published again
	i := b.instance
	taken, err := t.takenOver(ctx, s, &i)
	if !taken && err == nil {
		err = t.change(ctx, s, func(d registrar) *request { return d.deregister(s, &i) })
	}
	if err != nil && wire.KindOf(err) != wire.NotFound {
		return err
	}
	t.mu.Lock()
	delete(t.published[s], i.Key())
	if len(t.published[s]) == 0 {
		delete(t.published, s)
	}
	t.mu.Unlock()
	return nil
}
