package grpcmode

import (
	"context"
	"crypto/tls"
	"errors"
	"math"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/encoding/gzip" // makes gRPC announce gzip, so that servers compress large lists

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/servers"
	"github.com/rollcall-registry/rollcall/client/internal/version"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

const (
	// agent is the name of the client, before its version. Over gRPC, servers accept any name.
	agent = "Rollcall-Go-Client:"
	// negotiation is how long to wait for the abilities of the server, as in Nacos clients.
	negotiation = 5 * time.Second
	// firstCheck and slowestCheck are the shortest and the longest pause between checks
	// whether the server has registered the connection.
	firstCheck   = 10 * time.Millisecond
	slowestCheck = 200 * time.Millisecond
)

// Limits of messages from servers, in bytes.
const (
	// maxMessage limits an accepted message, enough for 50,000 instances. Larger ones are
	// dropped and counted.
	maxMessage = 16 << 20
	// mostMessage is the message size above which grpc-go ends the connection.
	mostMessage = 64 << 20
	// window is the flow-control window. With a fixed size, grpc-go sends no pings to measure
	// the bandwidth.
	window = 1 << 20
)

// dial connects to a server, registers the connection and returns the abilities of the server.
// Each step is limited by the timeout.
func dial(ctx context.Context, cfg *Config, server servers.Server, h handler) (*conn, []string, error) {
	c := &conn{
		cfg: cfg, server: server, address: server.GRPC(), handler: h,
		setup: make(chan []string, 1), ended: make(chan struct{}), begun: time.Now(),
	}
	if err := c.connect(ctx); err != nil {
		return nil, nil, contextError(ctx, err)
	}
	abilities, err := c.introduce(ctx)
	if err == nil {
		err = c.establish()
	}
	if err != nil {
		err = c.markSlow(err)
		c.close()
		return nil, nil, contextError(ctx, err)
	}
	return c, abilities, nil
}

// markSlow sets [wire.Error].Slow if it applies to the error of a connection that is still open.
func (c *conn) markSlow(err error) error {
	if _, isLate := errors.AsType[errSlow](err); !isLate || c.client.GetState() != connectivity.Ready {
		return err
	}
	slow := broken(c.address, err)
	slow.Slow = true
	return slow
}

// contextError returns the error of ctx if it has ended, and err otherwise: an ended context
// also causes errors.
func contextError(ctx context.Context, err error) error {
	if cause := interrupted(ctx); cause != nil {
		return cause
	}
	return err
}

// connect opens the socket and creates a grpc.ClientConn for it that never dials again.
func (c *conn) connect(ctx context.Context) error {
	limited, cancel := context.WithTimeoutCause(ctx, c.cfg.Timeout, errSlow{c.cfg.Timeout})
	defer cancel()
	dial := c.cfg.Dial
	if dial == nil {
		dial = (&net.Dialer{}).DialContext
	}
	socket, err := dial(limited, "tcp", c.address)
	if err != nil {
		if limited.Err() != nil {
			err = context.Cause(limited)
		}
		return broken(c.address, err)
	}
	once := make(chan net.Conn, 1)
	once <- socket
	c.socket = socket
	c.localIP = c.cfg.LocalIP
	if c.localIP == "" {
		c.localIP = hostOf(socket.LocalAddr())
	}
	c.client, err = grpc.NewClient("passthrough:///"+c.address, c.options(func(context.Context, string) (net.Conn, error) {
		select {
		case only := <-once:
			return only, nil
		default:
			return nil, errClosed
		}
	})...)
	if err != nil {
		_ = socket.Close()
		return broken(c.address, err)
	}
	return nil
}

func hostOf(a net.Addr) string {
	host, _, err := net.SplitHostPort(a.String())
	if err != nil {
		return ""
	}
	return host
}

func (c *conn) options(dial func(context.Context, string) (net.Conn, error)) []grpc.DialOption {
	creds := insecure.NewCredentials()
	if c.cfg.TLS != nil {
		creds = credentials.NewTLS(c.cfg.TLS)
	} else if c.server.Secure {
		creds = credentials.NewTLS(&tls.Config{MinVersion: tls.VersionTLS12})
	}
	return []grpc.DialOption{
		grpc.WithContextDialer(dial),
		grpc.WithTransportCredentials(creds),
		grpc.WithNoProxy(),
		grpc.WithDisableRetry(),
		grpc.WithDisableServiceConfig(),
		grpc.WithIdleTimeout(0),
		grpc.WithInitialWindowSize(window),
		grpc.WithInitialConnWindowSize(window),
		grpc.WithDefaultCallOptions(
			grpc.ForceCodecV2(codec{}), grpc.MaxCallRecvMsgSize(mostMessage), grpc.MaxCallSendMsgSize(math.MaxInt32)),
	}
}

// introduce checks that the server is ready, opens the stream and registers the client.
func (c *conn) introduce(ctx context.Context) ([]string, error) {
	streaming, end := context.WithCancel(context.WithoutCancel(ctx))
	c.cancel = end
	limit := 2*c.cfg.Timeout + negotiation
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errSlow{limit})
	defer cancel()
	defer context.AfterFunc(ctx, end)()
	a, err := c.ask(ctx, c.cfg.Timeout, c.payload(grpcv2.ServerCheck, grpcv2.AppendBare(nil), nil))
	switch {
	case err != nil:
		return nil, err
	case !a.OK():
		return nil, refusal(c.address, &a)
	}
	c.stream, err = c.client.NewStream(streaming, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, streamMethod)
	if err != nil {
		return nil, broken(c.address, err)
	}
	setup := grpcv2.SetupRequest{
		ClientVersion: agent + version.Core(version.Text()), Tenant: c.cfg.Tenant, Labels: c.cfg.labels(), Abilities: []string{grpcv2.AbilityFuzzyWatch},
	}
	if err := c.stream.SendMsg(c.payload(grpcv2.ConnectionSetup, setup.Append(nil), nil)); err != nil {
		return nil, broken(c.address, err)
	}
	c.running.Go(c.read)
	var abilities []string
	if a.Negotiates {
		if abilities, err = c.negotiate(ctx); err != nil {
			return nil, err
		}
	}
	return abilities, c.awaitRegistered(ctx, abilities != nil)
}

