package httpd

import (
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// TestWorkEndsWhenClientLeaves checks that a request stops waiting for memory, and stops computing,
// when its connection is closed.
func TestWorkEndsWhenClientLeaves(t *testing.T) {
	computing := make(chan struct{})
	s := internalServer(t, DefaultConfig(), func(x *Exchange) {
		if !x.Reserve(budget.DefaultWork) {
			return
		}
		_ = budget.Compute(x.Context(), budget.Long, func() error {
			close(computing)
			<-x.Context().Done()
			return nil
		})
	})
	first := requestWithoutReading(t, s, "")
	<-computing
	second := requestWithoutReading(t, s, "")
	waittest.Until(t, "the second request", func() bool { return s.budget.Usage()[budget.Work].Waiting == 1 })
	_ = second.Close()
	waittest.Until(t, "the end of its wait", func() bool { return s.budget.Usage()[budget.Work].Waiting == 0 })
	_ = first.Close()
	waittest.Until(t, "the end of the computation", func() bool { return s.inUse(budget.Work) == 0 })
}

// TestConnectionStaysOpenAfterLargeWork checks that watching a connection loses no later request.
func TestConnectionStaysOpenAfterLargeWork(t *testing.T) {
	s := internalServer(t, DefaultConfig(), func(x *Exchange) {
		if x.Reserve(1 << 20) {
			x.OK()
		}
	})
	client := requestWithoutReading(t, s, "")
	for n := range 20 {
		if n > 0 {
			_, _ = io.WriteString(client, "GET /ok HTTP/1.1\r\nHost: h\r\n\r\n") // read reports a closed connection
		}
		if resp, body := read(t, client); resp.StatusCode != 200 || resp.Close {
			t.Fatalf("got %d %q, close %v", resp.StatusCode, body, resp.Close)
		}
	}
}

func TestLongTexts(t *testing.T) {
	texts := []string{"short", strings.Repeat("<中\"😀\n\u2028", 30_000), "", strings.Repeat("x", LongTextBytes)}
	s := internalServer(t, DefaultConfig(), func(x *Exchange) {
		var shown []string
		for _, text := range texts {
			shown = append(shown, x.LongText(text))
		}
		body, _ := json.Marshal(shown)
		if len(body) > 200 {
			t.Errorf("the encoded answer has %d bytes", len(body))
		}
		x.JSON(200, body)
	})
	want, _ := json.Marshal(texts)
	if resp, body := read(t, requestWithoutReading(t, s, "")); resp.StatusCode != 200 || string(body) != string(want) {
		t.Errorf("got %d with %d bytes, want the %d bytes of encoding/json", resp.StatusCode, len(body), len(want))
	}
}
