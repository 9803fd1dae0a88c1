package h2

import (
	"fmt"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
)

// maxWindow is the largest window of flow control (RFC 9113, 6.9.1).
const maxWindow = 1<<31 - 1

// drainPing is the ping that follows a GOAWAY. Its answer shows that the client has
// received both.
var drainPing = [8]byte{'r', 'o', 'l', 'l', 'c', 'a', 'l', 'l'}

// handle handles a frame. An error ends the connection.
func (c *conn) handle(f http2.Frame) error {
	switch f := f.(type) {
	case *http2.DataFrame:
		return c.onData(f)
	case *http2.HeadersFrame:
		return c.onHeaders(f)
	case *http2.ContinuationFrame:
		return c.fragment(f.HeaderBlockFragment(), f.HeadersEnded())
	case *http2.WindowUpdateFrame:
		return c.onWindowUpdate(f)
	case *http2.PingFrame:
		return c.onPing(f)
	case *http2.SettingsFrame:
		return c.onSettings(f)
	case *http2.RSTStreamFrame:
		return c.onReset(f)
	case *http2.PriorityFrame:
		if f.StreamDep == f.StreamID {
			return violation("a stream depends on itself")
		}
		return c.charge(costOfFrame)
	case *http2.PushPromiseFrame:
		return violation("a client cannot push")
	default: // unknown frames, and GOAWAY, which does not affect open streams
		return c.charge(costOfFrame)
	}
}

func (c *conn) onPing(f *http2.PingFrame) error {
	if err := c.charge(costOfFrame); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !f.IsAck():
		out := c.buffer()
		out.b = appendPing(out.b, true, f.Data)
	case f.Data == drainPing && c.ending != nil && !c.sentGoAway:
		c.sentGoAway = true
		out := c.buffer()
		out.b = appendGoAway(out.b, c.lastID, http2.ErrCodeNo, c.ending.Message)
	}
	return nil
}

func (c *conn) onSettings(f *http2.SettingsFrame) error {
	if err := c.charge(costOfFrame + f.NumSettings()); err != nil {
		return err
	}
	if f.IsAck() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	// Frames are never larger than the smallest maximum, and headers use no table.
	for n := range f.NumSettings() {
		s := f.Setting(n)
		if err := s.Valid(); err != nil {
			return violation(fmt.Sprintf("a setting is not valid: %v", s))
		}
		if s.ID == http2.SettingInitialWindowSize {
			if err := c.resize(int64(s.Val)); err != nil {
				return err
			}
		}
	}
	out := c.buffer()
	out.b = appendSettingsAck(out.b)
	return nil
}

// resize changes the window of all streams, open ones included. The caller holds
// c.mu.
func (c *conn) resize(window int64) error {
	change := window - c.streamWindow
	c.streamWindow = window
	for _, st := range c.streams {
		st.window += change
		if st.window > maxWindow {
			return &connError{http2.ErrCodeFlowControl, "a flow-control window is too large"}
		}
		c.unblock(st)
	}
	return nil
}

// unblock queues a stream that may have waited for flow control. The caller holds c.mu.
func (c *conn) unblock(st *stream) {
	if st.msg != nil || st.woken {
		c.enqueue(st)
	}
}

func (c *conn) onWindowUpdate(f *http2.WindowUpdateFrame) error {
	if err := c.charge(costOfFrame); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	n := int64(f.Increment)
	if f.StreamID == 0 {
		blocked := c.window <= 0
		c.window += n
		if c.window > maxWindow {
			return &connError{http2.ErrCodeFlowControl, "the flow-control window is too large"}
		}
		for i := 0; blocked && i < len(c.streams); i++ {
			c.unblock(c.streams[i])
		}
		return nil
	}
	if f.StreamID > c.lastID {
		return violation("WINDOW_UPDATE of a stream that is not open")
	}
	i, found := c.find(f.StreamID)
	if !found {
		return nil // it has ended meanwhile
	}
	st := c.streams[i]
	st.window += n
	if st.window > maxWindow {
		c.resetLocked(st.id, http2.ErrCodeFlowControl)
		return nil
	}
	c.unblock(st)
	return nil
}

func (c *conn) onReset(f *http2.RSTStreamFrame) error {
	if f.StreamID > c.lastID {
		return violation("RST_STREAM of a stream that is not open")
	}
	if err := c.charge(costOfReset); err != nil {
		return err
	}
	st := c.stream(f.StreamID)
	// A stream that is gone was most likely a call whose answer came too late for the client.
	if f.ErrCode == http2.ErrCodeCancel && c.session != nil && (st == nil || st.method == unaryCall) {
		c.session.Canceled()
	}
	if st != nil {
		c.mu.Lock()
		c.close(st)
		c.mu.Unlock()
		st.drop()
	}
	return nil
}

// stream returns an open stream; nil if there is none with that ID.
func (c *conn) stream(id uint32) *stream {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n, found := c.find(id); found {
		return c.streams[n]
	}
	return nil
}

// reset ends a stream with RST_STREAM.
func (c *conn) reset(id uint32, code http2.ErrCode) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.resetLocked(id, code)
}

// resetLocked works like reset. The caller holds c.mu.
func (c *conn) resetLocked(id uint32, code http2.ErrCode) {
	out := c.buffer()
	out.b = appendReset(out.b, id, code)
	if n, found := c.find(id); found {
		st := c.streams[n]
		c.close(st)
		st.drop()
	}
}

