package table

import "testing"

func TestPrintableReplacesChangesOfDirection(t *testing.T) {
	got := Printable("a\u202eb\u2066c\x1b订单")
	if want := "a\ufffdb\ufffdc\ufffd订单"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
