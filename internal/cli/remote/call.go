package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/url"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
)

// Call sends a request to the operator API, with request as its JSON body unless that is nil, and
// decodes the answer into v. If the token of a login with a password has expired, it logs in again.
func (c *Client) Call(ctx context.Context, method, path string, query url.Values, request, v any) error {
	var content bytes.Buffer
	if request != nil {
		encoder := json.NewEncoder(&content)
		encoder.SetEscapeHTML(false)
		if err := encoder.Encode(request); err != nil {
			return err
		}
	}
	send := func() (io.ReadCloser, error) {
		if err := c.Authenticate(ctx); err != nil {
			return nil, err
		}
		return c.tryServers(ctx, func(server *url.URL) (io.ReadCloser, error) {
			return c.Send(ctx, server, method, OperatorAPI+path, query, bytes.NewReader(content.Bytes()), int64(content.Len()))
		})
	}
	mayHaveExpired := c.Login.HasPassword() && c.Login.Token != ""
	body, err := send()
	if refused, ok := errors.AsType[*StatusError](err); ok && refused.Denied() && mayHaveExpired {
		c.Login.Token = ""
		body, err = send()
	}
	if err != nil {
		return err
	}
	return c.decode(ctx, body, v)
}

// ConfigProblem returns the status of an error answer and its details about configurations. It
// returns zero values for other errors.
func ConfigProblem(err error) (status int, problem opsv1.ConfigProblem) {
	refused, ok := errors.AsType[*StatusError](err)
	if !ok || refused.UnknownPath() {
		return 0, problem
	}
	_ = json.Unmarshal([]byte(refused.text), &opsv1.Error{Config: &problem}) // the details are optional
	return refused.Status, problem
}

// StoredSession returns the login that `rollcall login` has stored for servers, or nil.
func StoredSession(p *program.Process, servers []*url.URL) (*Login, error) {
	all, err := readSessions(p)
	if session, ok := all.of(servers); ok {
		return &Login{Token: session.Token, SessionUser: session.User}, nil
	}
	return nil, err
}

// ConfigOptions returns the options for a client of package configs.
func (c *Client) ConfigOptions(ctx context.Context) []rollcall.Option {
	c.findContextPath(ctx, c.Server())
	return c.SDKOptions(c.Via, c.Servers)
}
