// Package transports compares Rollcall's own servers for HTTP/1.1 and gRPC with net/http and grpc-go. Decisions 2 and 12
// in docs/decisions have the results.
//
//	go test ./test/transports -run '^$' -bench . -benchtime 2s -count 2
//
// Each server runs in a process of its own with one thread for Go code, so its figures include the kernel's work for it, and nothing
// of the client. The handlers of both sides decode the request and answer with the same constant bytes.
package transports
