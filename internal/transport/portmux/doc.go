// Package portmux lets HTTP/1.1 and gRPC share a port, with and without TLS.
//
// It detects the protocol from the first bytes of a connection: an HTTP/2 client begins with
// a fixed preface, a TLS client with a handshake record, and everything else is HTTP/1.1. The
// connection is then passed to the backend for its protocol, together with the bytes that
// were read. Detection never waits for more bytes than it needs.
//
// TLS ends here, so backends see decrypted connections. Within TLS, the protocol that was
// negotiated (ALPN) decides; for clients that offered none, the first bytes do.
//
// A PROXY header from a trusted proxy comes before everything else, including a handshake.
package portmux
