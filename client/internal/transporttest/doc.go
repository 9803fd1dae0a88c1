// Package transporttest contains only tests, which run the gRPC transport against a real server.
//
// They cannot be in package grpcmode: `go mod tidy` also loads the tests of imported packages, so every user of the SDK
// would download the libraries of the server.
package transporttest
