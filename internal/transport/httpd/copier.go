package httpd

// copyChunk is how much memory a copier allocates at a time, in bytes. Short strings share it.
const copyChunk = 1 << 10

// copier copies strings out of the buffers that an Exchange reuses. It never writes to its memory
// twice, so the strings stay valid. The zero value is ready to use.
type copier struct {
	free []byte
}

// copy returns b as a string.
func (c *copier) copy(b []byte) string {
	if len(b) > keepBytes {
		return alias(b) // a buffer of this size is not reused; see shrink
	}
	return c.take(append(c.room(len(b)), b...))
}

// unescape returns b as a string, with valid %XX escapes and + decoded.
func (c *copier) unescape(b []byte) string {
	return c.take(appendUnescaped(c.room(len(b)), b))
}

// room returns an empty slice with a capacity of at least size.
func (c *copier) room(size int) []byte {
	if size > cap(c.free) {
		c.free = make([]byte, 0, max(size, copyChunk))
	}
	return c.free
}

// take returns what was appended to the result of room.
func (c *copier) take(b []byte) string {
	if len(b) == 0 {
		return "" // an empty slice would keep the chunk in memory
	}
	c.free = b[len(b):]
	if cap(b) > copyChunk {
		c.free = nil // later strings must not keep a long one in memory
	}
	return alias(b)
}
