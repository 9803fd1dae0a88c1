package h2

import (
	"errors"
	"fmt"
	"time"
)

// Config has the limits for connections.
type Config struct {
	MaxConns      int `config:"grpc.max-connections" scope:"member" help:"Maximum number of gRPC connections; 0 means no limit. Further connections get an error with the reason." reload:"true"`
	MaxConnsPerIP int `config:"grpc.max-connections-per-address" scope:"member" help:"Maximum number of gRPC connections of one client address; 0 means no limit." reload:"true"`
	// MaxMessageBytes is the limit of Nacos, 10 MiB, by default.
	MaxMessageBytes int `config:"grpc.max-message" scope:"member" unit:"bytes" help:"Maximum size of a gRPC message from a client."`
	// MaxMessageMemory limits the memory of incomplete messages over 64 KiB. A message beyond
	// it ends its call with RESOURCE_EXHAUSTED.
	MaxMessageMemory int64 `config:"grpc.max-message-memory" scope:"member" unit:"bytes" help:"Maximum memory for all large gRPC messages that are received at the same time."`
	// MaxStreams is the lowest number that HTTP/2 recommends. A client that needs more
	// waits for a free stream.
	MaxStreams int `config:"grpc.max-streams" scope:"member" help:"Maximum number of concurrent calls and streams of a gRPC connection."`
	// Keepalive finds connections that broke without notice. Registered clients are probed much
	// earlier; see grpcapi.Config.
	Keepalive time.Duration `config:"grpc.keepalive" scope:"member" help:"How long a gRPC connection may be idle before the server sends an HTTP/2 ping. The server closes the connection if nothing arrives for another 20 s."`
}

// DefaultConfig returns the default settings.
func DefaultConfig() Config {
	return Config{
		MaxConns: 50_000, MaxConnsPerIP: 20_000, MaxMessageBytes: 10 << 20, MaxMessageMemory: 256 << 20, MaxStreams: 100,
		Keepalive: 2 * time.Minute,
	}
}

// Validate reports all errors at once.
func (c Config) Validate() error {
	var faults []error
	check := func(ok bool, key string, value any, want string) {
		if !ok {
			faults = append(faults, fmt.Errorf("grpc.%s: %v: give %s", key, value, want))
		}
	}
	check(c.MaxConns >= 0, "max-connections", c.MaxConns, "0 or more")
	check(c.MaxConnsPerIP >= 0, "max-connections-per-address", c.MaxConnsPerIP, "0 or more")
	check(c.MaxMessageBytes >= 4<<10 && c.MaxMessageBytes <= 1<<30, "max-message", c.MaxMessageBytes, "4KiB to 1GiB")
	check(c.MaxMessageMemory >= 1<<20, "max-message-memory", c.MaxMessageMemory, "1MiB or more")
	check(c.MaxStreams >= 8 && c.MaxStreams <= 1<<20, "max-streams", c.MaxStreams, "8 to 1048576")
	check(c.Keepalive >= 10*time.Second && c.Keepalive <= 24*time.Hour, "keepalive", c.Keepalive, "10s to 24h")
	return errors.Join(faults...)
}

const (
	// recvWindow is how much DATA a client may send ahead, per stream and in total:
	// HTTP/2's default, which needs no SETTINGS. Received data is processed at once.
	recvWindow = 64<<10 - 1
	// defaultWindow is how much DATA may be sent before the client's SETTINGS arrive.
	defaultWindow = 64<<10 - 1
	// maxFrame is the largest frame that is read or sent: the smallest maximum of HTTP/2, so
	// that the client's setting does not matter.
	maxFrame = 16 << 10
	// maxHeaders limits the header list of a request (by HTTP/2's definition of its
	// size) and its encoded form, in bytes.
	maxHeaders = 64 << 10
	// chunkBytes is how much output is collected for one write. The last frame may
	// exceed it.
	chunkBytes = 32 << 10
	// maxBlocked limits the calls of all connections that may block, whether they are queued or running.
	// A connection with a further one waits.
	maxBlocked = 4096
	// maxQueued limits the queued calls that do not block in the same way. They have their own limit so that
	// a look-up does not wait for publishes that wait for the disk.
	maxQueued = 4096
	// maxStatusText bounds the text of a status, in bytes; more is cut off.
	maxStatusText = 1024
	// goAwayText bounds the text of a GOAWAY, in bytes; more is cut off.
	goAwayText = 256
)

// times are the limits in time.
type times struct {
	// sweep is how often the other limits are checked, and the precision of the coarse
	// clock.
	sweep time.Duration
	// partial is how long a client may take for a complete frame, a complete header
	// block, or the preface and its settings.
	partial time.Duration
	// write is how long a client may leave output unread without any progress.
	write time.Duration
	// message is how long messages over 64 KiB may take to arrive.
	message time.Duration
	// silence is the idle time after which a connection is pinged. answer is how long the client
	// may take to answer the ping.
	silence, answer time.Duration
	// linger is how long a client may take to read the reason why its connection is
	// closed. stop limits the wait for all clients when the server stops.
	linger, stop time.Duration
}

func defaultTimes(keepalive time.Duration) times {
	return times{
		sweep: time.Second, partial: 10 * time.Second, write: 30 * time.Second, message: time.Minute,
		silence: keepalive, answer: 20 * time.Second, linger: time.Second, stop: time.Second,
	}
}
