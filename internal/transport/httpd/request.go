package httpd

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http/httputil"
	"os"
)

// requestFault is the reason why a request cannot be read. Status 0 means that the
// connection failed, so nobody can read an answer.
type requestFault struct {
	status  int
	message string
}

// Error implements error. The text is a sentence for the client.
func (f *requestFault) Error() string {
	if f.status == 0 {
		return "the connection ended"
	}
	return f.message
}

func refused(status int, message string) *requestFault { return &requestFault{status, message} }

// readFault converts an error of a read within a request.
func readFault(err error) *requestFault {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return refused(408, "the request took too long to arrive")
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return refused(400, "the request ended early")
	default:
		return refused(0, "")
	}
}

// readRequest reads the headers and the body of a request into c.x and finds its route.
func (c *conn) readRequest() *requestFault {
	x := c.x
	x.method = methodOther
	if f := c.readHead(); f != nil {
		x.head.reset()
		return f
	}
	x.method = methodOf(alias(x.head.part(x.head.method)))
	target := x.head.part(x.head.target)
	if !validTarget(target) {
		return refused(400, "the request target has characters that must be percent-encoded")
	}
	path, query := splitTarget(target)
	x.path = alias(path)
	x.query = alias(query)
	c.server.router.resolve(x)
	if x.head.length == noBody || x.head.length == 0 {
		return nil
	}
	multipartForm, f := c.checkBody()
	if f == nil {
		f = c.readBody()
	}
	if f == nil && multipartForm {
		f = c.readParts()
	}
	return f
}

// readHead reads until the empty line after the headers. Each line is scanned once,
// when it is complete, so that a client that sends single bytes does not cause
// quadratic work.
func (c *conn) readHead() *requestFault {
	c.limit = c.started.Add(c.server.cfg.HeaderTimeout)
	if size := c.reader.Size(); size > readerBytes { // kept, because this request was pipelined behind a large head
		if f := c.reserveHead(size); f != nil {
			return f
		}
	}
	if f := c.skipEmptyLines(); f != nil {
		return f
	}
	h := &c.x.head
	limit := c.server.cfg.MaxHeaderBytes
	for {
		arrived := buffered(c.reader)
		complete, f := h.scan(arrived)
		if h.end > limit || !complete && len(arrived) >= limit {
			return refused(431, "the request line and headers are larger than the server accepts; send long parameters, such as a content, in the body")
		}
		if f != nil {
			return f
		}
		if complete {
			h.take(arrived)
			_, _ = c.reader.Discard(h.end)
			return nil
		}
		if len(arrived) == c.reader.Size() {
			if f := c.growReader(); f != nil {
				return f
			}
		}
		if _, err := c.reader.Peek(len(arrived) + 1); err != nil {
			return readFault(err)
		}
	}
}

// skipEmptyLines skips line ends before a request line, as RFC 9112 2.2 asks. It
// refuses a first byte that cannot begin a request, such as that of a TLS handshake,
// without waiting for more.
func (c *conn) skipEmptyLines() *requestFault {
	for range 8 {
		b, err := c.reader.Peek(1)
		if err != nil {
			if errors.Is(err, io.EOF) {
				return refused(0, "")
			}
			return readFault(err)
		}
		switch first := b[0]; {
		case first == '\r' || first == '\n':
		case first <= ' ' || first >= 0x7f:
			return refused(400, "this is not an HTTP/1.1 request; did the client use TLS on a port without TLS?")
		default:
			return nil
		}
		_, _ = c.reader.Discard(1)
	}
	return refused(400, "the request line is empty")
}

// buffered returns the bytes that r has buffered, without reading more.
func buffered(r *bufio.Reader) []byte {
	b, _ := r.Peek(r.Buffered())
	return b
}

// growReader replaces a full reader by a larger one, so that the memory of a head grows with the bytes that arrive.
func (c *conn) growReader() *requestFault {
	if err := c.server.budget.CheckBuffers(); err != nil {
		return refused(503, err.Error())
	}
	size := max(largeReaderBytes, min(2*c.reader.Size(), c.server.cfg.MaxHeaderBytes))
	if f := c.reserveHead(size); f != nil {
		return f
	}
	var large *bufio.Reader
	if size == largeReaderBytes {
		large = c.server.largeReaders.Get().(*bufio.Reader)
	} else {
		large = bufio.NewReaderSize(nil, size)
	}
	// Its first bytes are those that the full reader has buffered.
	large.Reset(io.MultiReader(bytes.NewReader(bytes.Clone(buffered(c.reader))), c))
	c.ReleaseBuffer()
	c.reader = large
	return nil
}

