package main

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

// turnTime is how long one server is loaded before it is the other's turn. It is short, so that
// changes in the speed of the machine affect both alike.
const turnTime = 250 * time.Millisecond

// callLoad is a load of calls. Each client repeats its message, one call after the other.
type callLoad struct {
	target   *target
	clients  []*client
	messages [][]byte
	owners   []*client // hold the instances that the calls ask for

	done      int64 // calls of all turns
	took, cpu time.Duration
}

func (t *target) registration(n int) []byte {
	return t.payload(grpcv2.InstanceType, `{`+service+`,"type":"registerInstance","instance":`+instanceJSON(n)+`}`, registered)
}

// register prepares registrations. Each client registers the same instance repeatedly.
func register(_ context.Context, l *callLoad) error {
	for n := range l.clients {
		l.messages = append(l.messages, l.target.registration(n))
	}
	return nil
}

// health prepares health checks. Rollcall has nearly nothing to do for them, so they show the
// least that any call costs.
func health(_ context.Context, l *callLoad) error {
	m := l.target.payload(grpcv2.HealthCheck, `{"headers":{},"module":"internal"}`, registered)
	l.messages = slices.Repeat([][]byte{m}, len(l.clients))
	return nil
}

// query prepares queries of a service with ten instances.
func query(ctx context.Context, l *callLoad) (err error) {
	if l.owners, err = dialAll(ctx, l.target, 10); err != nil {
		return err
	}
	for n, c := range l.owners {
		if err := c.do(ctx, l.target.registration(n)); err != nil {
			return err
		}
	}
	m := l.target.payload(grpcv2.ServiceQuery, `{`+service+`,"cluster":"","healthyOnly":false,"udpPort":0}`, ofTen)
	l.messages = slices.Repeat([][]byte{m}, len(l.clients))
	return nil
}

// inTurns returns a comparison that loads the servers alternately with the calls of prepare.
func inTurns(prepare func(context.Context, *callLoad) error) comparison {
	return func(ctx context.Context, o options, targets []*target) (results []result, err error) {
		var loads []*callLoad
		for _, t := range targets {
			l := &callLoad{target: t}
			defer l.close()
			if l.clients, err = dialAll(ctx, t, o.workers); err != nil {
				return nil, err
			}
			if err := prepare(ctx, l); err != nil {
				return nil, err
			}
			if _, _, err := hammer(ctx, l.clients, l.messages, time.Second); err != nil { // to warm up
				return nil, err
			}
			loads = append(loads, l)
		}
		for _, l := range slices.Repeat(loads, max(int(o.duration/turnTime), 1)) {
			if err := l.turn(ctx); err != nil {
				return nil, err
			}
		}
		for _, l := range loads {
			results = append(results, result{
				{"server CPU per call", micros(l.cpu) / float64(l.done), "µs"},
				{"calls per second", float64(l.done) / l.took.Seconds(), ""},
			})
		}
		return results, nil
	}
}

// turn makes calls for turnTime and adds them to the totals.
func (l *callLoad) turn(ctx context.Context) error {
	before, err := l.target.usage()
	if err != nil {
		return err
	}
	done, took, err := hammer(ctx, l.clients, l.messages, turnTime)
	if err != nil {
		return err
	}
	after, err := l.target.usage()
	l.done, l.took, l.cpu = l.done+done, l.took+took, l.cpu+after.CPU-before.CPU
	return err
}

func (l *callLoad) close() { closeAll(slices.Concat(l.clients, l.owners)) }

// hammer makes calls on all clients for d. It returns the number of calls and the time they took.
func hammer(ctx context.Context, clients []*client, messages [][]byte, d time.Duration) (done int64, took time.Duration, err error) {
	var count atomic.Int64
	var failed atomic.Pointer[error]
	begin := time.Now()
	var workers sync.WaitGroup
	for n, c := range clients {
		workers.Go(func() {
			for time.Since(begin) < d && failed.Load() == nil {
				if err := c.do(ctx, messages[n]); err != nil {
					failed.Store(&err)
					return
				}
				count.Add(1)
			}
		})
	}
	workers.Wait()
	if e := failed.Load(); e != nil {
		return 0, 0, *e
	}
	return count.Load(), time.Since(begin), nil
}
