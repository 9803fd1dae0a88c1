package peer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// callStream is the name of the stream for HTTP/1.1 requests.
	callStream = "call"
	// MaxBody is the maximum size of the body of a call and of its answer, in bytes.
	MaxBody = 8 << 20
	// maxIdleCalls is the maximum number of idle connections for calls to each member.
	maxIdleCalls = 32
	idleCallTime = time.Minute
	// timeoutHeader tells the handler how long the caller waits, in milliseconds.
	timeoutHeader = "Call-Timeout"
	// memberHeader has the ID of the member that the caller wants.
	memberHeader = "Call-Member"
)

// Calls time out when a member is short of processor time. If each of them cost a connection, the
// handshakes of new ones would keep the member overloaded. So a call whose caller has given up is
// late: it goes on in the background, and its connection is used again when the answer has arrived.
const (
	// lateTime is how long a late call may take. A member that needs longer would not complete a
	// handshake either, but the connection may be broken.
	lateTime = handshakeTime
	// maxLateCalls is the number of late calls of one kind to one member at which further ones wait,
	// instead of opening connections. With two, a lost packet on one connection delays no other call.
	maxLateCalls = 2
	// maxDials is the maximum number of concurrent handshakes for calls to one member.
	maxDials = 4
)

// Handler answers one kind of call. If it returns an error, the caller gets its text
// as a [CallError]. The handler owns body. ctx ends with the caller's deadline, or some seconds
// after the caller has canceled the call.
type Handler func(ctx context.Context, from Identity, body []byte) ([]byte, error)

// CallError is an error that the handler of another member returned.
type CallError struct {
	Address, Path, Text string
	// Unknown is set if the member has no handler for Path.
	Unknown bool
}

// Error implements error.
func (e *CallError) Error() string { return fmt.Sprintf("member at %s: %s", e.Address, e.Text) }

// calls implements requests to and from other members.
type calls struct {
	node     *Node
	handlers map[string]Handler
	listener net.Listener
	server   *http.Server
	client   *http.Transport
	late     *limit[route]
	dials    *limit[string] // by address
}

// route identifies one kind of call to one member.
type route struct {
	address, path string
	member        string // empty if any server at the address may answer
}

// connecting is the key of a value in a request's context: a context that ends when the request has
// a connection or needs none.
type connecting struct{}

// identityKey is the key of the caller's identity in a request's context.
type identityKey struct{}

func newCalls(n *Node) *calls {
	c := &calls{node: n, handlers: map[string]Handler{}, listener: n.Stream(callStream)}
	c.late = newLimit[route](maxLateCalls)
	c.dials = newLimit[string](maxDials)
	c.server = &http.Server{
		Handler: c, ReadHeaderTimeout: handshakeTime, IdleTimeout: 2 * idleCallTime,
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			if peer, ok := conn.(*Conn); ok {
				ctx = context.WithValue(ctx, identityKey{}, peer.Peer)
			}
			return ctx
		},
	}
	c.client = &http.Transport{
		MaxIdleConnsPerHost: maxIdleCalls, IdleConnTimeout: idleCallTime, DisableCompression: true, DialContext: c.dial,
	}
	return c
}

// dial opens a connection for a request. A handshake that has begun is completed for later requests.
func (c *calls) dial(ctx context.Context, _, address string) (net.Conn, error) {
	wanted := ctx.Value(connecting{}).(context.Context) // Call sets it
	if err := c.dials.await(wanted, address, 1); err != nil {
		return nil, err
	}
	defer c.dials.done(address)
	return c.node.Dial(ctx, address, callStream)
}

func (c *calls) handle(path string, h Handler) { c.handlers[path] = h }

func (c *calls) serve() {
	_ = c.server.Serve(c.listener) // returns when the node is closed
}

// close ends the calls from other members. A handshake that the HTTP transport has begun ends within
// handshakeTime.
func (c *calls) close() {
	_ = c.server.Close() // the node closes the connections itself
	c.client.CloseIdleConnections()
}

