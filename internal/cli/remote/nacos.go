package remote

import (
	"context"
	"errors"

	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// Nacos returns the administration calls of the server, which Rollcall and all generations of Nacos
// have. Like c, the result is for one goroutine; see [Client.Admin] for concurrent requests.
func (c *Client) Nacos() *admin.Server {
	return admin.New(c.Server().String(), func(ctx context.Context, r admin.Request) ([]byte, error) {
		if err := c.Authenticate(ctx); err != nil {
			return nil, err
		}
		answer, err := c.sendWhole(ctx, &r)
		refused, ok := errors.AsType[*StatusError](err)
		if !ok {
			return answer, err
		}
		if c.Login.HasPassword() && refused.Denied() {
			c.Login.Token = "" // the token may have expired; the next request logs in again
		}
		return nil, refused.asRefusal(err)
	})
}

// asRefusal returns err, which wraps e, in the form that package admin expects.
func (e *StatusError) asRefusal(err error) error {
	return &admin.RequestError{Status: e.Status, UnknownPath: e.UnknownPath(), Err: err}
}

// Product returns the name and version of the server, if it reports them.
func (c *Client) Product(ctx context.Context) string { return c.Nacos().Product(ctx) }
