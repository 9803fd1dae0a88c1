package h2

import (
	"context"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn/grpcconntest"
)

// The tests in this file look for published faults of other servers; see docs/internals/advisories.md.

const answered = "HTTP 200, status 0, 1 messages"

// uncancelable is an echo whose calls go on after their streams have ended.
type uncancelable struct{ *echo }

func (u uncancelable) Accept(grpcconn.Conn) grpcconn.Session { return u }

func (u uncancelable) Answer(ctx context.Context, p *grpcv2.Payload, m *grpcconn.Message) {
	u.echo.Answer(context.WithoutCancel(ctx), p, m)
}

// A call counts towards MaxStreams until its handler returns, whether the client resets the stream
// (GO-2023-2102, GO-2023-2153) or makes the server reset it (CVE-2025-55163).
func TestAdvisoryResetCallsStillCount(t *testing.T) {
	for name, reset := range map[string]func(r *grpcconntest.Raw, id uint32){
		"RST_STREAM":            func(r *grpcconntest.Raw, id uint32) { _ = r.WriteRSTStream(id, http2.ErrCodeCancel) },
		"WINDOW_UPDATE of 0":    func(r *grpcconntest.Raw, id uint32) { _ = r.WriteWindowUpdate(id, 0) },
		"a window too large":    func(r *grpcconntest.Raw, id uint32) { _ = r.WriteWindowUpdate(id, maxWindow) },
		"DATA after the end":    func(r *grpcconntest.Raw, id uint32) { _ = r.WriteData(id, true, nil) },
		"HEADERS after the end": func(r *grpcconntest.Raw, id uint32) { r.OpenAndEnd(id, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			e := &echo{hold: make(chan struct{})}
			defer close(e.hold)
			cfg := DefaultConfig()
			cfg.MaxStreams = 8
			s := newServer(cfg, uncancelable{e}, slog.New(slog.DiscardHandler))
			r := grpcconntest.DialRaw(t, grpcconntest.Serve(t, s).Address)
			for id := uint32(1); id < 50; id += 2 {
				sendCall(r, id, "Blocking", "{}")
				reset(r, id)
			}
			if !r.Fence() {
				t.Fatal(r.Ended)
			}
			if got := len(s.blocked); got != cfg.MaxStreams {
				t.Errorf("%d calls have begun, want %d", got, cfg.MaxStreams)
			}
		})
	}
}

// Behind a proxy, many clients share a connection and its table of headers. Odd headers of one call must
// neither end the connection nor keep later fields out of the table.
func TestAdvisoryHeadersAffectOnlyTheirCall(t *testing.T) {
	_, _, address := serve(t, nil)
	request := func(fields ...string) []hpack.HeaderField {
		return grpcconntest.Request(grpcconntest.UnaryPath, fields...)
	}
	filler := func(n int) []hpack.HeaderField {
		return slices.Repeat([]hpack.HeaderField{{Name: "filler", Value: strings.Repeat("x", 1<<10)}}, n)
	}
	for _, tt := range []struct {
		name   string
		fields []hpack.HeaderField
		want   string
	}{
		{"CVE-2023-1428: te", append(request("te", "x"), filler(9)...), "reset PROTOCOL_ERROR"},
		{"CVE-2023-1428: scheme", append(request(":scheme", "x"), filler(9)...), "HTTP 200, status 12"},
		{"CVE-2023-1428: statistics", append(request("grpclb_client_stats", "x"), filler(9)...), "HTTP 200, status 12"},
		{"CVE-2023-32731: too large", append(request(), filler(65)...), "HTTP 431, status 8"},
		{"CVE-2023-32732: no base64", request("trace-bin", "?!"), "HTTP 200, status 12"},
		{"CVE-2024-7246: malformed", request("trace", "\x00"), "reset PROTOCOL_ERROR"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := grpcconntest.DialRaw(t, address)
			// The last field enters the table. Status 12 shows that the server has read it.
			r.OpenAndEnd(1, append(tt.fields, hpack.HeaderField{Name: "grpc-encoding", Value: "gzip"}))
			r.OpenAndEnd(3, request("grpc-encoding", "gzip"))
			r.Call(5, "{}")
			got := []string{r.Wait(1).String(), r.Wait(3).String(), r.Wait(5).String()}
			if want := []string{tt.want, "HTTP 200, status 12", answered}; !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

// CVE-2023-33953: the server does not wait for the end of a huge string or of a padded number.
func TestAdvisoryEndlessField(t *testing.T) {
	_, _, address := serve(t, nil)
	for name, block := range map[string]string{
		"a value of 1 GiB": "\x00\x01a\x7f\x80\x80\x80\x80\x04",
		"a padded length":  "\x00\x01a\x7f" + strings.Repeat("\x80", 100),
	} {
		r := grpcconntest.DialRaw(t, address)
		r.Fence()
		_ = r.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte(block)})
		r.WaitEnd(t)
		if !slices.Contains(r.GoAway, http2.ErrCodeCompression) {
			t.Errorf("%s: got GOAWAY %v, want COMPRESSION_ERROR", name, r.GoAway)
		}
	}
}

// GO-2023-1571: a long name is not decoded again for each piece of its value. Allocated memory stands in for processor time.
func TestAdvisoryFieldInPieces(t *testing.T) {
	const nameBytes, pieces = 20 << 10, 500
	_, _, address := serve(t, nil)
	r := grpcconntest.DialRaw(t, address)
	r.Fence()
	block := r.Block(grpcconntest.Request(grpcconntest.UnaryPath, strings.Repeat("a", nameBytes), strings.Repeat("a", 2*pieces)))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_ = r.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block[:len(block)-pieces]})
	for rest := block[len(block)-pieces:]; len(rest) > 0; rest = rest[1:] {
		_ = r.WriteContinuation(1, len(rest) == 1, rest[:1])
	}
	_ = r.WriteData(1, true, grpcconntest.Message("T", "{}"))
	if got := r.Wait(1).String(); got != answered {
		t.Errorf("got %s, want %s", got, answered)
	}
	runtime.ReadMemStats(&after)
	if got, most := after.TotalAlloc-before.TotalAlloc, uint64(nameBytes*pieces/2); got > most {
		t.Errorf("allocated %d bytes, want at most %d", got, most)
	}
}