// ServeHTTP implements [http.Handler].
func (c *calls) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	self := c.node.cfg.Self().ID
	if wanted := r.Header.Get(memberHeader); wanted != "" && wanted != self {
		http.Error(w, self, http.StatusMisdirectedRequest)
		return
	}
	h := c.handlers[strings.TrimPrefix(r.URL.Path, "/")]
	if h == nil {
		http.Error(w, "unknown call "+r.URL.Path+"; the calling member may run a newer version", http.StatusNotFound)
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxBody))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	from, _ := r.Context().Value(identityKey{}).(Identity)
	ctx := r.Context()
	if millis, err := strconv.ParseUint(r.Header.Get(timeoutHeader), 10, 32); err == nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(millis)*time.Millisecond)
		defer cancel()
	}
	answer, err := h(ctx, from, body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusUnprocessableEntity)
		return
	}
	_, _ = w.Write(answer) // the caller notices a truncated answer
}

// Call sends a request to the member at address and returns its answer. If the handler
// returned an error, Call returns a [*CallError]. After any other error the handler
// may or may not have run. The caller must not change body afterwards.
func (n *Node) Call(ctx context.Context, address, path string, body []byte) ([]byte, error) {
	return n.CallMember(ctx, address, "", path, body)
}

// CallMember is like [Node.Call] for the member with an ID. If another server has its address, the
// handler does not run, and the error is a [*WrongMemberError].
func (n *Node) CallMember(ctx context.Context, address, member, path string, body []byte) ([]byte, error) {
	c := n.calls
	to := route{address: address, path: path, member: member}
	if err := cmp.Or(ctx.Err(), c.late.await(ctx, to, 0)); err != nil {
		return nil, err
	}
	// The request may outlast the caller, but not the node.
	sending, abort := context.WithCancel(n.ctx)
	wanted, connected := context.WithCancel(sending)
	defer connected()
	var sent atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) {
		sent.Store(true)
		connected()
	}}
	sending = httptrace.WithClientTrace(context.WithValue(sending, connecting{}, wanted), trace)
	deadline, _ := ctx.Deadline()
	var answer []byte
	var err error
	done := make(chan struct{})
	started := n.spawn(func() {
		defer close(done)
		defer abort()
		answer, err = c.roundTrip(sending, to, body, deadline)
	})
	if !started {
		abort()
		return nil, n.ctx.Err()
	}
	select {
	case <-done:
		if err == nil || ctx.Err() == nil {
			return answer, err
		}
	case <-ctx.Done():
		c.finishLate(to, sent.Load(), done, abort)
	}
	return nil, ctx.Err()
}

// finishLate lets a call whose caller has given up continue until done is closed, for lateTime at most.
// If the call has not been sent, it is aborted.
func (c *calls) finishLate(to route, sent bool, done <-chan struct{}, abort func()) {
	if !sent {
		abort()
		return
	}
	c.late.add(to)
	started := c.node.spawn(func() {
		defer c.late.done(to)
		select {
		case <-done:
		case <-time.After(lateTime):
			abort()
		}
	})
	if !started {
		c.late.done(to) // closing the node has aborted the call
	}
}

// roundTrip sends a request and reads its answer. deadline is that of the caller; zero if it has none.
func (c *calls) roundTrip(ctx context.Context, to route, body []byte, deadline time.Time) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+to.address+"/"+to.path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.GetBody = nil // prevents a retry, because the handler may have run
	if to.member != "" {
		req.Header.Set(memberHeader, to.member)
	}
	if !deadline.IsZero() {
		req.Header.Set(timeoutHeader, strconv.FormatInt(max(time.Until(deadline).Milliseconds(), 0)+1, 10))
	}
	resp, err := c.client.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, MaxBody+1))
	switch {
	case err != nil:
		return nil, err
	case len(answer) > MaxBody:
		return nil, errors.New("the answer of another member is too long")
	case resp.StatusCode == http.StatusMisdirectedRequest:
		return nil, &WrongMemberError{Want: to.member, Got: strings.TrimSpace(string(answer))}
	case resp.StatusCode != http.StatusOK:
		return nil, &CallError{Address: to.address, Path: to.path, Text: strings.TrimSpace(string(answer)), Unknown: resp.StatusCode == http.StatusNotFound}
	}
	return answer, nil
}
