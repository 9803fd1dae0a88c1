// Package grpcgo is a gRPC server transport that uses grpc-go. Like package h2 it
// implements package transport. The server uses h2; benchmarks and tests compare the
// two, and grpcgo could replace h2.
//
// Its settings differ from grpc-go's defaults for thousands of connections that are
// idle most of the time: small read buffers, shared write buffers and fixed
// flow-control windows. Package grpcv2 encodes and decodes messages without copies, and
// the memory of sent messages is reused.
package grpcgo
