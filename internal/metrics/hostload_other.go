//go:build !linux

package metrics

// readMachine is not implemented on this system.
func readMachine() (sample, bool) { return sample{}, false }
