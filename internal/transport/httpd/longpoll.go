package httpd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/socket"
)

// pollersFactor multiplies the connection limits for connections with long polls. These are counted
// separately, so that they cannot use up the connections for other requests.
const pollersFactor = 3

// LongPoll runs wait, the waiting part of a long poll. The context of wait ends when the client
// disconnects or the server begins to stop.
//
// LongPoll first drops the buffers of the request, so the handler must have read what it needs of
// the body and the parameters, and wait must not use x. If too many connections have long polls,
// LongPoll returns an error for the client instead of running wait. A handler may also hold between the
// parts of an answer that it streams.
func (x *Exchange) LongPoll(wait func(ctx context.Context)) error {
	c := x.conn
	if !c.polls {
		if err := c.admitPolls(); err != nil {
			x.CloseAfter() // a client that tries again and again must not keep a place of other requests
			return err
		}
	}
	ctx, cancel := context.WithCancel(c.serving)
	defer cancel()
	if c.flush() != nil { // answers to earlier pipelined requests must not wait
		cancel()
	}
	x.body = nil
	x.Scratch = nil
	x.out = nil
	x.params = Params{}
	c.releaseRequest()
	if x.stream != nil && !x.stream.unread() && c.reader != nil && c.reader.Buffered() == 0 {
		c.ReleaseBuffer() // it was kept for the body
	}
	if c.reader == nil { // otherwise the next request has arrived, and reading would not find the end
		defer c.watch(cancel)()
	}
	wait(ctx)
	return nil
}

// admitPolls moves the connection to the count of those with long polls, or returns why it may
// not have any. Polls leave a tenth of the file descriptors to other requests and the disk.
func (c *conn) admitPolls() error {
	s := c.server
	if socket.Descriptor(c.nc) >= s.maxFiles-s.maxFiles/10 {
		s.noFiles.Add(1)
		return fmt.Errorf("too many connections: the server is close to its limit of %d open files (ulimit -n)", s.maxFiles)
	}
	if refusal := s.pollers.Admit(c.peer.Addr()); refusal != nil {
		return refusal
	}
	s.admission.Release(c.peer.Addr())
	c.polls = true
	return nil
}

// watch calls gone if the connection ends before stop is called. It takes a buffer only if data
// arrives, and leaves the data for the next request.
func (c *conn) watch(gone func()) (stop func()) {
	c.armed = time.Time{}
	_ = c.nc.SetReadDeadline(c.armed) // if the connection has failed, so does Await
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := c.source.Await(); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) { // stop sets the deadline
			gone()
		}
	}()
	return func() {
		c.armed = time.Unix(1, 0)
		_ = c.nc.SetReadDeadline(c.armed)
		<-done
	}
}

// leave removes the connection from the count of its limit.
func (c *conn) leave() {
	if c.polls {
		c.server.pollers.Release(c.peer.Addr())
	} else {
		c.server.admission.Release(c.peer.Addr())
	}
}
