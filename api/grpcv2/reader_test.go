package grpcv2

import (
	"bytes"
	"testing"
)

// TestPlainPrefix puts each byte at each position of a plain text.
func TestPlainPrefix(t *testing.T) {
	const size = 16
	for c := range 256 {
		for at := range size {
			text := bytes.Repeat([]byte(" #]\x7f"), size/4)
			text[at] = byte(c)
			want := size
			if c < ' ' || c == '"' || c == '\\' || c >= 0x80 {
				want = at
			}
			if got := plainPrefix(text); got != want {
				t.Errorf("plainPrefix(%q) = %d, want %d", text, got, want)
			}
		}
	}
}
