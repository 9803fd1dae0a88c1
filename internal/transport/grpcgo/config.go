package grpcgo

import (
	"errors"
	"fmt"
	"time"
)

// Config has the limits for connections.
type Config struct {
	MaxConns      int `config:"grpc.max-connections" help:"Maximum number of gRPC connections; 0 means no limit. Further connections get an error with the reason."`
	MaxConnsPerIP int `config:"grpc.max-connections-per-address" help:"Maximum number of gRPC connections of one client address; 0 means no limit."`
	// MaxMessageBytes is the limit of Nacos, 10 MiB, by default.
	MaxMessageBytes int `config:"grpc.max-message" unit:"bytes" help:"Maximum size of a gRPC message from a client."`
	// MaxStreams is the lowest number that HTTP/2 recommends. A client that needs more
	// waits for a free stream.
	MaxStreams int `config:"grpc.max-streams" help:"Maximum number of concurrent calls and streams of a gRPC connection."`
}

// DefaultConfig returns the default settings.
func DefaultConfig() Config {
	return Config{MaxConns: 50_000, MaxConnsPerIP: 20_000, MaxMessageBytes: 10 << 20, MaxStreams: 100}
}

// Validate reports all errors at once.
func (c Config) Validate() error {
	var faults []error
	check := func(ok bool, key string, value int, want string) {
		if !ok {
			faults = append(faults, fmt.Errorf("grpc.%s: %d: give %s", key, value, want))
		}
	}
	check(c.MaxConns >= 0, "max-connections", c.MaxConns, "0 or more")
	check(c.MaxConnsPerIP >= 0, "max-connections-per-address", c.MaxConnsPerIP, "0 or more")
	check(c.MaxMessageBytes >= 4<<10 && c.MaxMessageBytes <= 1<<30, "max-message", c.MaxMessageBytes, "4KiB to 1GiB")
	check(c.MaxStreams >= 8 && c.MaxStreams <= 1<<20, "max-streams", c.MaxStreams, "8 to 1048576")
	return errors.Join(faults...)
}

const (
	// readBuffer holds a few frames; reading a larger message costs more calls.
	readBuffer = 2 << 10
	// writeBuffer is grpc-go's default; only connections that write have one.
	writeBuffer = 32 << 10
	// window is HTTP/2's default. grpc-go would let it grow with the bandwidth, and
	// send a ping with nearly every call to measure that.
	window = 64<<10 - 1
	// maxHeaders limits the headers of one call, in bytes.
	maxHeaders = 64 << 10
	// handshakeTime is how long a client may take for its preface and settings.
	handshakeTime = 10 * time.Second
	// silence is after how long a connection is pinged, and pingAnswer how long the
	// client may take to answer. They find connections that broke without notice;
	// registered clients are probed much earlier.
	silence    = 2 * time.Minute
	pingAnswer = 20 * time.Second
	// minPing is the shortest interval between pings of a client. The SDKs for Go and
	// Python ping once a minute even without a stream, which grpc-go's default treats
	// as abuse.
	minPing = 5 * time.Second
	// lingerTime is how long a client may take to read the reason why its connection is
	// closed.
	lingerTime = time.Second
	// stopTime limits the wait for clients when the server stops.
	stopTime = time.Second
)
