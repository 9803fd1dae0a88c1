// Package remote connects commands to running servers: connection flags, login, requests to
// the operator API and to the Nacos API, SDK clients, and errors that say what to do.
//
// A command passes a *cobra.Command and a function to [Command], and gets a [Client].
package remote

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// Client sends the requests of one command to running servers. It must be used by one
// goroutine only.
type Client struct {
	table.Output
	Servers   []*url.URL // in the order in which they are tried; see [client.prefer]
	HTTP      *http.Client
	trust     *tls.Config
	Login     *Login
	source    bool              // whether this is the registry of --from, which has a login of its own
	Via       rollcall.Protocol // of the SDK
	timeout   time.Duration     // how long to wait for the beginning of an answer
	attempt   time.Duration     // the timeout of requests through the SDK
	grpcPort  uint16            // 0 for the HTTP port plus 1000
	Namespace string            // as given; empty is the public namespace
	In        io.Reader
	// unanswered has the IDs of the cluster members that noteUnanswered has named.
	unanswered []string
}

const (
	// defaultTimeout is the default time to wait for the beginning of an answer.
	defaultTimeout = 30 * time.Second
	// defaultSDKTimeout is the default timeout of requests through the SDK. It equals the default of
	// the SDK, because these answers are small.
	defaultSDKTimeout = 3 * time.Second
)

// Command completes cmd, a command for running servers. It adds the flags that all
// such commands share, and runs the command with a context that ends on a signal.
func Command(p *program.Process, cmd *cobra.Command, run func(ctx context.Context, c *Client, args []string) error) *cobra.Command {
	flags := cmd.Flags()
	addSettingFlags(flags)
	flags.Bool("json", false, "Print JSON for programs.")
	flags.Bool("wide", false, "Do not shorten long values to fit the width of the terminal.")
	flags.Duration("timeout", defaultTimeout, "How long to wait for the answer of each server.")
	completeSettings(p, cmd)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := newClient(p, cmd)
		if err != nil {
			return &program.UsageError{Err: err}
		}
		defer c.HTTP.CloseIdleConnections()
		ctx, stop := program.UntilSignal(cmd.Context(), p.Signals)
		defer stop()
		return c.explainOtherProduct(ctx, cmd.Name(), run(ctx, c, args))
	}
	return cmd
}

// newClient returns a client with the settings of a command. The caller closes its idle
// connections.
func newClient(p *program.Process, cmd *cobra.Command) (*Client, error) {
	flags := cmd.Flags()
	settings, err := loadSettings(p, flags)
	if err != nil {
		return nil, err
	}
	servers, err := ParseServers(cmp.Or(settings.Get(FlagServer), DefaultServer))
	if err != nil {
		return nil, err
	}
	via, err := settings.via()
	if err != nil {
		return nil, err
	}
	asJSON, err := flags.GetBool("json")
	if err != nil {
		return nil, err
	}
	width, err := tableWidth(p, flags)
	if err != nil {
		return nil, err
	}
	timeout, err := flags.GetDuration("timeout")
	if err != nil {
		return nil, err
	}
	if timeout <= 0 {
		return nil, fmt.Errorf("timeout: %v is not above 0; write a duration such as 3s", timeout)
	}
	attempt := cmp.Or(p.SDKTimeout, defaultSDKTimeout)
	if flags.Changed("timeout") {
		attempt = timeout
	} else {
		timeout = max(timeout, attempt) // tests set an sdkTime above the default timeout
	}
	trust, err := settings.TLS()
	if err != nil {
		return nil, err
	}
	login, err := settings.Login()
	if err != nil {
		return nil, err
	}
	return &Client{
		Output:    table.Output{Out: cmd.OutOrStdout(), Notes: cmd.ErrOrStderr(), JSON: asJSON, Width: width},
		Servers:   servers,
		HTTP:      &http.Client{Transport: newTransport(timeout, trust)},
		trust:     trust,
		Login:     login,
		Via:       via,
		timeout:   timeout,
		attempt:   attempt,
		grpcPort:  p.GRPCPort,
		Namespace: settings.Get(FlagNamespace),
		In:        cmd.InOrStdin(),
	}, nil
}

// Server returns the server that answered last, or the first in the list.
func (c *Client) Server() *url.URL { return c.Servers[0] }

// prefer moves a server to the front of the list.
func (c *Client) prefer(server *url.URL) {
	for n, s := range c.Servers {
		if s == server {
			c.Servers = append(append([]*url.URL{}, c.Servers[n:]...), c.Servers[:n]...)
			return
		}
	}
}

// tableWidth returns the maximum width of tables: COLUMNS, or the width of the terminal. It
// returns 0, for no limit, with --wide and if the output is not a terminal.
func tableWidth(p *program.Process, flags *pflag.FlagSet) (int, error) {
	wide, err := flags.GetBool("wide")
	if err != nil || wide {
		return 0, err
	}
	if n, err := strconv.Atoi(p.Getenv("COLUMNS")); err == nil && n > 0 {
		return n, nil
	}
	out, ok := p.Stdout.(*os.File)
	if !ok {
		return 0, nil
	}
	n, _, err := term.GetSize(int(out.Fd()))
	if err != nil {
		return 0, nil //nolint:nilerr // it is no terminal
	}
	return n, nil
}

// Source returns a client for the registry of --from. It has the settings of c, but its own
// servers and its own login, which may be nil.
func (c *Client) Source(servers []*url.URL, login *Login) *Client {
	other := *c
	other.Servers, other.Login, other.source = servers, login, true
	return &other
}
