package httpd

import (
	"bytes"
	"strings"
	"testing"
)

// A string stays as it is when the next request overwrites the buffer from which it came.
func TestCopyOutlastsItsBuffer(t *testing.T) {
	var c copier
	for power := 1; power <= 2*keepBytes; power *= 2 {
		for _, size := range []int{power - 1, power, power + 1} {
			buffer := bytes.Repeat([]byte("a"), size)
			copied := c.copy(buffer)
			unescaped := c.unescape(buffer)

			next := shrink(buffer)
			clear(next[:cap(next)])
			c.copy([]byte("next"))

			want := strings.Repeat("a", size)
			if copied != want || unescaped != want {
				t.Errorf("%d bytes: the result of copy has changed: %t; that of unescape: %t", size, copied != want, unescaped != want)
			}
		}
	}
}
