package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// protocols maps the values of --via to protocols.
var protocols = map[string]rollcall.Protocol{"": rollcall.Auto, "auto": rollcall.Auto, "grpc": rollcall.GRPC, "http": rollcall.HTTP}

// via returns the protocol in the settings.
func (s *clientSettings) via() (rollcall.Protocol, error) {
	text := s.get(flagVia)
	p, ok := protocols[text]
	if !ok {
		return p, fmt.Errorf("%s: %q is not a protocol; write auto, grpc or http", flagVia, text)
	}
	return p, nil
}

// sdkCommand completes cmd, a command that uses the SDK and thus works with any Nacos
// server. via is the default protocol.
func (a *app) sdkCommand(cmd *cobra.Command, via string, run func(ctx context.Context, c *client, args []string) error) *cobra.Command {
	cmd.Flags().String(flagVia, via, "The `protocol`: auto, grpc or http.\nenv "+settingVariables[flagVia])
	a.clientCommand(cmd, run)
	_ = cmd.RegisterFlagCompletionFunc(flagVia, // the flag is there, so there is no error
		cobra.FixedCompletions([]cobra.Completion{"auto", "grpc", "http"}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// withSDK calls f with an SDK client that is connected to the first reachable server. It is
// for commands that send one request.
func (c *client) withSDK(ctx context.Context, f func(sdk *rollcall.Client) error) error {
	var failures []error
	for _, server := range c.servers {
		sdk, err := c.connect(ctx, c.via, server)
		if err == nil {
			c.prefer(server)
			return errors.Join(c.withAdvice(ctx, f(sdk)), sdk.Close())
		}
		if misuse := (*usageError)(nil); ctx.Err() != nil || errors.As(err, &misuse) {
			return err
		}
		failures = append(failures, err)
	}
	return together(failures)
}

// withLastingSDK calls f with an SDK client that switches to another server if its server
// fails.
func (c *client) withLastingSDK(ctx context.Context, f func(sdk *rollcall.Client) error) error {
	sdk, err := c.connect(ctx, c.via, c.servers...)
	if err != nil {
		return err
	}
	return errors.Join(c.withAdvice(ctx, f(sdk)), sdk.Close())
}

// connect returns a connected SDK client. The caller closes it.
func (c *client) connect(ctx context.Context, via rollcall.Protocol, servers ...*url.URL) (*rollcall.Client, error) {
	sdk, err := rollcall.New(c.options(via, servers)...)
	if err != nil {
		return nil, &usageError{err}
	}
	if err := c.reach(ctx, sdk, via, servers); err != nil {
		_ = sdk.Close() // the connection error is more important
		return nil, err
	}
	return sdk, nil
}

// options returns the options for the SDK. All servers have the scheme and the path of the
// first.
func (c *client) options(via rollcall.Protocol, servers []*url.URL) []rollcall.Option {
	var entries []string
	for _, server := range servers {
		entries = append(entries, (&url.URL{Scheme: server.Scheme, Host: server.Host}).String())
	}
	options := []rollcall.Option{
		rollcall.WithServers(entries...),
		rollcall.WithContextPath(servers[0].Path + nacosPath),
		rollcall.WithProtocol(via), rollcall.WithNamespace(c.namespace), rollcall.WithAppName("rollcall-cli"),
		rollcall.WithTimeout(c.attempt),
	}
	if c.grpcPort != 0 {
		options = append(options, rollcall.WithGRPCPort(c.grpcPort))
	}
	if servers[0].Scheme == "https" {
		options = append(options, rollcall.WithTLS(c.trust))
	}
	switch {
	case c.login.renewable():
		options = append(options, rollcall.WithUserPassword(c.login.user, c.login.password))
	case c.login != nil:
		credentials := rollcall.Credentials{Token: c.login.token}
		options = append(options, rollcall.WithCredentials(func(context.Context) (rollcall.Credentials, error) { return credentials, nil }))
	}
	return options
}

// reach waits until the SDK client is connected. The SDK itself would retry forever; a
// command gives up after one failed attempt per server.
func (c *client) reach(ctx context.Context, sdk *rollcall.Client, via rollcall.Protocol, servers []*url.URL) error {
	asked, cancel := c.requestContext(ctx)
	defer cancel()
	last, looked := rollcall.Status{}, false
	for last = range sdk.StatusChanges(asked) {
		switch {
		case last.State == rollcall.Connected:
			return nil
		case last.LastError == nil, looked:
		case via != rollcall.Auto && len(servers) == 1:
			return c.explainConnectError(ctx, servers[0], last.LastError)
		default:
			looked = true
			if err := c.look(asked, via, servers); err != nil {
				return err
			}
		}
	}
	return c.explainConnectError(ctx, servers[0], cmp.Or(last.LastError, context.Cause(asked)))
}

// look tries to connect to each server separately. If none can be reached, it returns the
// reason for each. For protocol auto it only tries HTTP, because gRPC has already failed.
func (c *client) look(ctx context.Context, via rollcall.Protocol, servers []*url.URL) error {
	if via == rollcall.Auto {
		via = rollcall.HTTP
	}
	var failures []error
	for _, server := range servers {
		sdk, err := c.connect(ctx, via, server)
		if err == nil {
			return sdk.Close()
		}
		failures = append(failures, err)
	}
	return together(failures)
}

// requestContext limits the time of a single request, which may include attempts over gRPC and over
// HTTP.
func (c *client) requestContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, max(answerTime, 3*c.attempt))
}

// explainConnectError explains why the SDK cannot connect to a server.
func (c *client) explainConnectError(ctx context.Context, server *url.URL, err error) error {
	failed, ok := errors.AsType[*rollcall.OpError](err)
	if ok && failed.Server != "" && failed.Server != server.Host && ctx.Err() == nil && errors.Is(err, rollcall.ErrNotConnected) {
		return fmt.Errorf("%s does not answer over gRPC, at %s (%w); see --%s", server, failed.Server, failed.Err, flagVia)
	}
	refused, answered := errors.AsType[*rollcall.ServerError](err)
	switch {
	case errors.Is(err, rollcall.ErrNotConnected):
		return c.unreachable(ctx, server, err)
	case answered && refused.HTTPStatus == http.StatusNotFound, errors.Is(err, rollcall.ErrUnsupported):
		return fmt.Errorf("%s supports no Nacos protocol (%w)", server, err)
	default:
		return c.withAdvice(ctx, err)
	}
}

// advisedError is a refusal with advice, to which a command with two servers adds no other.
type advisedError struct {
	text string
	err  error
}

func (e *advisedError) Error() string { return e.text }
func (e *advisedError) Unwrap() error { return e.err }

// withAdvice converts an error of the SDK to one that says what to do.
func (c *client) withAdvice(ctx context.Context, err error) error {
	refused := (*rollcall.ServerError)(nil)
	_, advised := errors.AsType[*advisedError](err)
	switch {
	case err == nil || advised:
		return err
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case c.login == nil && errors.Is(err, rollcall.ErrUnauthorized):
		// The server's text would mislead: that of Nacos is "unknown user!".
		server := c.server().Host
		if failed, ok := errors.AsType[*rollcall.OpError](err); ok {
			server = cmp.Or(failed.Server, server)
		}
		return &advisedError{server + " requires a login; " + c.advice(), err}
	case errors.Is(err, rollcall.ErrForbidden):
		return c.forbidden(err)
	case errors.Is(err, rollcall.ErrNotConnected):
		return c.unreachable(ctx, c.server(), err)
	case errors.Is(err, rollcall.ErrInvalidArgument) && !errors.As(err, &refused):
		return &usageError{err}
	default:
		return err
	}
}

// sdk returns the service in the type of the SDK.
func (s serviceName) sdk(namespace string) rollcall.Service {
	return rollcall.Service{Namespace: namespace, Group: s.group, Name: s.name}
}

// fullName returns the name that the commands accept for a service of the SDK.
func fullName(s rollcall.Service) string {
	return serviceName{cmp.Or(s.Group, defaultGroup), s.Name}.String()
}
