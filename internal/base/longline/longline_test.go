package longline

import (
	"bufio"
	"errors"
	"io"
	"strings"
	"testing"
)

func TestAppend(t *testing.T) {
	const size = 16
	lines := []string{"\n", "a\n", strings.Repeat("b", size-1) + "\n", strings.Repeat("c", size) + "\n", strings.Repeat("d", 3*size)}
	r := bufio.NewReaderSize(strings.NewReader(strings.Join(lines, "")), size)
	for i, want := range lines {
		got, err := Append([]byte(">"), r)
		if string(got) != ">"+want || errors.Is(err, io.EOF) != (i == len(lines)-1) {
			t.Errorf("got %q with error %v, want %q", got, err, ">"+want)
		}
	}
}
