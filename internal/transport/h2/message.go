package h2

import (
	"encoding/binary"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
	"github.com/rollcall-registry/rollcall/internal/transport/socket"
)

// prefixLen is the length of the prefix of each gRPC message: a flag and the message
// length.
const prefixLen = 5

const (
	// messageMemory is the initial memory of an outgoing message, in bytes.
	messageMemory = 2 << 10
	// memoryKept is the largest memory that is kept for reuse, in bytes.
	memoryKept = 64 << 10
)

// message is a message to a client. Its stream owns it from encoding until the last byte has
// been copied into a chunk.
type message struct {
	grpcconn.Message
	head    []byte // everything before Tail; part of Buf
	sent    int    // bytes of head and Tail that were sent
	counted bool   // Buf and Tail count as answers in the budget
}

// message returns an empty message.
func (s *Server) message() *message {
	if m, ok := s.messages.Get().(*message); ok {
		return m
	}
	return &message{Message: grpcconn.Message{Buf: make([]byte, grpcconn.Headroom, messageMemory)}}
}

// recycle returns a message to the pool. Nothing may use it afterwards.
func (s *Server) recycle(m *message) {
	if m.counted {
		s.budget.ReleaseAnswer(m.Buf, m.Tail)
	}
	if cap(m.Buf) <= memoryKept {
		*m = message{Message: grpcconn.Message{Buf: m.Buf[:grpcconn.Headroom]}}
		s.messages.Put(m)
	}
}

// encode completes the message: it writes the beginning of the Payload and the gRPC
// prefix before the body.
func (m *message) encode() {
	size := len(m.Buf) - grpcconn.Headroom + len(m.Tail)
	var room [grpcconn.Headroom]byte
	m.prepend(grpcv2.AppendHead(room[:0], &grpcv2.Head{Type: m.Type, ClientIP: m.ClientIP}, size))
}

// prepend writes head and the gRPC prefix before the body.
func (m *message) prepend(head []byte) {
	start := grpcconn.Headroom - len(head)
	copy(m.Buf[start:], head)
	start -= prefixLen
	m.Buf[start] = 0 // not compressed
	binary.BigEndian.PutUint32(m.Buf[start+1:], uint32(len(m.Buf)-start-prefixLen+len(m.Tail)))
	m.head = m.Buf[start:]
}

// left returns how many bytes wait to be sent.
func (m *message) left() int { return len(m.head) + len(m.Tail) - m.sent }

// appendNext appends the next n bytes of the message. At least n must be left.
func (m *message) appendNext(b []byte, n int) []byte {
	if m.sent < len(m.head) {
		part := m.head[m.sent:min(len(m.head), m.sent+n)]
		b = append(b, part...)
		m.sent += len(part)
		n -= len(part)
	}
	from := m.sent - len(m.head)
	m.sent += n
	return append(b, m.Tail[max(from, 0):max(from, 0)+n]...)
}

// chunk is the output of one write.
type chunk struct {
	b []byte
	// after are functions to call when b has been written or dropped.
	after  []func()
	writer socket.Writer
}

func (s *Server) chunk() *chunk {
	if c, ok := s.chunks.Get().(*chunk); ok {
		return c
	}
	return new(chunk)
}

// finish calls the functions that wait for the chunk and returns it to the pool.
func (s *Server) finish(c *chunk) {
	for n, f := range c.after {
		f()
		c.after[n] = nil
	}
	c.b, c.after = c.b[:0], c.after[:0]
	if cap(c.b) <= memoryKept && cap(c.after) <= memoryKept/8 {
		s.chunks.Put(c)
	}
}
