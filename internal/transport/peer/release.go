package peer

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"
)

// A release speaks its own version of the protocol and that of the release before it, so only consecutive
// releases connect. Each minor version raises all three constants, even if no message changes, because the
// version is how a later release recognizes it.
const (
	oldestVersion = 9
	newestVersion = 10
	// PreviousRelease is the oldest release whose members may share a cluster with this one.
	PreviousRelease = "v1.2.0"
)

// ErrTooOld is wrapped by the error for a connection to a member of a release before [PreviousRelease].
var ErrTooOld = errors.New("it runs a release before " + PreviousRelease + ", which cannot share a cluster with this release. Upgrade all members to " + PreviousRelease + " first, or stop all members before you start this version")

const (
	// searchTime is how long [FindTooOld] looks. Members connect to a missing one at least every 2 s.
	searchTime = 3 * time.Second
	// maxSearched limits the addresses that it tries.
	maxSearched = 64
)

var errSearching = errors.New("the server has not started yet")

// FindTooOld returns an error that wraps [ErrTooOld] if it finds a running member that is too old. It tries
// the servers at addresses, and those that connect to listen within a few seconds. It closes their
// connections, and needs no Admit in cfg. Other errors mean that it cannot listen.
func FindTooOld(ctx context.Context, listen string, addresses []string, cfg Config) error {
	found := make(chan string, maxSearched)
	add := func(address string) {
		select {
		case found <- address:
		default:
		}
	}
	cfg.Admit = func(Identity) error { return nil }
	n, err := Open(ctx, listen, cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	defer n.Close()
	n.onVisit = add
	n.Start()

	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	tooOld := make(chan error, maxSearched)
	for _, entry := range addresses {
		running.Go(func() { // a look-up may hang until the search ends
			for _, address := range n.Resolve(ctx, []string{entry}) {
				add(address)
			}
		})
	}
	try := func(address string) {
		conn, err := n.Dial(ctx, address, callStream)
		if err == nil {
			_ = conn.Close()
		} else if errors.Is(err, ErrTooOld) {
			tooOld <- err
		}
	}
	tried := map[string]bool{}
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-tooOld:
			return err
		case address := <-found:
			if !tried[address] && len(tried) < maxSearched {
				tried[address] = true
				running.Go(func() { try(address) })
			}
		}
	}
}
