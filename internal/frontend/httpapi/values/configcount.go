package values

// ConfigCount returns the number of configurations in a namespace.
type ConfigCount func(namespace string) int

// Of calls c. It returns 0 if c is nil.
func (c ConfigCount) Of(namespace string) int {
	if c == nil {
		return 0
	}
	return c(namespace)
}
