package server

import (
	"context"
	"errors"
	"fmt"
)

// task is a component that runs until its context ends.
type task struct {
	name string
	run  func(context.Context) error
}

// running is a started task.
type running struct {
	task
	cancel   context.CancelFunc
	ended    chan struct{}
	err      error // set before ended is closed
	reported bool  // fault has returned err
}

// fault returns an error if a task ended without being stopped.
func (r *running) fault() error {
	r.reported = true
	if r.err == nil {
		return fmt.Errorf("%s ended unexpectedly", r.name)
	}
	return fmt.Errorf("%s: %w", r.name, r.err)
}

// taskGroup holds the running tasks in the order of their start. It must be used by one
// goroutine only.
type taskGroup struct {
	tasks []*running
	// first receives the task that ended first. Later ones are dropped because its capacity
	// is 1; stop returns their errors.
	first chan *running
}

func newTaskGroup() *taskGroup { return &taskGroup{first: make(chan *running, 1)} }

// start runs each task in a new goroutine. Their contexts do not end with the server's, so that
// stop can end the tasks one after the other.
func (g *taskGroup) start(tasks ...task) {
	for _, t := range tasks {
		g.startOne(t)
	}
}

func (g *taskGroup) startOne(t task) {
	ctx, cancel := context.WithCancel(context.Background())
	r := &running{task: t, cancel: cancel, ended: make(chan struct{})}
	g.tasks = append(g.tasks, r)
	go func() {
		r.err = t.run(ctx)
		close(r.ended)
		select {
		case g.first <- r:
		default:
		}
	}()
}

// wait returns nil when ctx ends, or an error if a task ends earlier.
func (g *taskGroup) wait(ctx context.Context) error {
	_, err := g.await(ctx, nil)
	return err
}

// await is like wait, but also returns when event is closed, and reports whether that has happened.
func (g *taskGroup) await(ctx context.Context, event <-chan struct{}) (happened bool, err error) {
	select {
	case <-event:
		return true, nil
	case <-ctx.Done():
		return false, nil
	case r := <-g.first:
		return false, r.fault()
	}
}

// stop ends the tasks in reverse order of their start, waiting for each, and returns
// their errors except one that fault has returned.
func (g *taskGroup) stop() error {
	var errs []error
	for i := len(g.tasks) - 1; i >= 0; i-- {
		r := g.tasks[i]
		r.cancel()
		<-r.ended
		if r.err != nil && !r.reported {
			errs = append(errs, fmt.Errorf("stop %s: %w", r.name, r.err))
		}
	}
	return errors.Join(errs...)
}
