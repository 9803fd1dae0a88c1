// Package udppush sends changes to clients of Nacos 0.9 and 1.x over UDP and receives their
// acknowledgements.
//
// A [Sender] is the push.Sender of UDP subscribers. Its outbox holds at most one packet per
// subscriber: a newer packet replaces one that has not been sent. Services take turns, and
// sending is paced so that the socket buffers of both sides suffice. A packet without an
// acknowledgement is sent again after ten seconds and given up ten seconds later, unless a
// newer packet to the same subscriber has replaced it.
//
// [Admission] decides where packets may go: to the address that the client calls from, or to
// a range that the operator allows. So nobody can direct traffic at other hosts.
//
// The v1 API makes the payloads, and package push decides when to push.
package udppush
