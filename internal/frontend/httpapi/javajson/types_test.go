package javajson

import (
	"math"
	"strconv"
	"testing"
)

func TestTypes(t *testing.T) {
	got, err := Append(nil, []any{
		Float(1), Float(0.1), Double(1e21), Double(0.1), Float(math.NaN()), Double(math.Inf(1)),
		List(nil, strconv.Itoa), List([]int{1}, strconv.Itoa), Array[int](nil),
	})
	if want := `[1.0,0.1,1000000000000000000000.0,0.1,0.0,0.0,[],["1"],[]]`; err != nil || string(got) != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}
