package grpcapi

import (
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
)

// Config sets how long clients may be silent.
type Config struct {
	// ProbeAfter is 20 s in Nacos. SDKs check their connection every 5 s.
	ProbeAfter time.Duration `config:"grpc.probe-after" scope:"member" help:"How long a gRPC client may be idle before the server sends a liveness probe."`
	// ProbeTimeout is 5 s in Nacos.
	ProbeTimeout time.Duration `config:"grpc.probe-timeout" scope:"member" help:"How long a gRPC client may take to answer a liveness probe. After that, the server closes the connection and removes the client's instances."`
	// SetupTimeout is ours: Nacos keeps such connections for ever.
	SetupTimeout time.Duration `config:"grpc.setup-timeout" scope:"member" help:"How long a new gRPC connection may stay open without a setup request or any other call."`
}

// DefaultConfig returns the times of Nacos.
func DefaultConfig() Config {
	return Config{ProbeAfter: 20 * time.Second, ProbeTimeout: 5 * time.Second, SetupTimeout: time.Minute}
}

// Validate reports all faults at once.
func (c Config) Validate() error {
	var faults []error
	for _, t := range []struct {
		key   string
		value time.Duration
		least time.Duration
	}{
		// SDKs call every 5 s, so less would send a probe to every client all the time.
		{"probe-after", c.ProbeAfter, 6 * time.Second},
		{"probe-timeout", c.ProbeTimeout, time.Second},
		{"setup-timeout", c.SetupTimeout, 10 * time.Second},
	} {
		if t.value < t.least || t.value > time.Hour {
			faults = append(faults, fmt.Errorf("grpc.%s: %v is not between %v and 1h", t.key, t.value, t.least))
		}
	}
	return errors.Join(faults...)
}

const (
	// tick is how often silent clients and unanswered requests are checked.
	tick = reconnect.Tick
	// ackTimeout is how long a client may take to acknowledge a push. Source: Nacos
	// PushConstants.DEFAULT_PUSH_TASK_TIMEOUT.
	ackTimeout = 5 * time.Second
	// retryDelay is how long after a failed push it is repeated. It doubles with each failure,
	// up to retryMax. Source: DEFAULT_PUSH_TASK_RETRY_DELAY.
	retryDelay = time.Second
	retryMax   = 30 * time.Second
	// welcomeDelay is how long after a new subscription the client is pushed the current state.
	// Source: DEFAULT_PUSH_TASK_DELAY.
	welcomeDelay = 500 * time.Millisecond
	// stuckMax is how long a client that makes calls may leave its stream unread. Source:
	// Nacos, 300 s.
	stuckMax = 5 * time.Minute
	// resetTimeout is how long a client may take to answer a ConnectResetRequest. Source:
	// recorded, 3 s.
	resetTimeout = 3 * time.Second
	// repeatedCheck is the time between two health checks of an unregistered client
	// after which it gets another error code; see [call.refuseUnregistered]. SDKs check
	// every 5 s.
	repeatedCheck = 4 * time.Second
)
