package main

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"golang.org/x/net/http2/hpack"
)

// This file has as much of HTTP/2 and gRPC as a Nacos client needs. A gRPC library would copy
// each list several times, and could not stop reading from its socket.

const (
	frameData, frameHeaders, frameReset, frameSettings     = 0, 1, 3, 4
	framePing, frameGoAway, frameWindow, frameContinuation = 6, 7, 8, 9

	flagEnd, flagAck, flagEndHeaders, flagPadded, flagPriority = 1, 1, 4, 8, 32

	settingWindow = 4
	defaultWindow = 65535
	receiveWindow = 1 << 20  // as grpc-java at its start
	maxMessage    = 10 << 20 // as the Java SDK
	writeTimeout  = 10 * time.Second
)

var errTimeout = errors.New("no answer in time")

// A conn is one HTTP/2 connection. One goroutine reads, and calls the handlers of the streams.
type conn struct {
	socket    *net.TCPConn
	authority string
	unzipper  *unzipper   // nil if gzip is not announced
	onRead    func(n int) // it may block, and so stop the reading
	done      chan struct{}

	mu          sync.Mutex
	err         error
	streams     map[uint32]*stream
	nextID      uint32
	encoder     *hpack.Encoder
	encoded     bytes.Buffer
	out         []byte
	waiting     []chunk // messages that the server's windows do not admit yet
	window      int
	firstWindow int

	// Only for the reading goroutine.
	decoder *hpack.Decoder
	status  string
	unacked int
}

type stream struct {
	id        uint32
	onMessage func([]byte) // must not keep its argument
	ended     chan error
	window    int
	unacked   int
	partial   *bytes.Buffer
}

type chunk struct {
	stream *stream
	data   []byte
	flags  byte
}

func dial(from net.IP, address string, unzipper *unzipper, onRead func(int)) (*conn, error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: from}, Timeout: callTimeout, KeepAlive: -1}
	socket, err := dialer.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	c := &conn{
		socket: socket.(*net.TCPConn), authority: address, unzipper: unzipper, onRead: onRead,
		done: make(chan struct{}), streams: map[uint32]*stream{}, nextID: 1,
		window: defaultWindow, firstWindow: defaultWindow,
	}
	c.encoder = hpack.NewEncoder(&c.encoded)
	c.decoder = hpack.NewDecoder(4096, func(f hpack.HeaderField) {
		if f.Name == "grpc-status" || f.Name == "grpc-message" {
			c.status += f.Value + " "
		}
	})
	c.out = append(c.out, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"...)
	c.frame(frameSettings, 0, 0, binary.BigEndian.AppendUint32([]byte{0, settingWindow}, receiveWindow))
	c.frame(frameWindow, 0, 0, binary.BigEndian.AppendUint32(nil, receiveWindow-defaultWindow))
	go func() { c.close(c.read()) }()
	return c, nil
}

func (c *conn) close(reason error) {
	c.socket.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = reason
		close(c.done)
	}
}

func (c *conn) closed() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// open starts a stream with its first message. If last is set, no other will follow.
func (c *conn) open(path string, message []byte, last bool, onMessage func([]byte)) *stream {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &stream{id: c.nextID, onMessage: onMessage, ended: make(chan error, 1), window: c.firstWindow}
	c.nextID += 2
	c.streams[s.id] = s

	headers := []string{
		":method", "POST", ":scheme", "http", ":path", path, ":authority", c.authority,
		"content-type", "application/grpc", "te", "trailers", "user-agent", "grpc-java-netty/1.64.2",
	}
	if c.unzipper != nil {
		headers = append(headers, "grpc-accept-encoding", "gzip")
	}
	c.encoded.Reset()
	for i := 0; i < len(headers); i += 2 {
		_ = c.encoder.WriteField(hpack.HeaderField{Name: headers[i], Value: headers[i+1]}) // writes to memory
	}
	c.frame(frameHeaders, flagEndHeaders, s.id, c.encoded.Bytes())
	first := chunk{stream: s, data: message}
	if last {
		first.flags = flagEnd
	}
	c.waiting = append(c.waiting, first)
	c.flush()
	return s
}

// send queues a message of less than 16 KiB. Only handlers may call it: it is written when the
// reading goroutine has handled what it has read.
func (c *conn) send(s *stream, message []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting = append(c.waiting, chunk{stream: s, data: message})
}

// call makes a unary call, and waits for its end.
func (c *conn) call(message []byte, onAnswer func([]byte)) error {
	s := c.open("/Request/request", message, true, onAnswer)
	timer := time.NewTimer(callTimeout)
	defer timer.Stop()
	select {
	case err := <-s.ended:
		return err
	case <-c.done:
		return c.err
	case <-timer.C:
		return errTimeout // The Java SDK does not cancel such a call either.
	}
}

// frame appends a frame to the output. The caller holds mu.
func (c *conn) frame(kind, flags byte, id uint32, data []byte) {
	c.out = binary.BigEndian.AppendUint32(c.out, uint32(len(data))<<8|uint32(kind))
	c.out = binary.BigEndian.AppendUint32(append(c.out, flags), id)
	c.out = append(c.out, data...)
}

// flush writes all that may be written. The caller holds mu.
func (c *conn) flush() {
	for len(c.waiting) > 0 {
		next := c.waiting[0]
		if c.streams[next.stream.id] != nil {
			if len(next.data) > min(c.window, next.stream.window) {
				break
			}
			c.window -= len(next.data)
			next.stream.window -= len(next.data)
			c.frame(frameData, next.flags, next.stream.id, next.data)
		}
		c.waiting = c.waiting[1:]
	}
	if len(c.out) == 0 {
		return
	}
	_ = c.socket.SetWriteDeadline(time.Now().Add(writeTimeout)) // if it fails, Write does too
	if _, err := c.socket.Write(c.out); err != nil {
		c.socket.Close() // The reading goroutine reports it.
	}
	c.out = c.out[:0]
}

