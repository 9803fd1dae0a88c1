package remote

import (
	"context"
	"errors"
	"net/url"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/internal/tools/admin"
)

// tagLabel is the label with which a gRPC client asks for a tagged release.
const tagLabel = "Vipserver-Tag"

// readAsClient is an [admin.ClientReader]. The audience is a property of a connection, so each call
// has its own.
func (s *shared) readAsClient(ctx context.Context, key admin.Key, as admin.Audience) (content, dataKey string, err error) {
	c, err := s.session(ctx)
	if err != nil {
		return "", "", err
	}
	if c.Login != nil {
		c.Login = &Login{Token: c.Login.Token} // the SDK need not log in again
	}
	options := append(c.SDKOptions(rollcall.GRPC, c.Servers), rollcall.WithLocalIP(as.IP), rollcall.WithTimeout(c.timeout))
	if as.Tag != "" {
		options = append(options, rollcall.WithLabels(map[string]string{tagLabel: as.Tag}))
	}
	sdk, err := configs.New(options...)
	if err != nil {
		return "", "", err
	}
	defer sdk.Close()
	config, err := sdk.Get(ctx, configs.Key(key))
	if errors.Is(err, rollcall.ErrNotFound) {
		return "", "", nil
	}
	return config.Content, config.DataKey, err
}

// Node returns a client that asks only one of the servers of c.
func (c *Client) Node(server *url.URL) *Client {
	node := c.clone()
	node.Servers = []*url.URL{server}
	return &node
}
