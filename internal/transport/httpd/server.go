package httpd

import (
	"bufio"
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/backoff"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/transport/admission"
	"github.com/rollcall-registry/rollcall/internal/transport/socket"

	"github.com/klauspost/compress/gzip"
)

// Server serves HTTP/1.1 connections with one Router. It is safe for concurrent use.
type Server struct {
	cfg    Config
	router *Router
	log    *slog.Logger

	checksNames  bool // see ListensOn
	pageWarnings backoff.Gate

	admission *admission.Limiter
	pollers   *admission.Limiter // connections that have made a long poll
	maxFiles  uint64             // the limit of the process for open files
	noFiles   atomic.Uint64      // polls that were refused because of it
	date      atomic.Pointer[dateLine]
	panics    atomic.Uint64 // number of recovered panics, for their ids
	budget    *budget.Budget
	monitor   socket.Monitor

	// Memory that a connection uses only while it handles a request.
	exchanges    sync.Pool // *Exchange
	readers      sync.Pool // *bufio.Reader of readerBytes
	largeReaders sync.Pool // *bufio.Reader of largeReaderBytes
	compressors  sync.Pool // *compressor
}

// readerBytes is the size of the read buffer that a request starts with. The headers of
// every known client fit.
const readerBytes = 4 << 10

// largeReaderBytes is the size of the reader for a head that exceeds readerBytes. The rare heads that exceed it too
// get readers that are not pooled.
const largeReaderBytes = budget.SmallBytes + readerBytes

// New returns a server that counts the memory of its requests in a budget, or all errors in cfg, joined.
// It starts no goroutine.
func New(cfg Config, memory *budget.Budget, router *Router, log *slog.Logger) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("http: %w", err)
	}
	s := &Server{cfg: cfg, budget: memory, router: router, log: log.With("component", "httpapi"), maxFiles: socket.MaxDescriptors()}
	s.admission = admission.New(cfg.MaxConns, cfg.MaxConnsPerIP)
	s.pollers = admission.New(pollersFactor*cfg.MaxConns, pollersFactor*cfg.MaxConnsPerIP)
	s.exchanges.New = func() any { return newExchange() }
	s.readers.New = func() any { return bufio.NewReaderSize(nil, readerBytes) }
	s.largeReaders.New = func() any { return bufio.NewReaderSize(nil, largeReaderBytes) }
	s.compressors.New = func() any {
		// The level is valid, so there is no error.
		w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed)
		return &compressor{w: w}
	}
	return s, nil
}

// Routes returns the routes that are served; see [Router.Routes].
func (s *Server) Routes() []Route { return s.router.Routes() }

// workContext returns a context that is canceled DrainTimeout after ctx, or by finish.
func (s *Server) workContext(ctx context.Context) (work context.Context, finish func()) {
	work, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		if sleep.For(work, s.cfg.DrainTimeout) {
			cancel()
		}
	})
	return work, func() { stop(); cancel() }
}

// ServeConn serves one connection and returns after closing it. prefix holds bytes that
// the caller has already read from nc to detect the protocol; the caller also handles
// TLS and the PROXY header. A connection beyond the limits is answered with an error.
// When ctx is canceled, an idle connection is closed and a running request has
// Config.DrainTimeout to finish.
func (s *Server) ServeConn(ctx context.Context, nc net.Conn, prefix []byte) {
	work, cancel := s.workContext(ctx)
	defer cancel()
	peer := socket.AddrPort(nc.RemoteAddr())
	if r := s.admission.Admit(peer.Addr()); r != nil {
		s.refuse(nc, prefix, r)
		return
	}
	c := newConn(s, nc, peer, prefix)
	defer c.leave()
	defer func() { _ = nc.Close() }()

	c.request = s.budget.NewRequest(work, c)
	c.cancelWork = cancel
	c.serving = ctx
	c.draining = ctx.Done()
	defer context.AfterFunc(ctx, c.drain)()
	defer context.AfterFunc(work, func() { _ = nc.Close() })()
	c.serve()
}

// dateLine caches the value of the Date header for one second.
type dateLine struct {
	second int64
	text   string
}

// appendDate appends the Date header value for now.
func (s *Server) appendDate(dst []byte, now time.Time) []byte {
	line := s.date.Load()
	second := now.Unix()
	if line == nil || line.second != second {
		line = &dateLine{second, string(AppendTime(nil, now))}
		s.date.Store(line)
	}
	return append(dst, line.text...)
}

// AppendTime appends t in the format of HTTP headers, several times faster than
// [time.Time.AppendFormat].
func AppendTime(b []byte, t time.Time) []byte {
	t = t.UTC()
	year, month, day := t.Date()
	hour, minute, second := t.Clock()
	two := func(n int, after string) { b = append(append(b, byte('0'+n/10%10), byte('0'+n%10)), after...) }
	b = append(append(b, t.Weekday().String()[:3]...), ", "...)
	two(day, " ")
	b = append(append(b, month.String()[:3]...), ' ')
	two(year/100, "")
	two(year, " ")
	two(hour, ":")
	two(minute, ":")
	two(second, " GMT")
	return b
}
