// Package reconnect decides how long the instances of an ended gRPC connection wait for their client.
//
// A connection that ends is closed or detached. Closing removes its instances at once. A connection is detached if
// something else than its client may have ended it: its instances then stay until a deadline. [Decide] makes that
// choice for the front-end, the leader and a restarted server. [ProxyEnded] recognizes the end of a proxy, and [Clock]
// measures the waits.
package reconnect
