package cli

import (
	"net"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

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
		if err := conn.SetReadDeadline(time.Now().Add(patience)); err != nil {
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

func TestServeNotifiesSystemd(t *testing.T) {
	t.Parallel()
	path, receive := notifySocket(t)
	startServe(t, Process{Environ: []string{"NOTIFY_SOCKET=" + path}}, "--data-dir", t.TempDir())
	if got := receive(); got != "READY=1" {
		t.Errorf("got %q, want READY=1", got)
	}
}
