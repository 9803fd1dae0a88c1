// Package reconnect decides how long the instances of an ended gRPC connection wait for their client.
//
// A connection that ends is closed or detached. Closing removes its instances at once. A connection is detached if
// something other than its client may have ended it, and is then awaited. Three rules end that wait:
//
//  1. The deadline is the time to find a server, plus the SDK's time to register again ([End.Deadlines]).
//  2. No deadline falls due while the clients that were cut off together still return (group.go).
//  3. Time does not count while returns cannot be heard (timeline.go).
//
// [Waits] owns the awaited connections. The gRPC front-end, the leader and a restarted server tell it what has happened.
// The first two carry out its verdicts. [ProxyEnded] recognizes the end of a proxy.
//
// The package reads no clock and starts no goroutine.
package reconnect
