package httpd

import (
	"errors"

	"github.com/rollcall-registry/rollcall/internal/budget"
)

// documentFormFactor is the memory that handling a form with a document may need, as a multiple of
// its length: the decoded fields, and the copies of a write.
const documentFormFactor = 6

// UseBudget makes the server count its requests in a budget that it shares with other transports.
// Call it before the first connection.
func (s *Server) UseBudget(b *budget.Budget) { s.budget = b }

// Reserve is [budget.Reserve] for handlers that do not return errors. If it returns false, it has
// answered the request, and the handler must return.
func (x *Exchange) Reserve(size int64) bool {
	err := budget.Reserve(x.Context(), size)
	if err != nil {
		x.overloaded(err)
	}
	return err == nil
}

// Compute runs a handler within [budget.Compute]. If the handler cannot run, Compute answers the
// request.
func (x *Exchange) Compute(cost budget.Cost, handler Handler) {
	err := budget.Compute(x.Context(), cost, func() error {
		handler(x)
		return nil
	})
	if err != nil {
		x.overloaded(err)
	}
}

// overloaded replaces the answer by a refusal of the budget.
func (x *Exchange) overloaded(err error) {
	x.answer.reset()
	if x.cors {
		x.allowOrigin()
	}
	x.SetHeader("Retry-After", "1")
	x.Text(503, err.Error())
}

// reserveForBody reserves the memory for decoding a large body. It returns false if it has
// answered the request.
func (x *Exchange) reserveForBody() bool {
	switch size := int64(len(x.body)); {
	case size <= keepBytes:
		return true
	case x.route.MaxFormBytes > 0:
		return x.Reserve(documentFormFactor * size)
	default:
		return x.Reserve(budget.DecodeFactor * size)
	}
}

// reserveBody changes this connection's part of the memory for large bodies to size bytes. A body
// with a document may exceed the limit while it is the only large body.
func (c *conn) reserveBody(size int64) *requestFault {
	var err error
	if c.x.route.MaxFormBytes > 0 || c.x.route.MaxBodyBytes > 0 {
		err = c.server.budget.Grow(budget.Bodies, c.reserved, size-c.reserved)
	} else {
		err = c.server.budget.Take(budget.Bodies, size-c.reserved)
	}
	if err != nil {
		return refused(503, err.Error())
	}
	c.reserved = size
	return nil
}

// releaseRequest releases the memory of the body, and what the handler has reserved.
func (c *conn) releaseRequest() {
	if c.stopWatch != nil {
		c.stopWatch()
		c.stopWatch = nil
	}
	c.request.End()
	if c.reserved > 0 {
		c.server.budget.Release(budget.Bodies, c.reserved)
		c.reserved = 0
	}
}

// dropRequest gives up the memory of a request whose answer is complete, so that a client that
// reads slowly keeps only the answer.
func (x *Exchange) dropRequest() {
	if cap(x.body) > keepBytes {
		x.body = nil
		x.params = Params{}
	}
	if cap(x.Scratch) > keepBytes {
		x.Scratch = nil
	}
	x.conn.releaseRequest()
}

// BeginLargeWork implements [budget.Sender]. Watching a connection takes a goroutine, so small
// requests do without it.
func (c *conn) BeginLargeWork() (client string) {
	bodyRead := c.x.stream == nil || !c.x.stream.unread()
	if c.stopWatch == nil && bodyRead && (c.reader == nil || c.reader.Buffered() == 0) {
		c.ReleaseBuffer()
		c.stopWatch = c.watch(c.cancelWork)
	}
	if user := c.x.User(); user != "" {
		return "user " + user
	}
	return c.x.Client().String()
}

// takeAnswer counts the memory of the answer until releaseAnswer. If the limit of that memory is
// reached, it answers 503 instead.
func (c *conn) takeAnswer() {
	parts := c.x.answer.parts()
	if err := c.server.budget.TakeAnswer(parts[:]...); err != nil {
		c.x.overloaded(err)
	}
}

// releaseAnswer drops the body of the answer after it was written.
func (c *conn) releaseAnswer() {
	a := &c.x.answer
	parts := a.parts()
	c.server.budget.ReleaseAnswer(parts[:]...)
	a.body = nil
	a.more = [2][]byte{}
}

// ErrBodyTooLarge is returned by [Exchange.ReadBody] for a body beyond its limit.
var ErrBodyTooLarge = errors.New("the request body is too large")

// ReadBody reads the whole body of a route with MaxBodyBytes, if it has at most limit bytes. Its
// memory counts as that of other large bodies. The result stays valid after the handler returns.
// [BodyFault] explains all errors but [ErrBodyTooLarge].
func (x *Exchange) ReadBody(limit int) (string, error) {
	if x.stream == nil {
		return "", nil
	}
	if x.stream.length > limit {
		return "", ErrBodyTooLarge
	}
	most := x.stream.length
	if most == chunked {
		most = limit + 1
	}
	var body []byte
	for x.stream.unread() {
		if len(body) == cap(body) {
			var fault *requestFault
			body, fault = x.conn.growBody(body, most)
			if fault != nil {
				return "", fault
			}
		}
		n, err := x.stream.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		if len(body) > limit {
			return "", ErrBodyTooLarge
		}
		if err != nil && x.stream.unread() {
			return "", err
		}
	}
	return alias(body), nil
}
