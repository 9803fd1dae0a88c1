package rollcall

import (
	"errors"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// stuck is a Metrics implementation whose Published method blocks.
type stuck struct {
	noMetrics
	began, hang chan struct{}
}

func (s *stuck) Published(Service, int, time.Duration) {
	close(s.began)
	<-s.hang
}

// Close returns in time even if a callback blocks while the client holds the lock of a
// service. The test runs in real time, because the clock of a synctest bubble does not
// advance while a goroutine waits for a mutex.
func TestCloseWithinASecond(t *testing.T) {
	m := &stuck{began: make(chan struct{}), hang: make(chan struct{})}
	w := newFakeWire()
	w.say(wireOrders, 1, "a:1")
	c, err := New(WithTransport(func() wire.Transport { return w }), WithMetrics(m))
	if err != nil {
		t.Fatal(err)
	}
	go w.begin()
	if _, err := c.Watch(t.Context(), orders, WithAsync()); err != nil {
		t.Fatal(err)
	}
	<-m.began
	for range 2 {
		closed := make(chan error, 1)
		go func() { closed <- c.Close() }()
		select {
		case err := <-closed:
			if err == nil {
				t.Error("Close returned no error although a callback blocks")
			}
		case <-time.After(waittest.Patience):
			t.Fatal("Close did not return")
		}
		if st := c.Status(); st.State != Closed {
			t.Errorf("status %+v", st)
		}
	}
	close(m.hang)
	if err := c.Close(); err != nil {
		t.Errorf("Close after the callback returned: %v", err)
	}
	if _, err := c.Watch(t.Context(), orders); !errors.Is(err, ErrClosed) {
		t.Errorf("Watch on a closed client: %v, want ErrClosed", err)
	}
}
