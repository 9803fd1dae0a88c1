// Package h2 is a gRPC server transport over HTTP/2 (RFC 9113). It serves the two
// methods of the Nacos protocol and grpc.health.v1, and passes messages to a
// transport.Handler without reading them. Connections arrive decrypted: TLS ends in
// package portmux.
//
// The package is built for thousands of connections that are idle most of the time.
// Each connection has one goroutine, which reads frames and answers calls that do not
// block. While no data arrives it holds no buffer.
//
// Streams have no goroutine. A stream with something to send joins the send queue of its
// connection, and one goroutine at a time drains that queue into the socket: the
// connection's own one while it reads, otherwise one of a few writers that all
// connections share. If the socket is full, a temporary goroutine takes over.
//
// Only a second set of writers asks the handler for bulk messages. They yield the processor every
// few milliseconds, so that under overload calls are answered first and bulk messages wait. Calls yield in the
// same way to health checks, to HTTP and to the messages of other members; see intake.
//
// golang.org/x/net/http2 and hpack parse frames and headers. Frames to the client are
// built here, with headers that use no dynamic table.
//
// All that a client can make the server hold or do is bounded: connections, streams,
// headers, messages, memory for partial messages, frames that carry no message, unsent
// output, and time.
package h2
