package remote

import (
	"errors"
	"slices"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
)

// Fork returns a copy of c for another goroutine.
func (c *Client) Fork() *Client {
	other := *c
	other.Servers = slices.Clone(c.Servers)
	other.namespaces = nil
	other.unanswered = nil
	if c.Login != nil {
		other.Login = new(*c.Login)
	}
	return &other
}

// RenewLogin reads the credentials again, and reports whether they have changed. If they cannot be read, the old ones stay.
func (c *Client) RenewLogin(p *program.Process) bool {
	login, err := c.settings.loginOrSession(p, c.Servers)
	if err != nil || login == nil {
		return false
	}
	var old Login
	if c.Login != nil {
		old = *c.Login
	}
	if old.HasPassword() {
		old.Token = "" // it is the result of a login
	}
	c.Login = login
	return *login != old
}

// RefusesCredentials reports whether an error of a request or of the SDK says that the credentials are missing, wrong or expired.
func RefusesCredentials(err error) bool {
	refused, ok := errors.AsType[*StatusError](err)
	return errors.Is(err, rollcall.ErrUnauthorized) || ok && refused.Denied() && !refused.LacksPermission()
}
