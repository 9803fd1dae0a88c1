package budget

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestStopWaitsForDisconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := wideBudget()
		closed := false
		stalled := b.NewTransfer(Bodies, Client{Address: host(1), Disconnect: func() {
			time.Sleep(time.Second)
			closed = true
		}})
		defer stalled.Release()
		stalled.Start()
		if err := stalled.Resize(60 * mib); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		next, err := begin(b, Bodies, Client{Address: host(2)}, 40*mib)
		if err != nil {
			t.Fatal(err)
		}
		defer next.Release()
		b.awaitCallbacks()
		if !closed {
			t.Error("the wait has ended before the stalled client was disconnected")
		}
	})
}