func (c *conn) onHeaders(f *http2.HeadersFrame) error {
	if err := c.charge(costOfFrame); err != nil {
		return err
	}
	h := &c.reader.head
	h.begin(f.StreamID, f.StreamEnded())
	h.malformed = f.HasPriority() && f.Priority.StreamDep == f.StreamID
	c.decoder.SetEmitEnabled(true)
	return c.decode(f.HeaderBlockFragment(), f.HeadersEnded())
}

// fragment handles a further part of a header block.
func (c *conn) fragment(b []byte, last bool) error {
	if err := c.charge(costOfFrame); err != nil {
		return err
	}
	return c.decode(b, last)
}

// decode decodes a part of a header block. After the last part it handles the headers.
func (c *conn) decode(b []byte, last bool) error {
	h := &c.reader.head
	h.encoded += len(b)
	if h.encoded > maxHeaders {
		return &connError{http2.ErrCodeEnhanceYourCalm, "a header block is too large"}
	}
	if _, err := c.decoder.Write(b); err != nil {
		return &connError{http2.ErrCodeCompression, err.Error()}
	}
	if !last {
		return nil
	}
	h.open = false
	if err := c.decoder.Close(); err != nil {
		return &connError{http2.ErrCodeCompression, err.Error()}
	}
	return c.headers(h)
}

// field receives a field from the decoder.
func (c *conn) field(f hpack.HeaderField) {
	if !c.reader.head.add(&f) {
		c.decoder.SetEmitEnabled(false)
	}
}

// headers handles a complete header list: it opens a stream, or ends the client's half
// of one.
func (c *conn) headers(h *head) error {
	if h.id%2 == 0 {
		return violation("client stream IDs must be odd")
	}
	if h.id > c.lastID {
		c.lastID = h.id
		c.open(h)
		return nil
	}
	st := c.stream(h.id)
	hasRequest := h.method+h.path+h.scheme+h.authority != ""
	switch {
	case st == nil && !hasRequest:
		// Trailers that were sent before the client had read the answer. They are
		// ignored (RFC 9113, 5.1).
	case st == nil:
		return &connError{http2.ErrCodeStreamClosed, "HEADERS of a stream that is closed"}
	case st.halfway:
		c.reset(h.id, http2.ErrCodeStreamClosed)
	case !h.endStream || h.malformed || hasRequest:
		c.reset(h.id, http2.ErrCodeProtocol)
	case st.content > 0:
		c.reset(h.id, http2.ErrCodeProtocol)
	default:
		c.receive(st, nil, true)
	}
	return nil
}

func (c *conn) onData(f *http2.DataFrame) error {
	data := f.Data()
	n := int(f.Length)
	c.unacked += n
	if c.unacked > recvWindow {
		return &connError{http2.ErrCodeFlowControl, "DATA exceeds the flow-control window"}
	}
	st := c.stream(f.StreamID)
	if st == nil && f.StreamID > c.lastID {
		return violation("DATA of a stream that is not open")
	}
	if n < fullFrame && !f.StreamEnded() {
		if err := c.charge(costOfFrame); err != nil {
			return err
		}
	}
	if c.unacked > recvWindow/2 {
		c.enlarge(0, &c.unacked)
	}
	switch {
	case st == nil:
		if err := c.charge(costOfFrame); err != nil {
			return err
		}
		c.reset(f.StreamID, http2.ErrCodeStreamClosed)
		return nil
	case st.halfway:
		c.reset(f.StreamID, http2.ErrCodeStreamClosed)
		return nil
	}
	st.unacked += n
	if st.unacked > recvWindow {
		c.reset(f.StreamID, http2.ErrCodeFlowControl)
		return nil
	}
	if st.unacked > recvWindow/2 && !f.StreamEnded() {
		c.enlarge(st.id, &st.unacked)
	}
	if st.content >= 0 {
		st.content -= int64(len(data))
		if st.content < 0 || f.StreamEnded() && st.content > 0 {
			c.reset(f.StreamID, http2.ErrCodeProtocol)
			return nil
		}
	}
	c.receive(st, data, f.StreamEnded())
	return nil
}

// enlarge sends a WINDOW_UPDATE for the DATA that was received.
func (c *conn) enlarge(id uint32, unacked *int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := c.buffer()
	out.b = appendWindowUpdate(out.b, id, *unacked)
	*unacked = 0
}

// receive handles data of a stream. end is set if the client sends nothing after it.
func (c *conn) receive(st *stream, p []byte, end bool) {
	if end {
		c.mu.Lock()
		st.halfway = true
		c.mu.Unlock()
	}
	c.messages(st, p)
	switch {
	case st.ignoresData:
	case end:
		c.halfClose(st)
	case st.asked:
		c.keptParts = true
	}
}

// messages handles the messages that are complete with p.
func (c *conn) messages(st *stream, p []byte) {
	for len(p) > 0 && !st.ignoresData {
		m, rest, fault := st.next(p)
		p = rest
		switch {
		case fault != nil:
			c.fail(st, *fault)
		case m == nil:
		case st.method == bidirectional:
			c.deliver(st, m)
			st.release()
		case st.asked:
			c.fail(st, grpcconn.Status{Code: internal, Message: "the unary call has more than one request message"})
		default:
			st.request = m
			st.asked = true
		}
	}
}