// negotiate waits for the abilities of the server; nil if it sends none.
func (c *conn) negotiate(ctx context.Context) ([]string, error) {
	timer := time.NewTimer(negotiation)
	defer timer.Stop()
	select {
	case abilities := <-c.setup:
		return abilities, nil
	case <-timer.C:
		return nil, nil
	case <-c.ended:
		return nil, c.over()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// errSpread is the cause if the server does not associate requests with the stream.
var errSpread = errors.New("a proxy splits the gRPC connection, as nginx does with grpc_pass; use a TCP proxy instead")

// awaitRegistered waits until the server knows the connection. Servers register it in the
// background and send their abilities afterwards. If abilitiesKnown is set, the abilities have
// arrived. A server that does not know the connection then must receive the requests over
// another one.
func (c *conn) awaitRegistered(ctx context.Context, abilitiesKnown bool) error {
	limited, cancel := context.WithTimeoutCause(ctx, c.cfg.Timeout, errSpread)
	defer cancel()
	for pause := firstCheck; ; pause = min(2*pause, slowestCheck) {
		a, err := c.ask(limited, c.cfg.Timeout, c.payload(grpcv2.HealthCheck, grpcv2.AppendBare(nil), nil))
		switch {
		case errors.Is(err, errSpread) && pause == firstCheck: // no answer has denied the connection
			return broken(c.address, errSlow{c.cfg.Timeout})
		case errors.Is(err, errSpread):
			return &wire.Error{Kind: wire.NotConnected, Server: c.address, Err: err}
		case err != nil:
			return err
		case a.OK() || kindOf(&a) != wire.Unregistered:
			return nil
		case abilitiesKnown:
			return broken(c.address, errSpread)
		}
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-c.ended:
			timer.Stop()
			return c.over()
		case <-limited.Done():
			timer.Stop()
			return broken(c.address, context.Cause(limited))
		}
	}
}
