package httpd

import (
	"io"
	"net"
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
	cfg.MaxBodyMemory = 16 * 7 * largeReaderBytes // the strangers at one address get a sixteenth, besides their largest request
	s := internalServer(t, cfg, func(x *Exchange) {
		if x.query == "" {
			x.OK()
			return
		}
		<-t.Context().Done()
	})
	s.router.hooks.Identify = func(*Exchange) string { return "" }
	send := func(text string) net.Conn {
		_, client := serveOne(t, s)
		_ = client.SetDeadline(time.Now().Add(time.Minute))
		if _, err := io.WriteString(client, text); err != nil {
			t.Fatal(err)
		}
		return client
	}
	const end = " HTTP/1.1\r\nHost: h\r\n\r\n"
	long := "GET /ok?" + strings.Repeat("q", 200<<10)
	for n := range int64(3) {
		send(long + end)
		waittest.Until(t, "a complete head is handled, and leaves the share of strangers", func() bool {
			return s.inUse(budget.Work) == (n+1)*budget.DecodeFactor*(200<<10)
		})
	}
	first := send(long)
	waittest.Until(t, "the incomplete head counts", func() bool { return s.inUse(budget.Bodies) == 4*8*largeReaderBytes })
	second := send(long)
	if resp, _ := read(t, send("GET /ok"+end)); resp.StatusCode != 200 {
		t.Errorf("a small head: got %d, want 200", resp.StatusCode)
	}
	// The server refuses the second head. On a slow machine, the first has stalled by then, and is disconnected instead.
	answers := make(chan string, 2)
	for _, client := range []net.Conn{first, second} {
		go func() {
			text, _ := io.ReadAll(client)
			answers <- string(text)
		}()
	}
	if answer := <-answers; answer != "" && !(strings.HasPrefix(answer, "HTTP/1.1 503") && strings.Contains(answer, "http.max-body-memory")) {
		t.Errorf("got %q, want 503 with the setting", answer)
	}
	_, _ = first.Close(), second.Close()
	<-answers
}