// readBody reads the body, whatever the method. On a route with MaxBodyBytes it only
// prepares Exchange.BodyReader.
func (c *conn) readBody() *requestFault {
	length := c.x.head.length
	most := c.x.route.MaxBodyBytes
	streamed := most > 0
	if !streamed {
		most = int64(c.maxBody())
	}
	if int64(length) > most {
		return c.bodyTooLarge()
	}
	if c.x.head.is11() && len(c.x.head.get("Expect")) > 0 && !c.expectsContinue() {
		return refused(417, "Expect must be 100-continue")
	}
	c.upload = shortUpload
	if streamed {
		c.x.stream = newBodyStream(c, length, most)
		return nil
	}
	c.sendContinue()
	c.limit = c.started.Add(c.server.cfg.HeaderTimeout + c.server.cfg.BodyTimeout)
	if c.x.route.MaxFormBytes > 0 {
		c.upload = longUpload
	}
	if length == chunked {
		return c.readChunked()
	}
	return c.readFixed(length)
}

// expectsContinue reports whether the client waits for 100 Continue before it sends the
// body. HTTP/1.0 clients do not know that answer (RFC 9110, 10.1.1).
func (c *conn) expectsContinue() bool {
	return c.x.head.is11() && bytes.EqualFold(c.x.head.get("Expect"), []byte("100-continue"))
}

// sendContinue queues 100 Continue if the client waits for it. The next read that has
// to wait sends it.
func (c *conn) sendContinue() {
	if c.reader.Buffered() == 0 && c.expectsContinue() {
		c.x.out = append(c.x.out, "HTTP/1.1 100 Continue\r\n\r\n"...)
	}
}

// maxBody returns the limit for a body that is kept in memory.
func (c *conn) maxBody() int { return max(c.server.cfg.MaxBodyBytes, c.x.route.MaxFormBytes) }

func (c *conn) bodyTooLarge() *requestFault {
	if c.x.route.MaxFormBytes > 0 {
		return refused(413, fmt.Sprintf("the request body has %d bytes or more, and the limit is %d", max(c.x.head.length, c.maxBody()+1), c.maxBody()))
	}
	return refused(413, "the request body is larger than the server accepts")
}

// readFixed reads a body of known length. Its memory grows with the bytes that arrive,
// not with the announced length.
func (c *conn) readFixed(length int) *requestFault {
	b := c.x.body[:0]
	for len(b) < length {
		if len(b) == cap(b) {
			var f *requestFault
			b, f = c.growBody(b, length)
			if f != nil {
				return f
			}
		}
		n, err := c.reader.Read(b[len(b):min(cap(b), length)])
		b = b[:len(b)+n]
		if err != nil {
			return readFault(err)
		}
	}
	c.x.body = b
	return nil
}

// growBody doubles the capacity of b, up to most. It fails if that would exceed the
// memory for bodies.
func (c *conn) growBody(b []byte, most int) ([]byte, *requestFault) {
	size := min(max(2*cap(b), startBytes), most)
	if err := c.server.budget.CheckBuffers(); err != nil && size > readerBytes {
		return b, refused(503, err.Error())
	}
	if size > uncountedBytes {
		if f := c.reserveBody(int64(size)); f != nil {
			return b, f
		}
	}
	grown := make([]byte, len(b), size)
	copy(grown, b)
	return grown, nil
}

// readChunked reads a chunked body and skips its trailer.
func (c *conn) readChunked() *requestFault {
	chunks := httputil.NewChunkedReader(c.reader)
	b := c.x.body[:0]
	most := c.maxBody()
	for {
		if len(b) == cap(b) {
			var f *requestFault
			b, f = c.growBody(b, most+1)
			if f != nil {
				return f
			}
		}
		n, err := chunks.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		if len(b) > most {
			return c.bodyTooLarge()
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			if f := readFault(err); f.status != 0 {
				return f
			}
			return refused(400, "the chunked body is malformed")
		}
	}
	c.x.body = b
	return c.skipTrailer()
}

// skipTrailer reads the lines after the last chunk, up to the empty line.
func (c *conn) skipTrailer() *requestFault {
	for total := 0; total <= c.server.cfg.MaxHeaderBytes; {
		line, err := c.reader.ReadSlice('\n')
		if errors.Is(err, bufio.ErrBufferFull) {
			return refused(431, "a trailer line is larger than the server accepts")
		}
		if err != nil {
			return readFault(err)
		}
		text, ok := bytes.CutSuffix(line, []byte("\r\n"))
		if !ok || bytes.IndexByte(text, '\r') >= 0 { // a proxy could see the end of the request elsewhere
			return refused(400, "a trailer line does not end in CRLF")
		}
		if len(text) == 0 {
			return nil
		}
		total += len(line)
	}
	return refused(431, "the trailer is larger than the server accepts")
}
