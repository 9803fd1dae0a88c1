// Package push decides when subscribers are told about changes, for all protocols. It merges
// the changes of each service, reads the service's state once, and passes it to the
// [Sender] of each protocol.
//
// The first change of a quiet service is pushed at once. Then a merge window begins: further
// changes are collected and pushed when it ends. The window is Config.MinWindow long at
// first. It doubles each time it has collected more than one change and halves when it has
// collected one. It is at least ten times as long as the last push took, and at most
// Config.MaxWindow. After a window without changes the service is quiet again. So the last
// state of a service is always pushed, at most MaxWindow and one push after its change.
//
// No change is lost: a service is marked as pushed before its state is read, so a change
// during a push marks it again.
//
// Acknowledgements, retries and slow subscribers are the senders' concern. A sender can ask
// for another push to one subscriber with [Pusher.Schedule].
package push
