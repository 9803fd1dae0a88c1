package ops

import (
	"errors"
	"io"
	"strings"
	"testing"
)

func TestCountedAsksAtTheEnd(t *testing.T) {
	for _, want := range []error{nil, errors.New("no memory")} {
		var size int64
		body := counted{r: strings.NewReader("backup"), atEnd: func(n int64) error {
			size = n
			return want
		}}
		if _, err := io.ReadAll(&body); !errors.Is(err, want) || size != 6 {
			t.Errorf("got the error %v and the size %d, want %v and 6", err, size, want)
		}
	}
}
