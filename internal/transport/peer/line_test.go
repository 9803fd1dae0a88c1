package peer

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"slices"
	"testing"
	"time"
)

// linePair is a line from the node "a" to the node "b".
type linePair struct {
	*Line
	a, b    *Node
	arrived chan string
}

// openLine opens two nodes. "b" refuses the message "no", and answers "hang" only when it is closed.
func openLine(t *testing.T) *linePair {
	t.Helper()
	security := &Security{Secret: secret}
	b, err := Open(t.Context(), "127.0.0.1:0", Config{
		Network: TCP{}, Security: security, Self: func() Identity { return Identity{ID: "b"} }, Admit: func(Identity) error { return nil },
	}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	p := &linePair{a: member(t, Identity{ID: "a"}, security), b: b, arrived: make(chan string, 16)}
	b.HandleLine("test", func(ctx context.Context, from Identity, message []byte) bool {
		p.arrived <- from.ID + ":" + string(message)
		if string(message) == "hang" {
			<-ctx.Done()
		}
		return string(message) != "no"
	})
	b.Start()
	t.Cleanup(func() { _ = b.Close() })
	p.Line = p.a.NewLine("test")
	return p
}

// meet opens another connection, from which "a" learns that "b" speaks the version newest.
func (p *linePair) meet(t *testing.T, newest int) {
	t.Helper()
	conn, err := p.a.Dial(t.Context(), p.b.Addr().String(), callStream)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.a.openConn(conn, conn, "", &hello{Identity: conn.Peer, Newest: newest}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
}

// dial starts an attempt to connect, and reports whether it has succeeded.
func (p *linePair) dial() bool {
	c := p.connect(route{address: p.b.Addr().String(), member: "b"})
	for c.conn.Load() == nil && c.ctx.Err() == nil { // the handshake has a timeout
		time.Sleep(time.Millisecond)
	}
	return c.conn.Load() != nil
}

func (p *linePair) send(ctx context.Context, message string) bool {
	return p.Send(ctx, p.b.Addr().String(), "b", []byte(message))
}

func connectedLine(t *testing.T) *linePair {
	t.Helper()
	p := openLine(t)
	p.meet(t, newestVersion)
	if !p.dial() {
		t.Fatal("the line does not connect")
	}
	return p
}

func TestLineReportsWhatWasAccepted(t *testing.T) {
	p := connectedLine(t)
	largest := string(bytes.Repeat([]byte("x"), maxLineFrame-1))
	for _, tt := range []struct {
		message           string
		arrives, accepted bool
	}{{"yes", true, true}, {"no", true, false}, {"", true, true}, {largest + "x", false, false}, {largest, true, true}} {
		accepted := p.send(t.Context(), tt.message)
		arrived := len(p.arrived) == 1 && <-p.arrived == "a:"+tt.message
		if accepted != tt.accepted || arrived != tt.arrives {
			t.Errorf("%.10q of %d bytes: accepted = %v, arrived = %v, want %v, %v", tt.message, len(tt.message), accepted, arrived, tt.accepted, tt.arrives)
		}
	}
}

func TestPostWaitsOnlyForAProbe(t *testing.T) {
	p := connectedLine(t)
	post := func() bool { return p.Post(t.Context(), p.b.Addr().String(), "b", []byte("no")) }
	if post() {
		t.Error("the first post does not wait for its answer")
	}
	p.last.answered = time.Now().Add(time.Hour)
	if !post() {
		t.Error("a post waits for an answer just after the last one")
	}
	if !p.send(t.Context(), "yes") {
		t.Error("a message gets the answer of the post before it")
	}
	if got := []string{<-p.arrived, <-p.arrived, <-p.arrived}; !slices.Equal(got, []string{"a:no", "a:no", "a:yes"}) {
		t.Errorf("the messages are %q", got)
	}
	_ = p.b.Close()
	p.last.answered = time.Now().Add(-probeLine)
	if post() || p.last.ctx.Err() == nil {
		t.Error("a probe does not notice that the member is gone")
	}
}

func TestLineEndsWithItsCallerAndConnectsAgain(t *testing.T) {
	p := connectedLine(t)
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		<-p.arrived
		cancel()
	}()
	if p.send(ctx, "hang") {
		t.Error("a message without an answer counts as accepted")
	}
	ended := p.last
	ended.began = time.Now().Add(time.Hour)
	if p.send(t.Context(), "yes") || p.last != ended {
		t.Error("the line connects again without a pause")
	}
	ended.began = time.Now().Add(-redialLine)
	if !p.dial() || !p.send(t.Context(), "yes") {
		t.Error("the line does not connect again")
	}
}

// Such a member would log each refused connection.
func TestLineLeavesAMemberOfThePreviousReleaseAlone(t *testing.T) {
	p := openLine(t)
	p.meet(t, lineVersion) // before it went back to that release
	p.meet(t, lineVersion-1)
	if p.dial() || p.send(t.Context(), "yes") {
		t.Error("the line connects")
	}
}

func FuzzLine(f *testing.F) {
	f.Add(slices.Concat(sized([]byte{modeAnswer}, []byte("x")), sized([]byte{modeSilent}), sized()))
	f.Add([]byte{0xff, 0xff, 0})
	f.Fuzz(func(t *testing.T, data []byte) {
		var answers bytes.Buffer
		messages, size := 0, 0
		serveLine(struct {
			io.Reader
			io.Writer
		}{bytes.NewReader(data), &answers}, func(message []byte) bool {
			messages++
			size += 3 + len(message)
			return true
		})
		if answers.Len() > messages || size > len(data) {
			t.Errorf("%d bytes give %d messages of %d bytes, and %d answers", len(data), messages, size, answers.Len())
		}
	})
}
