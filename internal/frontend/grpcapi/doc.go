// Package grpcapi serves clients of Nacos 2.x and 3.x over gRPC: it tracks their
// connections, answers their calls and pushes changes to them. Package grpcv2 has the message
// formats, package h2 the connections, and packages naming and configs
// the rules. The files configs*.go serve configurations.
//
// A client usually is one connection. It registers with a ConnectionSetupRequest on its
// stream. Its instances and subscriptions last as long as the connection. A client that is
// silent is sent a ClientDetectionRequest, and evicted if it does not answer.
//
// Messages to a client are kept as state, not in a queue: when the client has read a message,
// the transport asks for the next one, and a push carries the newest state of its service. So
// a slow client delays nobody and needs little memory. A busy server sends the pushes of each
// client in batches; see pushPace.
//
// Locks are taken in this order: fuzzies.mu, fuzzy.mu, serviceWatches.changing, client.mu,
// sharedConn.mu, API.mu, then those of the registry or of the configurations. The registry calls [API.Emit] while it
// holds its own locks; Emit takes only fuzzies.changing.
package grpcapi
