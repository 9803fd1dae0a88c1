package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
)

// AppName is the application name and the User-Agent of the commands.
const AppName = opsv1.CommandApp

// protocols maps the values of --via to protocols.
var protocols = map[string]rollcall.Protocol{"": rollcall.Auto, "auto": rollcall.Auto, "grpc": rollcall.GRPC, "http": rollcall.HTTP}

// via returns the protocol in the settings.
func (s *Settings) via() (rollcall.Protocol, error) {
	text := s.Get(FlagVia)
	p, ok := protocols[text]
	if !ok {
		return p, fmt.Errorf("%s: %q is not a valid protocol; use auto, grpc or http", FlagVia, text)
	}
	return p, nil
}

// SDKCommand completes cmd, a command that uses the SDK and thus works with any Nacos
// server. via is the default protocol.
func SDKCommand(p *program.Process, cmd *cobra.Command, via string, run func(ctx context.Context, c *Client, args []string) error) *cobra.Command {
	cmd.Flags().String(FlagVia, via, DescribeSetting(FlagVia, "The `protocol`: auto, grpc or http."))
	Command(p, cmd, run)
	p.CompleteFlag(cmd, FlagVia,
		cobra.FixedCompletions([]cobra.Completion{"auto", "grpc", "http"}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// WithSDK calls f with an SDK client that is connected to the first reachable server. It is
// for commands that send one request.
func (c *Client) WithSDK(ctx context.Context, f func(sdk *rollcall.Client) error) error {
	if err := c.RefuseAllNamespaces(); err != nil {
		return err
	}
	var failures []error
	for _, server := range c.Servers {
		sdk, err := c.open(ctx, server)
		if err == nil {
			c.prefer(server)
			return c.callAndClose(ctx, sdk, f)
		}
		if misuse := (*program.UsageError)(nil); ctx.Err() != nil || errors.As(err, &misuse) {
			return err
		}
		failures = append(failures, err)
	}
	return joinFailures(failures)
}

// WithFailoverSDK calls f with an SDK client that switches to another server if its server
// fails.
func (c *Client) WithFailoverSDK(ctx context.Context, f func(sdk *rollcall.Client) error) error {
	if err := c.RefuseAllNamespaces(); err != nil {
		return err
	}
	sdk, err := c.open(ctx, c.Servers...)
	if err != nil {
		return err
	}
	return c.callAndClose(ctx, sdk, f)
}

// callAndClose calls f and closes sdk. Close fails only if it takes long, as on a busy machine. That
// does not change what the command has done.
func (c *Client) callAndClose(ctx context.Context, sdk *rollcall.Client, f func(sdk *rollcall.Client) error) error {
	defer sdk.Close()
	return c.WithAdvice(ctx, f(sdk))
}

// open is like connect, but tries the other context path if the first is not the server's.
func (c *Client) open(ctx context.Context, servers ...*url.URL) (*rollcall.Client, error) {
	if servers[0].Path != "" || c.Login.HasPassword() && c.Via != rollcall.HTTP {
		// A gRPC connection would succeed with a wrong path, and a login fail later.
		c.findContextPath(ctx, servers[0])
	}
	tried := c.paths.contextPath()
	sdk, err := c.connect(ctx, c.Via, servers...)
	refused, ok := errors.AsType[*rollcall.ServerError](err)
	if ok && refused.HTTPStatus == http.StatusNotFound || errors.Is(err, rollcall.ErrUnsupported) {
		c.findContextPath(ctx, servers[0])
		if c.paths.contextPath() != tried {
			return c.connect(ctx, c.Via, servers...)
		}
	}
	return sdk, err
}

// connect returns a connected SDK client. The caller closes it.
func (c *Client) connect(ctx context.Context, via rollcall.Protocol, servers ...*url.URL) (*rollcall.Client, error) {
	sdk, err := rollcall.New(c.SDKOptions(via, servers)...)
	if err != nil {
		return nil, &program.UsageError{Err: err}
	}
	if err := c.awaitConnection(ctx, sdk, via, servers); err != nil {
		_ = sdk.Close() // the connection error is more important
		return nil, err
	}
	return sdk, nil
}

// SDKOptions returns the options for the SDK. All servers have the scheme and the path of the
// first.
func (c *Client) SDKOptions(via rollcall.Protocol, servers []*url.URL) []rollcall.Option {
	var entries []string
	for _, server := range servers {
		entries = append(entries, (&url.URL{Scheme: server.Scheme, Host: server.Host}).String())
	}
	options := []rollcall.Option{
		rollcall.WithServers(entries...),
		rollcall.WithContextPath(c.paths.contextPath()),
		rollcall.WithProtocol(via), rollcall.WithNamespace(c.Namespace), rollcall.WithAppName(AppName),
		rollcall.WithTimeout(c.attempt),
		rollcall.WithEmptyProtection(0), // commands show what the server lists; the mirror and render have their own rules
	}
	if c.dial != nil {
		options = append(options, rollcall.WithDialer(c.dial))
	}
	if c.grpcPort != 0 {
		options = append(options, rollcall.WithGRPCPort(c.grpcPort))
	}
	if servers[0].Scheme == "https" {
		options = append(options, rollcall.WithTLS(c.trust))
	}
	switch {
	case c.Login.HasPassword():
		options = append(options, rollcall.WithUserPassword(c.Login.User, c.Login.Password))
	case c.Login != nil:
		credentials := rollcall.Credentials{Token: c.Login.Token}
		options = append(options, rollcall.WithCredentials(func(context.Context) (rollcall.Credentials, error) { return credentials, nil }))
	}
	return options
}

// awaitConnection waits until the SDK client is connected. The SDK itself would retry forever; a
// command gives up after one failed attempt per server.
func (c *Client) awaitConnection(ctx context.Context, sdk *rollcall.Client, via rollcall.Protocol, servers []*url.URL) error {
	limited, cancel := context.WithTimeout(ctx, time.Duration(len(servers))*c.requestTime())
	defer cancel()
	last := rollcall.Status{}
	probed := false
	for last = range sdk.StatusChanges(limited) {
		switch {
		case last.State == rollcall.Connected:
			return nil
		case last.LastError == nil, probed:
		case via != rollcall.Auto && len(servers) == 1:
			return c.explainConnectError(ctx, servers[0], last.LastError)
		default:
			probed = true
			if err := c.probeServers(limited, via, servers); err != nil {
				return err
			}
		}
	}
	return c.explainConnectError(ctx, servers[0], cmp.Or(last.LastError, context.Cause(limited)))
}

// probeServers tries to connect to each server separately. If none can be reached, it returns the
// reason for each. For protocol auto it only tries HTTP, because gRPC has already failed.
func (c *Client) probeServers(ctx context.Context, via rollcall.Protocol, servers []*url.URL) error {
	if via == rollcall.Auto {
		via = rollcall.HTTP
	}
	var failures []error
	for _, server := range servers {
		sdk, err := c.connect(ctx, via, server)
		if err == nil {
			_ = sdk.Close() // the server was reached
			return nil
		}
		failures = append(failures, err)
	}
	return joinFailures(failures)
}

// RequestContext limits the time of a single request, which may include attempts over gRPC and over
// HTTP.
func (c *Client) RequestContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.requestTime())
}

func (c *Client) requestTime() time.Duration { return max(defaultTimeout, 3*c.attempt) }

// explainConnectError explains why the SDK cannot connect to a server.
func (c *Client) explainConnectError(ctx context.Context, server *url.URL, err error) error {
	failed, ok := errors.AsType[*rollcall.OpError](err)
	if ok && failed.Server != "" && failed.Server != server.Host && ctx.Err() == nil && errors.Is(err, rollcall.ErrNotConnected) {
		return fmt.Errorf("%s does not answer over gRPC, at %s (%w); see --%s", server, failed.Server, failed.Err, FlagVia)
	}
	refused, answered := errors.AsType[*rollcall.ServerError](err)
	switch {
	case errors.Is(err, rollcall.ErrNotConnected):
		return c.ExplainNetError(ctx, server, err)
	case answered && refused.HTTPStatus == http.StatusNotFound, errors.Is(err, rollcall.ErrUnsupported):
		return fmt.Errorf("%s supports no Nacos protocol (%w)", server, err)
	default:
		return c.WithAdvice(ctx, err)
	}
}

// AdvisedError is a refusal with advice, to which a command with two servers adds no other.
type AdvisedError struct {
	text string
	err  error
}

func (e *AdvisedError) Error() string { return e.text }
func (e *AdvisedError) Unwrap() error { return e.err }

// WithAdvice converts an error of the SDK to one that says what to do.
func (c *Client) WithAdvice(ctx context.Context, err error) error {
	refused := (*rollcall.ServerError)(nil)
	_, advised := errors.AsType[*AdvisedError](err)
	switch {
	case err == nil || advised:
		return err
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case c.Login.isSession() && errors.Is(err, rollcall.ErrUnauthorized):
		return &AdvisedError{c.sessionEnded(), err}
	case c.Login == nil && errors.Is(err, rollcall.ErrUnauthorized):
		// The server's text would mislead: that of Nacos is "unknown user!".
		server := c.Server().Host
		if failed, ok := errors.AsType[*rollcall.OpError](err); ok {
			server = cmp.Or(failed.Server, server)
		}
		return &AdvisedError{server + " requires a login; " + c.loginAdvice(), err}
	case errors.Is(err, rollcall.ErrForbidden):
		return c.ExplainForbidden(err)
	case errors.Is(err, rollcall.ErrNotConnected):
		return c.ExplainNetError(ctx, c.Server(), err)
	case errors.Is(err, rollcall.ErrInvalidArgument) && !errors.As(err, &refused):
		return &program.UsageError{Err: err}
	default:
		return err
	}
}
