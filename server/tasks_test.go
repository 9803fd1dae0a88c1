package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// watchedTask is a task that takes some time to end and then records its name.
func watchedTask(name string, ended *[]string) task {
	return task{name, func(ctx context.Context) error {
		<-ctx.Done()
		time.Sleep(time.Second)
		*ended = append(*ended, name) // each task ends before the next one is stopped
		return nil
	}}
}

func TestTaskGroupStopsInReverseOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ended []string
		c := newTaskGroup()
		for _, name := range []string{"log", "history", "push", "HTTP"} {
			c.start(watchedTask(name, &ended))
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := c.wait(ctx); err != nil {
			t.Errorf("wait: %v", err)
		}
		if err := c.stop(); err != nil {
			t.Errorf("stop: %v", err)
		}
		if want := []string{"HTTP", "push", "history", "log"}; !slices.Equal(ended, want) {
			t.Errorf("stopped in the order %v, want %v", ended, want)
		}
	})
}

// TestTaskGroupReportsFaultOnce checks that wait and stop do not both return the same error.
func TestTaskGroupReportsFaultOnce(t *testing.T) {
	full := errors.New("disk full")
	lasts := func(ctx context.Context) error { <-ctx.Done(); return nil }
	for _, tt := range []struct {
		name string
		run  func(context.Context) error
		want string
	}{
		{"a task fails", func(context.Context) error { return full }, "history: disk full"},
		{"a task ends", func(context.Context) error { return nil }, "history ended unexpectedly"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTaskGroup()
				c.start(task{"log", lasts})
				c.start(task{"history", tt.run})
				c.start(task{"push", lasts})
				err := errors.Join(c.wait(t.Context()), c.stop())
				if err == nil || err.Error() != tt.want {
					t.Errorf("got %v, want %s", err, tt.want)
				}
			})
		})
	}
}

// TestTaskGroupReportsAllFaults checks that the errors of several tasks are all reported, also if a
// task fails while it stops.
func TestTaskGroupReportsAllFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := errors.New("disk full")
		gone := errors.New("socket gone")
		c := newTaskGroup()
		c.start(task{"log", func(ctx context.Context) error { <-ctx.Done(); return full }})
		for i := range 100 { // more than any buffer holds
			c.start(task{fmt.Sprint("task ", i), func(context.Context) error { return gone }})
		}
		synctest.Wait()
		err := errors.Join(c.wait(t.Context()), c.stop())
		if !errors.Is(err, full) || !errors.Is(err, gone) {
			t.Errorf("got %v, want both faults", err)
		}
		synctest.Wait()
	})
}
