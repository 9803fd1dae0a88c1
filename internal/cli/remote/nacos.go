package remote

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// Call is a request of one generation of the Nacos API.
type Call struct {
	Method, Path string
	Query        url.Values
}

// hasEnvelope reports whether answers have the envelope of 3.x: code, message, data.
func (k *Call) hasEnvelope() bool { return strings.Contains(k.Path, "/v3/") }

// CallNacos sends the first of several equivalent calls that the server supports, the oldest
// generation first. Servers of 3.x lack some calls of 1.x, and older servers lack those of
// 3.x. either returns the answer without its envelope. what is the name of the function for
// the error if the server supports none of the calls.
func (c *Client) CallNacos(ctx context.Context, what string, calls ...Call) ([]byte, error) {
	for _, k := range calls {
		answer, err := c.Read(ctx, k.Method, k.Path, k.Query)
		if refused, ok := errors.AsType[*StatusError](err); ok && refused.UnknownPath() {
			continue
		}
		if err != nil || !k.hasEnvelope() {
			return answer, err
		}
		return c.unwrap(&k, answer)
	}
	return nil, fmt.Errorf("%s has no %s, neither as Nacos 1.x has them nor as 3.x has: it is %s", c.Server(), what, c.Product(ctx))
}

// unwrap returns the data of a 3.x answer, which may be an error with status 200.
func (c *Client) unwrap(k *Call, answer []byte) ([]byte, error) {
	var envelope struct {
		Code int             `json:"code"`
		Data json.RawMessage `json:"data"`
	}
	if err := json.Unmarshal(answer, &envelope); err != nil {
		return nil, fmt.Errorf("read the answer of %s: %w", c.Server(), err)
	}
	if envelope.Code != 0 && envelope.Code != http.StatusOK {
		return nil, &StatusError{server: c.Server().String(), path: k.Path, Status: http.StatusOK, text: string(answer)}
	}
	return envelope.Data, nil
}

// Product returns the name and version of the server, if it reports them.
func (c *Client) Product(ctx context.Context) string {
	const unknown = "another kind of server"
	for _, path := range []string{"/nacos/v1/console/server/state", "/nacos/v3/admin/core/state", "/v3/console/server/state"} {
		answer, err := c.Read(ctx, http.MethodGet, path, nil)
		if err != nil {
			continue
		}
		var state struct {
			Version string                   `json:"version"`
			Data    struct{ Version string } `json:"data"`
		}
		if json.Unmarshal(answer, &state) != nil {
			continue
		}
		if version := cmp.Or(state.Version, state.Data.Version); version != "" {
			return "Nacos " + version
		}
	}
	return unknown
}

// explainOtherProduct converts the error of a server that is not Rollcall to one that names its
// product. command is the command that failed.
func (c *Client) explainOtherProduct(ctx context.Context, command string, err error) error {
	if !NotRollcall(err) || ctx.Err() != nil {
		return err
	}
	if c.IsRollcall(ctx) { // it would call itself Nacos
		return fmt.Errorf("%s is an older version of Rollcall, which lacks what `rollcall %s` needs; upgrade it", c.Server(), command)
	}
	product := c.Product(ctx)
	if !strings.HasPrefix(product, "Nacos ") {
		return err
	}
	return fmt.Errorf("%s is %s, and `rollcall %s` needs the operator API of Rollcall", c.Server(), product, command)
}
