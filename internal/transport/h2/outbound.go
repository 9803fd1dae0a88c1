package h2

import "github.com/rollcall-registry/rollcall/internal/budget"

// This file counts the output of a connection in the budget. A large message always counts. A small one
// counts only if it has to wait for the client.

// Client implements [budget.Sender].
func (c *conn) Client() budget.Client {
	client := budget.Client{Address: c.peer.Addr(), Disconnect: c.disconnect}
	if c.session != nil {
		client.User, client.Stranger = c.session.User()
	}
	return client
}

func (c *conn) disconnect() {
	if c.stalled.Swap(true) {
		return
	}
	c.server.log.Info("connection closed", "reason", "the client has stalled, and the server needs to free its buffers", "client_id", c.peer)
	_ = c.nc.Close()
}

// fewStreams is the number of streams up to which a connection gets its small answers however short of
// memory the server is. A client that reads its answers rarely has more.
const fewStreams = 4

// countAnswer counts the answer to a call, or returns why it is refused. The caller holds c.mu.
func (c *conn) countAnswer(st *stream, m *message) error {
	few := len(c.streams) <= fewStreams
	if err := c.server.budget.CheckBuffers(); err != nil && !few {
		return err
	}
	if few && !m.isLarge() {
		c.countAnyway(st, m)
		return nil
	}
	if !m.isLarge() && !st.mustWait(m) {
		return nil
	}
	return c.beginTransfer(m).Count(m.Buf, m.Tail, m.CompressedTail)
}

// countAnyway counts a message that cannot be refused. The caller holds c.mu.
func (c *conn) countAnyway(st *stream, m *message) {
	if m.isLarge() || st.mustWait(m) {
		c.beginTransfer(m).CountAnyway(m.Buf, m.Tail, m.CompressedTail)
	}
}

func (m *message) isLarge() bool { return budget.IsLarge(m.Buf, m.Tail, m.CompressedTail) }

// mustWait reports whether flow control keeps a part of a message back. The caller holds conn.mu.
func (st *stream) mustWait(m *message) bool { return int64(m.left()) > min(st.window, st.conn.window) }

// beginTransfer sets and returns m.transfer.
func (c *conn) beginTransfer(m *message) *budget.Transfer {
	kind := budget.Buffers
	if m.isLarge() {
		kind = budget.Answers
	}
	m.transfer = c.server.budget.NewTransfer(kind, c.Client())
	m.transfer.Start()
	return m.transfer
}

// countUnread counts the small output that has been waiting since the last sweep, as it does behind a
// full socket. It also takes back the memory of pushes that cannot be sent now.
func (c *conn) countUnread() {
	now := c.server.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	full := c.since != 0 && c.since < now
	if full && c.unwritten == nil {
		c.unwritten = c.server.budget.NewTransfer(budget.Buffers, c.Client())
		c.unwritten.Start()
		_ = c.unwritten.Resize(memoryKept) // the chunk cannot be refused, and times.write limits its life
	}
	for _, st := range c.streams {
		m := st.msg
		if m != nil && m.transfer == nil && st.since < now {
			c.beginTransfer(m).CountAnyway(m.Buf, m.Tail, m.CompressedTail)
		}
		if st.push != nil && st.busy == 0 && (full || !st.takesMessage() || st.window <= 0 || c.window <= 0) {
			st.releasePush()
			st.hasBulk = true // the handler asks again when the client has read
		}
	}
}

// pushState says what [stream.Reserve] has last answered within one call of the handler.
type pushState uint8

const (
	notAsked pushState = iota
	waiting
	granted
)

// Reserve implements grpcconn.Reserver.
func (st *stream) Reserve(size int, reads bool) bool {
	if size <= budget.SmallBytes {
		return true
	}
	c := st.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if st.closed {
		return false
	}
	if st.push == nil {
		st.push = c.server.budget.NewPush(c.Client(), st.WakeBulk)
	}
	st.pushState = waiting
	if st.push.Reserve(int64(size), reads) {
		st.pushState = granted
	}
	return st.pushState == granted
}

// releasePush is called with conn.mu held.
func (st *stream) releasePush() {
	if st.push != nil {
		st.push.Release()
		st.push = nil
	}
}
