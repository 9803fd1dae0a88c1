//go:build !unix

package socket

import (
	"math"
	"net"
	"syscall"
)

// Raw returns nil, because this system has no non-blocking calls here. Callers use the Read
// and Write of the connection.
func Raw(net.Conn) syscall.RawConn { return nil }

// Descriptor returns 0, because this system does not number its sockets in order.
func Descriptor(net.Conn) uint64 { return 0 }

// MaxDescriptors returns the largest number, because this system has no such limit.
func MaxDescriptors() uint64 { return math.MaxUint64 }

// readNow is never called, because Raw returns nil.
func readNow(int, []byte) (int, error) { return 0, errWouldBlock }

// writeNow is never called, because Raw returns nil.
func writeNow(int, []byte) (int, error) { return 0, nil }

func wakeMonitor() {}
