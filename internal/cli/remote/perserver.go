package remote

import "net/url"

// PerServer returns one client for each server. These clients may call [Client.Submit] concurrently with c and with
// each other.
func (c *Client) PerServer() []*Client {
	clients := make([]*Client, len(c.Servers))
	for n, server := range c.Servers {
		single := *c
		single.Servers = []*url.URL{server}
		if c.Login != nil {
			single.Login = new(*c.Login)
		}
		clients[n] = &single
	}
	return clients
}
