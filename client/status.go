package rollcall

import (
	"context"
	"errors"
	"iter"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// State is the state of the connection of a client.
type State uint8

// The states.
const (
	// Connecting: the client has no connection and tries to get one.
	Connecting State = iota
	// Connected: a server answers.
	Connected
	// Closed: [Client.Close] or [Client.Shutdown] was called.
	Closed
)

// String returns the name of the state, such as connected.
func (s State) String() string {
	return [...]string{"connecting", "connected", "closed"}[min(s, Closed)]
}

// Status describes a client at one moment; see [Client.Status].
type Status struct {
	State State
	// Server is the host:port of the server and Protocol the protocol in use, both only while
	// Connected.
	Server   string
	Protocol Protocol
	// Since is when the client connected; zero unless Connected. A later time means that the
	// connection was lost meanwhile, and with it the ephemeral instances of the client.
	Since time.Time
	// LastError is the last reason why the client was not connected, or why a server
	// refused its credentials, whichever came later. It is nil if there was none. Over HTTP
	// it is the reason why gRPC is not used.
	LastError error
	// Registrations is how many instances the client keeps registered, Registered how many of
	// them a server has accepted.
	Registrations, Registered int
	// Watches is the number of open watches, Services the number of services that they watch,
	// and Subscribed how many of these a server sends pushes for.
	Watches, Services, Subscribed int
}

// counts are the counters of Status.
type counts struct{ registrations, registered, watches, services, subscribed atomic.Int64 }

// done reports an operation to the metrics, and refused credentials to Status.
func (c *Client) done(op string, s wire.Service, started time.Time, err error) {
	c.cfg.metrics.CallDone(op, time.Since(started), err)
	c.noteRefusal(op, s, err)
}

// noteRefusal records in Status that a server refused the credentials, since that affects all
// operations.
func (c *Client) noteRefusal(op string, s wire.Service, err error) {
	cause := err
	if part, ok := errors.AsType[*wire.PartError](err); ok {
		for _, cause = range part.Failed {
			break
		}
	}
	if cause == nil || wire.KindOf(cause) != wire.Unauthorized {
		return
	}
	if before := *c.lastError.Load(); !errors.Is(before, ErrUnauthorized) {
		failure := opError(op, Service(s), cause)
		c.lastError.Store(&failure)
		c.changes.send()
	}
}

// Status returns the status of the client. It takes no lock.
func (c *Client) Status() Status {
	s := Status{
		Registrations: int(c.counts.registrations.Load()), Registered: int(c.counts.registered.Load()),
		Watches: int(c.counts.watches.Load()), Services: int(c.counts.services.Load()), Subscribed: int(c.counts.subscribed.Load()),
	}
	if err := *c.lastError.Load(); !errors.Is(err, errNotTried) {
		s.LastError = err
	}
	if c.isClosed() {
		s.State = Closed
		return s
	}
	if l := c.link.Load(); l != nil {
		s.State = Connected
		s.Server = l.session.Server
		s.Protocol = publicProtocol(l.session.Protocol)
		s.Since = l.since
	}
	return s
}

// StatusChanges yields the current status and then each change, until ctx ends or the client is
// closed. A slow loop skips to the latest status. The last status of a closed client is Closed.
func (c *Client) StatusChanges(ctx context.Context) iter.Seq[Status] {
	return func(yield func(Status) bool) {
		var last Status
		for first := true; ; first = false {
			changed := c.changes.next()
			s := c.Status()
			if (first || s != last) && !yield(s) || s.State == Closed {
				return
			}
			last = s
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	}
}
