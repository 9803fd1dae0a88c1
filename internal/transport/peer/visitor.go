package peer

import (
	"context"
	"net"
)

// Visitor asks servers who they are. It belongs to no cluster and accepts no connections, so its questions have no
// effect on any membership. It is safe for concurrent use.
type Visitor struct{ node *Node }

// NewVisitor returns a visitor. security is nil only for networks inside one process.
func NewVisitor(network Network, security *Security) (_ *Visitor, err error) {
	n := &Node{open: map[*Conn]net.Conn{}, newest: map[string]int{}, ctx: context.Background(), cfg: Config{
		Network: network,
		Self:    func() Identity { return Identity{ID: "visitor"} },
		Admit:   func(Identity) error { return nil },
	}}
	if security != nil {
		if n.guard, err = newGuard(security); err != nil {
			return nil, err
		}
	}
	return &Visitor{n}, nil
}

// Resolve is like [Node.Resolve].
func (v *Visitor) Resolve(ctx context.Context, addresses []string) []string {
	return v.node.Resolve(ctx, addresses)
}

// Identify returns the identity of the server at address. Its errors are those of [Node.Dial].
func (v *Visitor) Identify(ctx context.Context, address string) (Identity, error) {
	conn, err := v.node.Dial(ctx, address, callStream)
	if err != nil {
		return Identity{}, err
	}
	_ = conn.Close() // the answer is complete
	return conn.Peer, nil
}
