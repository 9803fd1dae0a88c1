// Package hosts selects and encodes the instances of a service for clients of 2.x and
// later, over HTTP and gRPC. The JSON is encoded once for each view and filter, and shared by
// all answers and pushes.
//
// The front-ends add the rest of the answer around it. All functions are safe for concurrent
// use.
package hosts
