// Package program has what all commands share: the inputs and outputs of the process, the
// errors that decide the exit code, and the form of arguments and help.
package program

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
)

// Process holds the inputs and outputs of a process. Tests provide their own.
type Process struct {
	Args    []string // without the name of the program
	Environ []string // NAME=value
	Stdin   io.Reader
	Stdout  io.Writer
	Stderr  io.Writer
	// Signals delivers SIGINT, SIGTERM and SIGHUP. It may be nil.
	Signals <-chan os.Signal
	// Zone is the time zone of the machine; nil for UTC.
	Zone *time.Location
	// SDKTimeout replaces the default timeout of SDK requests in tests, which run on busy
	// machines.
	SDKTimeout time.Duration
	// GRPCPort is the gRPC port of all servers in tests; 0 for the HTTP port plus 1000.
	GRPCPort uint16
	// Dial opens the connections to servers in tests with simulated time; nil for TCP.
	Dial DialFunc
}

// DialFunc opens a connection, as [net.Dialer.DialContext] does.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// Getenv returns the value of an environment variable, or an empty text.
func (p *Process) Getenv(name string) string {
	for _, entry := range p.Environ {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return ""
}

// ErrReported makes the exit code 1 without another message: the command has already printed
// why it failed.
var ErrReported = errors.New("already reported")

// ErrDiffers makes the exit code 3 without a message: the command has printed differences.
var ErrDiffers = errors.New("there are differences")

// UsageError marks an error that the user made in arguments or settings.
type UsageError struct{ Err error }

func (e *UsageError) Error() string { return e.Err.Error() }

func (e *UsageError) Unwrap() error { return e.Err }

// UntilSignal returns a context that ends with the first signal, and a function that stops
// its goroutine and waits for it.
func UntilSignal(parent context.Context, signals <-chan os.Signal) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(parent)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		select {
		case s := <-signals:
			cancel(fmt.Errorf("stopped by %v", s))
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil); <-ended }
}

// Usagef returns a [UsageError] with a formatted text.
func Usagef(format string, args ...any) error { return &UsageError{fmt.Errorf(format, args...)} }

// CheckLimit returns a [UsageError] if the value of the flag --limit is not positive.
func CheckLimit(limit int) error {
	if limit < 1 {
		return Usagef("--limit must be at least 1, got %d", limit)
	}
	return nil
}

// Completer returns a function for shell completion that calls complete with p.
func Completer(p *Process, complete func(*Process, *cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return complete(p, cmd, args, typed)
	}
}

// LockedWriter serializes writes, so that log lines and other output do not mix.
type LockedWriter struct {
	mu sync.Mutex
	W  io.Writer
}

func (l *LockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.W.Write(p)
}
