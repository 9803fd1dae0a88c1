package serve

import (
	"context"
	"net"
	"sync"
	"time"
)

// startLimit is after how long systemd considers the server started, even if it does not answer
// yet. The members of a new cluster wait for each other, so `systemctl start` has to return on the
// first of them.
const startLimit = 10 * time.Second

// notifySystemd tells systemd when the server has started, so that `systemctl start` waits for it
// and fails if it cannot start. Without NOTIFY_SOCKET, which systemd sets for units of the type
// notify, it does nothing. The returned function ends it.
func (s *serve) notifySystemd(ctx context.Context, ready <-chan struct{}) (stop func()) {
	socket := s.process.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var waiting sync.WaitGroup
	waiting.Go(func() {
		if err := notifyStart(ctx, socket, ready, startLimit); err != nil {
			s.log.Warn("cannot tell systemd that the server has started", "err", err)
		}
	})
	return func() {
		cancel()
		waiting.Wait()
	}
}

// notifyStart sends the message of sd_notify(3) once ready is closed or limit has passed. It sends
// nothing if ctx ends first.
func notifyStart(ctx context.Context, socket string, ready <-chan struct{}, limit time.Duration) error {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-ready:
	case <-timer.C:
	case <-ctx.Done():
		return nil
	}
	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, "unixgram", socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Write([]byte("READY=1"))
	return err
}
