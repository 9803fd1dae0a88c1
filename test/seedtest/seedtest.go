// Package seedtest decides how many seeds a test with random steps runs.
package seedtest

// Count returns n, or a twentieth of n with the race detector, but at least 1. The detector makes a seed
// up to ten times as slow. It needs few seeds, because it also finds a race that has had no effect.
func Count(n int) int {
	return max(n/divisor, 1)
}
