// Package push decides when subscribers are told about changes, for all protocols. It merges the
// changes of each service, reads the service's state once, and passes it to the [Sender] of each
// protocol.
//
// The first change of a quiet service is pushed at once. Then a merge window begins: further changes
// are collected and pushed when it ends. A window without changes makes the service quiet again. The
// first window lasts Config.MinWindow. Each further one is
//
//   - twice as long as the last if that collected several commands, up to 2/5 of Config.MaxWindow;
//   - half as long if it collected one;
//   - in any case ten times as long as the last push took, and within the two limits of [Config].
//
// For example, with the defaults and cheap pushes, a service that changes every 4 ms is pushed at 0,
// 10, 30, 70, 150 and 310 ms, and then every 200 ms. The last state of a service is always pushed, at
// most MaxWindow and one push after its change. The deregistration of the last provider of a service or protocol always
// waits that long, because the provider may be about to register again.
//
// No change is lost: a service is marked as pushed before its state is read, so a change during a push
// marks it again.
//
// Acknowledgements, retries and slow subscribers are the senders' concern. A sender can ask for another
// push to one subscriber with [Pusher.Schedule].
package push