var (
	readBuffers    = sync.Pool{New: func() any { return new([256 << 10]byte) }}
	messageBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}
)

// read handles frames until the connection ends. It keeps no buffer while it waits.
func (c *conn) read() error {
	raw, err := c.socket.SyscallConn()
	if err != nil {
		return err
	}
	var rest []byte // the beginning of a frame
	for {
		var buffer *[256 << 10]byte
		var n int
		var readErr error
		err := raw.Read(func(fd uintptr) bool {
			buffer = readBuffers.Get().(*[256 << 10]byte)
			n, readErr = syscall.Read(int(fd), buffer[len(rest):])
			if errors.Is(readErr, syscall.EAGAIN) {
				readBuffers.Put(buffer)
				return false
			}
			return true
		})
		if err = cmp.Or(err, readErr); err != nil {
			return err
		}
		if n == 0 {
			return io.EOF
		}
		c.onRead(n)
		data := buffer[:copy(buffer[:], rest)+n]
		for len(data) >= 9 {
			end := 9 + int(binary.BigEndian.Uint32(data)>>8)
			if end > 9+16<<10 {
				return errors.New("frame too large")
			}
			if end > len(data) {
				break
			}
			if err := c.handle(data[3], data[4], binary.BigEndian.Uint32(data[5:]), data[9:end]); err != nil {
				return err
			}
			data = data[end:]
		}
		rest = append(rest[:0], data...)
		readBuffers.Put(buffer)
		c.mu.Lock()
		c.flush()
		c.mu.Unlock()
	}
}

func (c *conn) handle(kind, flags byte, id uint32, data []byte) error {
	size := len(data)
	if (kind == frameData || kind == frameHeaders) && flags&flagPadded != 0 {
		data = data[1 : size-int(data[0])]
	}
	if kind == frameData {
		return c.handleData(id, data, size)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.streams[id]
	switch kind {
	case frameHeaders, frameContinuation:
		if flags&flagPriority != 0 {
			data = data[5:]
		}
		c.status = ""
		if _, err := c.decoder.Write(data); err != nil {
			return err
		}
		if flags&flagEndHeaders != 0 {
			c.decoder.Close()
		}
		if flags&flagEnd != 0 && c.status == "0 " {
			c.end(s, nil)
		} else if flags&flagEnd != 0 {
			c.end(s, errors.New("gRPC status "+c.status))
		}
	case frameReset:
		c.end(s, fmt.Errorf("stream reset with code %d", binary.BigEndian.Uint32(data)))
	case frameSettings:
		for ; len(data) >= 6; data = data[6:] {
			if binary.BigEndian.Uint16(data) == settingWindow {
				window := int(binary.BigEndian.Uint32(data[2:]))
				for _, s := range c.streams {
					s.window += window - c.firstWindow
				}
				c.firstWindow = window
			}
		}
		if flags&flagAck == 0 {
			c.frame(frameSettings, flagAck, 0, nil)
		}
	case framePing:
		if flags&flagAck == 0 {
			c.frame(framePing, flagAck, 0, data)
		}
	case frameWindow:
		if id == 0 {
			c.window += int(binary.BigEndian.Uint32(data))
		} else if s != nil {
			s.window += int(binary.BigEndian.Uint32(data))
		}
	case frameGoAway:
		if code := binary.BigEndian.Uint32(data[4:]); code != 0 {
			return fmt.Errorf("GOAWAY with code %d: %s", code, data[8:])
		}
	}
	return nil
}

// end ends a stream, which may be nil. The caller holds mu.
func (c *conn) end(s *stream, err error) {
	if s != nil {
		delete(c.streams, s.id)
		s.ended <- err
	}
}

func (c *conn) handleData(id uint32, data []byte, size int) error {
	c.mu.Lock()
	s := c.streams[id]
	c.acknowledge(0, &c.unacked, size)
	if s != nil {
		c.acknowledge(id, &s.unacked, size)
	}
	c.mu.Unlock()
	if s == nil {
		return nil
	}

	if s.partial == nil {
		s.partial = messageBuffers.Get().(*bytes.Buffer)
	}
	s.partial.Write(data)
	for s.partial.Len() >= 5 {
		end := 5 + int(binary.BigEndian.Uint32(s.partial.Bytes()[1:]))
		if end > maxMessage {
			return errors.New("message too large")
		}
		if end > s.partial.Len() {
			s.partial.Grow(end - s.partial.Len())
			break
		}
		if err := c.deliver(s, s.partial.Next(end)); err != nil {
			return err
		}
	}
	if s.partial.Len() == 0 {
		s.partial.Reset()
		messageBuffers.Put(s.partial)
		s.partial = nil
	}
	return nil
}

// acknowledge opens a window again when half of it is used. The caller holds mu.
func (c *conn) acknowledge(id uint32, unacked *int, size int) {
	*unacked += size
	if *unacked >= receiveWindow/2 {
		c.frame(frameWindow, 0, id, binary.BigEndian.AppendUint32(nil, uint32(*unacked)))
		*unacked = 0
	}
}

func (c *conn) deliver(s *stream, message []byte) error {
	if message[0] == 0 {
		s.onMessage(message[5:])
		return nil
	}
	if c.unzipper == nil {
		return errors.New("a compressed message, although gzip was not announced")
	}
	plain := messageBuffers.Get().(*bytes.Buffer)
	defer func() {
		plain.Reset()
		messageBuffers.Put(plain)
	}()
	if err := c.unzipper.unzip(plain, message[5:]); err != nil {
		return err
	}
	s.onMessage(plain.Bytes())
	return nil
}
