package grpcapi

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
)

// clientStream is the server's end of one stream. Its client's mutex guards all but
// stream and unanswered.
//
// A client usually has one stream. The oldest one with a setup is its main stream: it
// gets requests and pushes. The others get a copy of each push, because behind a proxy
// they may belong to another client that looks the same.
type clientStream struct {
	stream grpcconn.Stream
	client *client // changed by [clientStream.setUp] alone, before the stream has a setup
	setups int     // setups that have not been acknowledged yet
	ready  bool    // a setup has come, and the stream is in client.streams
	// copies and notices wait to be sent on a stream other than the main one.
	copies  []*watch
	notices keySet

	unanswered unanswered
}

// Open implements grpcconn.Session.
func (c *client) Open(s grpcconn.Stream) grpcconn.Frames {
	if c.identity.Load() == nil {
		c.setup.begin()
	}
	return &clientStream{client: c, stream: s}
}

// Ended implements grpcconn.Frames. The client stays registered: its calls are still
// answered, and it may open another stream.
func (s *clientStream) Ended() {
	c := s.client
	c.setup.end()
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.Index(c.streams, s); i >= 0 {
		c.streams = slices.Delete(c.streams, i, i+1)
		c.wake()
	}
}

// Received implements grpcconn.Frames. A client sends its setup, and answers to
// requests of the server. Other messages are ignored, as Nacos does.
func (s *clientStream) Received(p *grpcv2.Payload) {
	defer s.client.recovered("a frame", p)
	switch {
	case p.Type == grpcv2.ConnectionSetup:
		s.setUp(p)
	case strings.HasSuffix(p.Type, "Response"):
		s.response(p)
	default:
		s.client.api.log.Debug("frame ignored", "client_id", s.client.id, "type", shorten(p.Type))
	}
}

// response handles a client's answer to a request of the server.
func (s *clientStream) response(p *grpcv2.Payload) {
	c := s.client
	if c.identity.Load() == nil {
		return
	}
	c.touch(c.api.core.Now())
	answer, err := grpcv2.DecodeResponse(p.Body)
	if err != nil {
		c.api.log.Debug("frame ignored", "client_id", c.id, "type", shorten(p.Type), "err", err)
		return
	}
	if answer.RequestID == "" {
		c.answered(s.unanswered.takeOldest(p.Type), answer.OK(), p.Body)
	} else if id, err := strconv.ParseUint(answer.RequestID, 10, 64); err == nil {
		s.unanswered.remove(id)
		c.answered(id, answer.OK(), p.Body)
	}
}

// isMain reports whether s is the client's main stream. The caller holds the client's
// mutex.
func (s *clientStream) isMain() bool {
	return len(s.client.streams) > 0 && s.client.streams[0] == s
}

// Next implements grpcconn.Frames: first the acknowledgement of a setup, then
// requests, notices and pushes. Only pushes are bulk messages.
func (s *clientStream) Next(m *grpcconn.Message) bool {
	c := s.client
	c.mu.Lock()
	if s.setups > 0 {
		s.setups--
		c.mu.Unlock()
		c.ackSetup(m)
		return true
	}
	if key, found := s.notices.take(); found {
		c.mu.Unlock()
		s.writeNotice(m, key)
		return true
	}
	if !s.isMain() {
		return s.nextCopy(m)
	}
	now := c.api.core.Now()
	c.taken = now.Lease
	if len(c.requests) > 0 {
		r := c.requests[0]
		c.requests = c.requests[1:]
		id := c.expectAnswer(r, r.timeout, now)
		c.mu.Unlock()
		m.Type = r.kind
		m.ClientIP = c.local
		m.Buf = r.write(m.Buf, id)
		s.unanswered.add(m.Type, id)
		return true
	}
	if key, found := c.nextNotice(); found {
		c.mu.Unlock()
		s.writeNotice(m, key)
		return true
	}
	if m.NoBulk {
		c.wakeForPushes() // the main stream may be another than when the batch began
		c.mu.Unlock()
		return false
	}
	d, found := c.nextPush(m, now)
	c.mu.Unlock()
	// A push that is too large for the client is dropped, and the next one follows.
	for found && !d.write(m) {
		c.mu.Lock()
		d, found = c.nextPush(m, now)
		c.mu.Unlock()
	}
	if found {
		s.unanswered.add(m.Type, d.id)
	}
	return found
}

// nextCopy writes the next copy of a push. The client's mutex is held on entry, and not
// on return.
func (s *clientStream) nextCopy(m *grpcconn.Message) bool {
	c := s.client
	defer c.mu.Unlock()
	for len(s.copies) > 0 {
		w := s.copies[0]
		if w.sub != nil && !m.Reserve(int(w.size), false) {
			return false
		}
		s.copies = s.copies[1:]
		if w.sub == nil {
			continue
		}
		d := &delivery{client: c, watch: w, sub: w.sub, copied: true}
		d.readList()
		// An answer to the copy counts as one to the push, if that still waits for one.
		d.id = w.sent
		if d.id == 0 {
			d.id = c.api.requests.Add(1)
		}
		c.mu.Unlock()
		written := d.write(m)
		c.mu.Lock()
		if written {
			s.unanswered.add(m.Type, d.id)
			return true
		}
	}
	s.copies = nil
	return false
}

// copyPush has the client's further streams send the push of a watch as well. The
// caller holds c.mu.
func (c *client) copyPush(w *watch) {
	for _, s := range c.streams[1:] {
		if !slices.Contains(s.copies, w) {
			s.copies = append(s.copies, w)
		}
		s.stream.Wake()
	}
}
