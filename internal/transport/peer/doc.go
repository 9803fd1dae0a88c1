// Package peer connects the members of a cluster. Each member listens on one TCP port.
// All connections are encrypted and require proof of membership.
//
// A connection starts with a TLS 1.3 handshake. Each side then proves that it has the
// cluster's secret, a certificate of the cluster's own CA, or both, before any message
// is read. After that both sides exchange one hello message each, with their identity
// and the purpose of the connection. A member of another cluster, with an unsupported
// version or with a copied data directory is refused at this point, with a one-line
// reason.
//
// The package does not interpret the messages that follow. Raft messages use streams
// of their own, and so do the short questions of [Node.Ask] and the messages of a [Line].
// All others are HTTP requests, see [Node.Call].
package peer
