package peer

import (
	"errors"
	"net"
)

// errClusterChanged ends a handshake in which this server has announced a cluster that is no longer its own.
var errClusterChanged = errors.New("this server has joined a cluster during the handshake")

// openConn returns the connection of a completed handshake, and remembers it for [Node.ClusterChanged]. raw carries
// conn, and ownCluster was this server's cluster before the handshake.
func (n *Node) openConn(raw, conn net.Conn, ownCluster string, other *hello) (*Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if now := n.cfg.Self().Cluster; now != ownCluster && now != other.Cluster {
		return nil, errClusterChanged
	}
	c := &Conn{Conn: conn, Peer: other.Identity, node: n}
	n.newest[other.ID] = other.Newest
	n.open[c] = raw
	return c, nil
}

// forget is called when a connection is closed.
func (n *Node) forget(c *Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.open, c)
}

// speaks reports whether a member has announced a version of the protocol in its latest handshake. Older connections
// prove nothing, because the member may since have gone back to the previous release.
func (n *Node) speaks(member string, version int) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.newest[member] >= version
}

// ClusterChanged must be called after the cluster in [Config].Self has changed. It closes the connections, in both
// directions, of all servers that have not announced the new cluster.
//
// Only the handshake compares clusters, and a server without one is compatible with all. Without this call, its
// connections would outlast its choice, and carry reports and proposals between two clusters.
func (n *Node) ClusterChanged() {
	n.mu.Lock()
	defer n.mu.Unlock()
	own := n.cfg.Self().Cluster
	for c, raw := range n.open {
		if c.Peer.Cluster != own {
			_ = raw.Close() // both sides notice, and the next handshake decides
			delete(n.open, c)
		}
	}
}
