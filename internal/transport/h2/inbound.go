package h2

import (
	"bytes"
	"encoding/binary"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
)

// uncountedBytes is the size up to which a message counts in the budget only if its client pauses
// within it. A message of this size fits into one frame.
const uncountedBytes = maxFrame

var errNoMemory = grpcconn.Status{Code: resourceExhausted, Message: "too many large messages at once"}

// next reads the next message of the stream from p. It returns nil if the message is not
// complete, and the rest of p. The message is in st.part, whose memory is never reused, so the
// handler may keep it. A fault ends the stream.
func (st *stream) next(p []byte) (message, rest []byte, fault *grpcconn.Status) {
	if len(st.part) == 0 && len(p) >= prefixLen {
		size, fault := st.messageSize(p)
		if fault != nil {
			return nil, nil, fault
		}
		if whole := prefixLen + size; len(p) >= whole {
			st.part = bytes.Clone(p[:whole])
			return st.part[prefixLen:], p[whole:], nil
		}
	}
	p = st.add(p, prefixLen)
	if len(st.part) < prefixLen {
		return nil, p, nil
	}
	size, fault := st.messageSize(st.part)
	if fault != nil {
		return nil, nil, fault
	}
	whole := prefixLen + size
	if !st.grow(min(whole, len(st.part)+len(p)), whole) {
		return nil, nil, new(errNoMemory)
	}
	p = st.add(p, whole)
	if len(st.part) < whole {
		_, fault = st.messageSize(st.part) // its type may have arrived now
		return nil, p, fault
	}
	return st.part[prefixLen:], p, nil
}

// add moves bytes from p into the part until that is whole, and returns the rest.
func (st *stream) add(p []byte, whole int) []byte {
	if st.part == nil {
		st.part = make([]byte, 0, messageMemory)
	}
	n := max(min(whole-len(st.part), len(p)), 0)
	st.part = append(st.part, p[:n]...)
	st.arriving.Moved(n)
	st.conn.keptParts = true
	return p[n:]
}

// grow makes room for need bytes of a message that has whole bytes. The memory grows with the
// data that has arrived, not with the announced size. It returns false if the memory for
// messages is used up.
func (st *stream) grow(need, whole int) bool {
	if need <= cap(st.part) {
		return true
	}
	room := min(2*need, whole)
	if st.conn.server.budget.CheckBuffers() != nil || room > uncountedBytes && !st.reserve(room) {
		return false
	}
	st.part = append(make([]byte, 0, room), st.part...)
	return true
}

// release drops the client's message, and releases its memory in the budget.
func (st *stream) release() {
	if st.arriving != nil {
		st.conn.mu.Lock()
		st.unreserve()
		st.arriving = nil
		st.conn.mu.Unlock()
	}
	st.drop()
}

// drop drops the client's message, but leaves its memory in the budget.
func (st *stream) drop() {
	st.part = nil
	st.request = nil
}

// reserve makes the client's message count as room bytes. It returns false if that much is not available.
func (st *stream) reserve(room int) bool {
	c := st.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if st.closed {
		return false
	}
	large := room > budget.SmallBytes
	if st.reserved == 0 || large && st.reserved <= budget.SmallBytes {
		kind := budget.Buffers
		if large {
			kind = budget.Messages
		}
		st.arriving.Release()
		st.arriving = c.server.budget.NewTransfer(kind, c.Client())
		st.arriving.Start()
	}
	if st.arriving.Resize(int64(room)) != nil {
		return false
	}
	if c.reserved == 0 {
		c.loading = c.server.now()
	}
	c.reserved += room - st.reserved
	st.reserved = room
	return true
}

// countParts counts the small messages that a client leaves incomplete when it pauses. One of them is free.
func (c *conn) countParts() {
	if !c.keptParts {
		return
	}
	c.keptParts = false
	var uncounted []*stream
	first := true
	c.mu.Lock()
	for _, st := range c.streams {
		if st.part == nil || st.reserved > 0 {
			continue
		}
		if !first || cap(st.part) > messageMemory {
			uncounted = append(uncounted, st)
		}
		first = false
	}
	c.mu.Unlock()
	for _, st := range uncounted {
		if !st.reserve(cap(st.part)) {
			c.fail(st, errNoMemory)
		}
	}
}

// unreserve releases the memory of the client's message in the budget. The caller holds conn.mu.
func (st *stream) unreserve() {
	if st.reserved == 0 {
		return
	}
	c := st.conn
	c.reserved -= st.reserved
	st.arriving.Release()
	st.reserved = 0
	c.loading = c.server.now()
}

// typeWithin is the length of the beginning of a message that has its type, in bytes.
const typeWithin = 128

// messageSize returns the size of a message from its beginning, which has at least the prefix.
func (st *stream) messageSize(beginning []byte) (int, *grpcconn.Status) {
	switch beginning[0] {
	case notCompressed:
	case compressed:
		return 0, &grpcconn.Status{Code: internal, Message: "a compressed message without an encoding"}
	default:
		return 0, &grpcconn.Status{Code: internal, Message: "a message with an unknown flag"}
	}
	size := binary.BigEndian.Uint32(beginning[1:])
	s := st.conn.server
	limit := s.cfg.MaxMessageBytes
	if uint64(size) > uint64(limit) && st.method == unaryCall {
		// Until the type has arrived, the message may be a large call.
		largeType, largeLimit := s.handler.LargeCall()
		if len(beginning) < typeWithin || grpcv2.PeekType(beginning[prefixLen:]) == largeType {
			limit = max(limit, largeLimit)
		}
	}
	if uint64(size) > uint64(limit) {
		return 0, &grpcconn.Status{Code: resourceExhausted, Message: tooLarge(size, limit)}
	}
	return int(size), nil
}

// checkSize refuses a complete request that exceeds the limit for its type. A message may repeat
// its type, and the last one counts.
func (s *Server) checkSize(requestType string, size int) *grpcconn.Status {
	if size <= s.cfg.MaxMessageBytes {
		return nil
	}
	if largeType, _ := s.handler.LargeCall(); requestType == largeType {
		return nil
	}
	return &grpcconn.Status{Code: resourceExhausted, Message: tooLarge(uint32(size), s.cfg.MaxMessageBytes)}
}
