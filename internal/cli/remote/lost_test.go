package remote

import (
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"
)

// The error for a server that goes away depends on whether net/http's reader or its writer
// notices first.
func TestConnectionLost(t *testing.T) {
	tests := []struct {
		name string
		err  error
		want bool
	}{
		{"reset", &net.OpError{Op: "read", Err: syscall.ECONNRESET}, true},
		{"broken pipe", &net.OpError{Op: "write", Err: syscall.EPIPE}, true},
		{"end before the answer", io.EOF, true},
		{"end within the answer", io.ErrUnexpectedEOF, true},
		{"write after the reader saw the end", &net.OpError{Op: "write", Err: net.ErrClosed}, true},
		{"end before the request", errors.New("http: server closed idle connection"), true},
		{"other protocol", fmt.Errorf("malformed HTTP response: %w", io.EOF), false},
		{"refused", &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, false},
		{"no error", nil, false},
	}
	for _, tt := range tests {
		if got := ConnectionLost(tt.err); got != tt.want {
			t.Errorf("%s: got %t, want %t", tt.name, got, tt.want)
		}
	}
}
