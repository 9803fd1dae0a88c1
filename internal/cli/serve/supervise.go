package serve

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
)

// stopGrace is the time that the server has to stop after SIGTERM. The documented limit of
// 20 s includes the exit of the process.
const stopGrace = 19 * time.Second

// sameSignal is the time within which a repeated signal is ignored. Some supervisors signal
// the process and its process group, so that the process receives the signal twice.
const sameSignal = 250 * time.Millisecond

// supervision runs one server and passes the signals of the process on to it.
type supervision struct {
	// run is the server. It returns when ctx has ended and everything is flushed,
	// or with an error when it cannot start or go on.
	run func(ctx context.Context) error
	// ready is closed once the server answers; onReady is called then.
	ready   <-chan struct{}
	onReady func()
	// onStop is called once, with the signal that stops the server.
	onStop func(os.Signal)
	// reload is called for each SIGHUP while the server runs.
	reload  func()
	signals <-chan os.Signal
}

// wait runs the server until it ends and returns its error. SIGTERM and SIGINT stop it. If
// a second signal arrives, or the server takes longer than stopGrace, wait returns an error
// while the server is still running.
func (s *supervision) wait(parent context.Context) error {
	ctx, stop := context.WithCancelCause(parent)
	defer stop(nil)
	ended := make(chan error, 1) // buffered, so that the goroutine can end after wait has returned
	go func() { ended <- s.run(ctx) }()

	ready := s.ready
	var overdue <-chan time.Time
	var asked time.Time // when the server was told to stop
	for {
		select {
		case err := <-ended:
			return err
		case <-ready:
			ready = nil
			s.onReady()
		case <-overdue:
			return fmt.Errorf("the server did not stop within %v; some data may not have been flushed to disk", stopGrace)
		case sig := <-s.signals:
			switch {
			case sig == syscall.SIGHUP && overdue == nil:
				s.reload()
			case sig == syscall.SIGHUP: // the server is stopping
			case overdue != nil && time.Since(asked) < sameSignal:
			case overdue != nil:
				return errors.New("a second signal stopped the server before all data was flushed to disk")
			default:
				s.onStop(sig)
				stop(fmt.Errorf("signal %v", sig))
				overdue = time.After(stopGrace)
				asked = time.Now()
			}
		}
	}
}
