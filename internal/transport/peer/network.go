package peer

import (
	"context"
	"net"
)

// Network opens connections. Servers use [TCP]; tests use a simulated network.
type Network interface {
	// Listen opens a listener, which the caller must close.
	Listen(ctx context.Context, address string) (net.Listener, error)
	// Dial returns when the connection is open or ctx has ended.
	Dial(ctx context.Context, address string) (net.Conn, error)
}

// Resolver is a [Network] on which a name can stand for several hosts.
type Resolver interface {
	// LookupHost returns the addresses of a name. It blocks until it has them or ctx ends.
	LookupHost(ctx context.Context, name string) ([]string, error)
}

// TCP is a [Network] that uses the operating system's TCP sockets.
type TCP struct{}

// Listen implements [Network].
func (TCP) Listen(ctx context.Context, address string) (net.Listener, error) {
	var l net.ListenConfig
	return l.Listen(ctx, "tcp", address)
}

// Dial implements [Network].
func (TCP) Dial(ctx context.Context, address string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", address)
}

// LookupHost implements [Resolver].
func (TCP) LookupHost(ctx context.Context, name string) ([]string, error) {
	return net.DefaultResolver.LookupHost(ctx, name)
}

// Resolve replaces each host:port whose name stands for several hosts by the addresses of all of
// them. Others are kept; if their name is unknown, dialing them returns that error.
func (n *Node) Resolve(ctx context.Context, addresses []string) []string {
	resolver, ok := n.cfg.Network.(Resolver)
	if !ok {
		return addresses
	}
	var all []string
	for _, address := range addresses {
		name, port, _ := net.SplitHostPort(address)
		hosts, err := resolver.LookupHost(ctx, name)
		if err != nil || len(hosts) < 2 {
			all = append(all, address)
			continue
		}
		for _, host := range hosts {
			all = append(all, net.JoinHostPort(host, port))
		}
	}
	return all
}
