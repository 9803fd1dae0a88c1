package serve

import (
	"context"
	"net"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

func TestNotifyStart(t *testing.T) {
	t.Parallel()
	path, receive := notifySocket(t)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	never := make(chan struct{})
	if err := notifyStart(ended, filepath.Join(path, "missing"), never, time.Hour); err != nil {
		t.Errorf("a server that ended before it was ready: got the error %v, want no message", err)
	}
	if err := notifyStart(t.Context(), path, never, time.Nanosecond); err != nil {
		t.Fatal(err)
	}
	if got := receive(); got != "READY=1" {
		t.Errorf("after the limit: got %q, want READY=1", got)
	}
}

// notifySocket opens a socket as systemd does, and returns its path and a function that waits for
// a message.
func notifySocket(t *testing.T) (path string, receive func() string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("systemd runs on Linux")
	}
	path = filepath.Join(t.TempDir(), "socket")
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return path, func() string {
		t.Helper()
		if err := conn.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		message := make([]byte, 100)
		n, err := conn.Read(message)
		if err != nil {
			t.Fatal(err)
		}
		return string(message[:n])
	}
}
