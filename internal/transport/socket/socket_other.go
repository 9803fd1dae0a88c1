//go:build !unix

package socket

import (
	"net"
	"syscall"
)

// Raw returns nil, because this system has no non-blocking calls here. Callers use the Read
// and Write of the connection.
func Raw(net.Conn) syscall.RawConn { return nil }

// readNow is never called, because Raw returns nil.
func readNow(int, []byte) (int, error) { return 0, errWouldBlock }

// writeNow is never called, because Raw returns nil.
func writeNow(int, []byte) (int, error) { return 0, nil }

func wakeMonitor() {}
