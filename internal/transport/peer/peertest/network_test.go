package peertest

import (
	"errors"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestCutLinksHoldTraffic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		l, err := n.Host("a").Listen(t.Context(), "a")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		received := make(chan string, 1)
		go func() {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			text, _ := io.ReadAll(conn)
			received <- string(text)
		}()
		conn, err := n.Host("b").Dial(t.Context(), "a")
		if err != nil {
			t.Fatal(err)
		}
		n.Cut("a", "b")
		_ = conn.SetWriteDeadline(time.Now().Add(time.Second))
		if _, err := conn.Write([]byte("lost")); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("Write over a cut link = %v, want a timeout", err)
		}
		_ = conn.SetWriteDeadline(time.Time{})
		time.AfterFunc(time.Minute, func() { n.Heal("b", "a") })
		if _, err := conn.Write([]byte("late")); err != nil {
			t.Errorf("Write over a healed link: %v", err)
		}
		conn.Close()
		if got := <-received; got != "late" {
			t.Errorf("received %q, want late", got)
		}
	})
}
