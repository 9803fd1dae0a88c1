//go:build !linux

package consensus

// releasePages leaves the pages of a mapped file to the system.
func releasePages(uintptr, int64) {}
