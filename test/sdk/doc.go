// Package sdk tests the Go SDK with real servers, over each protocol, and with faults of servers
// and networks. It contains only tests.
//
// # Guarantees
//
// These tests and those of package client check the following, in addition to the faults that docs/sdk.md
// lists:
//
//   - The client retries an unreachable server at least every 5 s, and waits for one that is starting. It
//     falls back from gRPC to HTTP within 4 s, and logs in at most every 5 s.
//   - The client keeps its servers while the address server fails, and resolves their names for each
//     connection. It never takes a proxy's 404 for an empty service.
//   - Duplicate or reordered pushes and wrong clocks lose no change. Damaged UDP packets are counted and
//     dropped, and a packet from an unknown sender only causes a look-up.
//   - Requests for one instance never overtake each other. Rapid updates are merged, and a second
//     registration replaces the first.
//   - A disk fault causes one warning. Credentials and metadata are never logged.
//   - Close returns within a second, even if it is called twice or from a callback. Only callbacks that hang
//     outlive it.
//   - Clients share no state and register no protobuf types, so they can run beside each other and beside the
//     SDK of Nacos.
//
// The tests of a 60 s outage and of the Nacos SDK need ROLLCALL_SLOW_TESTS=1. The test of a full disk needs
// root on Linux.
//
// # Why the SDK is in the main module
//
// A program that imports the SDK compiles seven other modules; "go test ./test/sdk -run Modules -v" checks
// that. A module of its own would save only one. It would also need a module for api, and either three
// releases in order or a replace directive, which breaks "go install".
//
// The cost is that the server's library versions are minimum versions for the SDK's users. If that causes
// trouble, api and client can become modules without a change of import paths.
package sdk
