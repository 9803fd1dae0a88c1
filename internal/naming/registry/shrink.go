package registry

// leastShrunk is the size below which a map is never replaced.
const leastShrunk = 64

// remove deletes key from m and returns the map to use from then on. A Go map keeps the memory of its largest size, so
// remove returns a new one when less than a quarter of the largest size is left. most points to that size, which the
// caller stores beside m.
func remove[K comparable, V any](m map[K]V, key K, most *int) map[K]V {
	*most = max(*most, len(m))
	delete(m, key)
	if *most < leastShrunk || 4*len(m) >= *most {
		return m
	}
	*most = len(m)
	smaller := make(map[K]V, len(m))
	for k, v := range m {
		smaller[k] = v
	}
	return smaller
}
