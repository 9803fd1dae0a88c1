package datadir

// access returns nil. On Windows, only the attempt to create a file shows whether it is
// allowed, and that would change dir.
func access(string) error { return nil }
