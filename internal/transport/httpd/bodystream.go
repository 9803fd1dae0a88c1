package httpd

import (
	"bytes"
	"errors"
	"io"
	"net/http/httputil"
	"time"
)

// streamRate is how fast a streamed body must arrive on average, in bytes a second,
// after the time that every body has (Config.BodyTimeout). At this rate 1 GiB takes a
// little over two hours.
const streamRate = 128 << 10

// bodyStream reads the body of a request while it arrives, for routes with
// MaxBodyBytes. It belongs to the goroutine of its connection.
type bodyStream struct {
	conn   *conn
	body   io.Reader // decoded if the body is chunked
	left   int64     // bytes left; for a chunked body, until its limit
	taken  int64     // bytes read so far
	length int       // Content-Length, or chunked
	expect bool      // the client waits for 100 Continue
	err    error     // io.EOF once all of the body was read
}

// newBodyStream returns the request body of c. length is its Content-Length or chunked;
// most limits a chunked body, in bytes.
func newBodyStream(c *conn, length int, most int64) *bodyStream {
	b := &bodyStream{conn: c, length: length, left: int64(length), body: c.reader, expect: c.expectsContinue()}
	if length == chunked {
		b.left = most
		b.body = httputil.NewChunkedReader(c.reader)
	}
	return b
}

// Read waits for the next part of the body. [BodyFault] explains its errors.
func (b *bodyStream) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	c := b.conn
	if b.expect {
		b.expect = false
		c.sendContinue()
	}
	cfg := &c.server.cfg
	c.limit = c.started.Add(cfg.HeaderTimeout + cfg.BodyTimeout + time.Duration(b.taken/streamRate)*time.Second)
	most := b.left
	if b.length == chunked {
		most++ // one more byte shows that the body exceeds the limit
	}
	n, err := b.body.Read(p[:min(int64(len(p)), most)])
	b.left -= int64(n)
	b.taken += int64(n)
	b.err = b.end(err)
	return n + int(min(b.left, 0)), b.err
}

// end turns the result of a read into the error that Read returns: nil while more of
// the body may follow, io.EOF at its end.
func (b *bodyStream) end(err error) error {
	switch {
	case b.left < 0:
		return b.conn.bodyTooLarge()
	case b.length != chunked && b.left == 0:
		return io.EOF
	case b.length == chunked && errors.Is(err, io.EOF):
		if f := b.conn.skipTrailer(); f != nil {
			return f
		}
		return io.EOF
	case err == nil:
		return nil
	}
	if f := readFault(err); f.status != 0 || b.length != chunked {
		return f
	}
	return refused(400, "the chunked body is malformed")
}

// unread reports whether a part of the body has not been read.
func (b *bodyStream) unread() bool { return !errors.Is(b.err, io.EOF) }

// BodyReader returns the request body. On a route with MaxBodyBytes it reads from the
// connection while the body arrives. The handler must read it before it returns; if it
// leaves a part unread, the connection is closed after the answer.
func (x *Exchange) BodyReader() io.Reader {
	if x.stream != nil {
		return x.stream
	}
	return bytes.NewReader(x.body)
}

// BodyFault returns the status and text with which to answer an error of
// [Exchange.BodyReader], also a wrapped one. ok is false for any other error.
func BodyFault(err error) (status int, text string, ok bool) {
	fault, ok := errors.AsType[*requestFault](err)
	if !ok {
		return 0, "", false
	}
	if fault.status == 0 { // the connection failed
		return 400, "the request ended early", true
	}
	return fault.status, fault.message, true
}
