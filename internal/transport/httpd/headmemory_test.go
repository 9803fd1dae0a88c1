package httpd

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// The memory of a head grows with its bytes, and counts for as long as the connection keeps its reader.
func TestLargeHeadsCount(t *testing.T) {
	long := "GET /ok?" + strings.Repeat("q", 200<<10)
	for _, tt := range []struct {
		name, sent string
		answers    int
		kind       budget.Kind
		want       int64
	}{
		{"small", long[:5<<10], 0, budget.Buffers, 2 * largeReaderBytes},
		{"large", long[:100<<10], 0, budget.Bodies, 4 * largeReaderBytes},
		{"larger", long, 0, budget.Bodies, 8 * largeReaderBytes},
		{"a request behind a large head", long + " HTTP/1.1\r\nHost: h\r\n\r\nG", 1, budget.Bodies, 8 * largeReaderBytes},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := internalServer(t, DefaultConfig(), (*Exchange).OK)
			_, client := serveOne(t, s)
			if _, err := io.WriteString(client, tt.sent); err != nil {
				t.Fatal(err)
			}
			for range tt.answers {
				read(t, client)
			}
			waittest.Until(t, "the head counts", func() bool { return s.inUse(tt.kind) == tt.want })
			_ = client.Close()
			waittest.Until(t, "the release of all memory", func() bool { return s.inUse(budget.Buffers)+s.inUse(budget.Bodies) == 0 })
		})
	}
}

// Nobody knows who sends an incomplete head, so large ones get only the memory of strangers.
func TestLargeHeadsOfStrangers(t *testing.T) {
	cfg := DefaultConfig()
	cfg.MaxBodyBytes = 1 << 20
	cfg.MaxBodyMemory = 16 * 4 * largeReaderBytes // the strangers at one address get a sixteenth, besides their largest request
	release := make(chan struct{})
	s := internalServer(t, cfg, func(x *Exchange) {
		if len(x.query) > 0 {
			select {
			case <-release:
			case <-t.Context().Done():
			}
		}
		x.OK()
	})
	s.router.hooks.Identify = func(*Exchange) string { return "" }
	send := func(query string) func() (*http.Response, []byte) {
		_, client := serveOne(t, s)
		_ = client.SetDeadline(time.Now().Add(time.Minute))
		if _, err := io.WriteString(client, "GET /ok?"+query+" HTTP/1.1\r\nHost: h\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		return func() (*http.Response, []byte) { return read(t, client) }
	}
	long := strings.Repeat("q", 200<<10)
	first := send(long)
	waittest.Until(t, "the first request is handled", func() bool { return s.inUse(budget.Work) > 0 })
	if resp, body := send(long)(); resp.StatusCode != 503 || !strings.Contains(string(body), "http.max-body-memory") {
		t.Errorf("the second large head: got %d %s, want 503 with the setting", resp.StatusCode, body)
	}
	if resp, _ := send("")(); resp.StatusCode != 200 {
		t.Errorf("a small head: got %d, want 200", resp.StatusCode)
	}
	close(release)
	if resp, _ := first(); resp.StatusCode != 200 {
		t.Errorf("the first large head: got %d, want 200", resp.StatusCode)
	}
}
