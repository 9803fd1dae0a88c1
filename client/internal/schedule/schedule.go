// Package schedule runs many small jobs on few goroutines: one timer for all waiting jobs, and
// workers that exist only while there is work.
//
// A [Job] never runs concurrently with itself. Each run returns when to run again. A job can be
// woken at any time: while it waits, it then runs earlier; while it runs, it then runs once more.
//
// All types are safe for concurrent use.
package schedule

import (
	"container/heap"
	"context"
	"sync"
	"time"
)

// Idle is what a job returns to sleep until it is woken.
const Idle time.Duration = -1

// Priority orders jobs that are due at the same time.
type Priority uint8

// The priorities.
const (
	High Priority = iota
	Normal
	priorities
)

// Queue is a set of jobs. Create it with [New].
type Queue struct {
	limit int

	mu      sync.Mutex
	waiting waiting
	ready   [priorities][]*Job // in order; each job at most once
	running int
	ctx     context.Context // of Run; nil before and after it
	wake    chan struct{}   // capacity 1: the earliest due time has changed
	workers sync.WaitGroup
}

// New returns a queue that runs up to limit jobs at once, while [Queue.Run] runs.
func New(limit int) *Queue { return &Queue{limit: limit, wake: make(chan struct{}, 1)} }

// state is the state of a job.
type state uint8

const (
	idle state = iota
	waits
	isReady
	runs
	stopped
)

// Job is a task that runs repeatedly.
type Job struct {
	queue    *Queue
	priority Priority
	run      func(ctx context.Context) time.Duration

	// guarded by queue.mu
	state state
	again bool      // it was woken while running; due is when to run again
	due   time.Time // when to run next
	index int       // in queue.waiting
}

// Job creates a job, which runs when it is woken. The context of run ends with [Queue.Run]. run
// returns the time until the next run, or [Idle].
func (q *Queue) Job(priority Priority, run func(ctx context.Context) time.Duration) *Job {
	return &Job{queue: q, priority: priority, run: run}
}

// Run runs the jobs until ctx ends, and waits for those that are running. It can be called
// once.
func (q *Queue) Run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	q.mu.Lock()
	q.ctx = ctx
	q.mu.Unlock()
	for {
		if d := q.tick(time.Now()); d >= 0 {
			timer.Reset(d)
		} else {
			timer.Stop()
		}
		select {
		case <-timer.C:
		case <-q.wake:
		case <-ctx.Done():
			q.end()
			return
		}
	}
}

// end waits for the running jobs and starts no more.
func (q *Queue) end() {
	q.mu.Lock()
	q.ctx = nil
	q.mu.Unlock()
	q.workers.Wait()
}

// tick queues the jobs that are due and returns the time until the next one, or Idle.
func (q *Queue) tick(now time.Time) time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) > 0 {
		next := q.waiting[0]
		if d := next.due.Sub(now); d > 0 {
			q.start()
			return d
		}
		heap.Pop(&q.waiting)
		q.enqueue(next)
	}
	q.start()
	return Idle
}

// enqueue makes a job ready. The caller holds mu.
func (q *Queue) enqueue(j *Job) {
	j.state = isReady
	q.ready[j.priority] = append(q.ready[j.priority], j)
}

// start starts workers for the queued jobs. The caller holds mu.
func (q *Queue) start() {
	if q.ctx == nil {
		return
	}
	jobs := 0
	for _, ready := range q.ready {
		jobs += len(ready)
	}
	for ; jobs > 0 && q.running < q.limit; jobs-- {
		q.running++
		q.workers.Add(1)
		go q.work(q.ctx)
	}
}

// work runs ready jobs until there is none.
func (q *Queue) work(ctx context.Context) {
	defer q.workers.Done()
	for {
		j := q.next(ctx)
		if j == nil {
			return
		}
		next := j.run(ctx)
		q.mu.Lock()
		j.ran(next)
		q.mu.Unlock()
	}
}

// next returns the next job; nil if there is none, which ends the worker.
func (q *Queue) next(ctx context.Context) *Job {
	q.mu.Lock()
	defer q.mu.Unlock()
	for p := range q.ready {
		for len(q.ready[p]) > 0 && ctx.Err() == nil {
			j := q.ready[p][0]
			q.ready[p][0] = nil
			q.ready[p] = q.ready[p][1:]
			if j.state == isReady {
				j.state = runs
				return j
			}
		}
	}
	q.running--
	return nil
}

// ran schedules a job after a run. The caller holds mu.
func (j *Job) ran(next time.Duration) {
	switch {
	case j.state == stopped:
	case j.again:
		j.again = false
		if wanted := max(time.Until(j.due), 0); next < 0 || wanted < next {
			next = wanted
		}
		fallthrough
	case next >= 0:
		j.plan(next)
	default:
		j.state = idle
	}
}

// plan schedules the job to run after d. The caller holds mu.
func (j *Job) plan(d time.Duration) {
	if d > 0 {
		j.wait(d)
		return
	}
	j.queue.enqueue(j)
	j.queue.start()
}

// wait makes the job wait. The caller holds mu.
func (j *Job) wait(d time.Duration) {
	j.state = waits
	j.due = time.Now().Add(d)
	heap.Push(&j.queue.waiting, j)
	j.queue.signal()
}

// signal wakes Run because the earliest time has changed.
func (q *Queue) signal() {
	select {
	case q.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// Wake runs the job as soon as a worker is free. If it is running, it runs once more.
func (j *Job) Wake() { j.Within(0) }

// Within runs the job after d at the latest. An earlier time that is already planned stays.
func (j *Job) Within(d time.Duration) {
	q := j.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	due := time.Now().Add(d)
	switch j.state {
	case idle:
		j.plan(d)
	case waits:
		if due.Before(j.due) {
			heap.Remove(&q.waiting, j.index)
			j.plan(d)
		}
	case runs:
		if !j.again || due.Before(j.due) {
			j.again = true
			j.due = due
		}
	case isReady, stopped:
	}
}

// Stop prevents further runs. It does not wait for a running one.
func (j *Job) Stop() {
	q := j.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if j.state == waits {
		heap.Remove(&q.waiting, j.index)
	}
	j.state = stopped
}

// waiting is a heap by time.
type waiting []*Job

func (w waiting) Len() int           { return len(w) }
func (w waiting) Less(i, j int) bool { return w[i].due.Before(w[j].due) }

func (w waiting) Swap(i, j int) {
	w[i], w[j] = w[j], w[i]
	w[i].index, w[j].index = i, j
}

func (w *waiting) Push(x any) {
	j := x.(*Job)
	j.index = len(*w)
	*w = append(*w, j)
}

func (w *waiting) Pop() any {
	last := len(*w) - 1
	j := (*w)[last]
	(*w)[last] = nil
	*w = (*w)[:last]
	return j
}
