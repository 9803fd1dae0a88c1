package peertest

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// echo starts a host that sends back what it receives.
func echo(t *testing.T, n *Network, address string) *Host {
	t.Helper()
	h := n.Host(address)
	l, err := h.Listen(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Crash)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() { _, _ = io.Copy(conn, conn) }()
		}
	}()
	return h
}

func dial(t *testing.T, from *Host, to string) net.Conn {
	t.Helper()
	conn, err := from.Dial(t.Context(), to)
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

// ping sends a byte and returns how long the answer took; at most a minute.
func ping(conn net.Conn) (time.Duration, error) {
	begun := time.Now()
	_ = conn.SetDeadline(begun.Add(time.Minute))
	if _, err := conn.Write([]byte{1}); err != nil {
		return 0, err
	}
	_, err := conn.Read(make([]byte, 1))
	return time.Since(begun), err
}

func TestCutLinksHoldTraffic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		echo(t, n, "a")
		conn := dial(t, echo(t, n, "b"), "a")
		n.Cut("a", "b")
		time.AfterFunc(time.Second, func() { n.Heal("b", "a") })
		if took, err := ping(conn); took != time.Second || err != nil {
			t.Errorf("a link that is cut for 1s answers after %v, %v", took, err)
		}
		n.Cut("a", "b")
		if _, err := conn.Write(make([]byte, window)); err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Write([]byte{1}); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("Write with a full window = %v, want a timeout", err)
		}
	})
}

func TestPortClosedInOneDirection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		a, b := echo(t, n, "a"), echo(t, n, "b")
		toA := dial(t, b, "a")
		restore := n.Drop(func(_, to string) bool { return to == "a" })
		if _, err := ping(dial(t, a, "b")); err != nil {
			t.Errorf("from the host with the closed port: %v", err)
		}
		if _, err := ping(toA); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("to the closed port: %v, want a timeout", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := b.Dial(ctx, "a"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Dial = %v, want a timeout", err)
		}
		restore()
		if _, err := ping(toA); err != nil {
			t.Errorf("to the opened port: %v", err)
		}
	})
}

func TestDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 700 * time.Millisecond
		n := New()
		echo(t, n, "a")
		n.Delay(roundTrip, func(string, string) bool { return true })
		begun := time.Now()
		conn := dial(t, echo(t, n, "b"), "a")
		dialed := time.Since(begun)
		if took, err := ping(conn); dialed != roundTrip || took != roundTrip || err != nil {
			t.Errorf("Dial took %v and an answer %v, %v, want %v each", dialed, took, err, roundTrip)
		}
	})
}

func TestCrashClosesEverything(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		a, b := echo(t, n, "a"), echo(t, n, "b")
		conn := dial(t, b, "a")
		a.Crash()
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("Read = %v, want EOF", err)
		}
		if _, err := b.Dial(t.Context(), "a"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("Dial = %v, want a refusal", err)
		}
		if _, err := a.Dial(t.Context(), "b"); err == nil {
			t.Error("the crashed host can still connect")
		}
		echo(t, n, "a") // the address is free
	})
}
