//go:build !linux

package process

import "time"

// Machine returns "" because it is only implemented for Linux.
func Machine() string { return "" }

// Stolen returns 0 because it is only implemented for Linux.
func Stolen() time.Duration { return 0 }
