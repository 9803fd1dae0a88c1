package table

import (
	"strings"
	"testing"
)

// Headings are shared between commands, so row must not write to its argument.
func TestRowKeepsItsCells(t *testing.T) {
	cells := []string{"a\x1b", "b"}
	var out strings.Builder
	Row(&out, cells...)
	if out.String() != "a\uFFFD\tb\n" || cells[0] != "a\x1b" {
		t.Errorf("row wrote %q and left the cells %q", out.String(), cells)
	}
}
