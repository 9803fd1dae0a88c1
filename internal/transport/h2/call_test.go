package h2

import (
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/http2"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn/grpcconntest"
)

// sendCall sends a unary call, and does not wait for its answer.
func sendCall(r *grpcconntest.Raw, id uint32, requestType, body string) {
	r.Open(id, grpcconntest.Request(grpcconntest.UnaryPath))
	for frame := range slices.Chunk(grpcconntest.Message(requestType, body), 16<<10) {
		_ = r.WriteData(id, false, frame)
	}
	_ = r.WriteData(id, true, nil)
}

// awaitReading returns when the server has read all that was sent. Health checks are never queued.
func awaitReading(r *grpcconntest.Raw, id uint32) {
	sendCall(r, id, grpcv2.HealthCheck, "{}")
	r.Wait(id)
}

func TestHandlerGetsCallThatWasCanceledInTheQueue(t *testing.T) {
	e, s, address := serve(t, nil)
	queued := make(chan func(), 1)
	s.intake.begin = func(answer func()) { queued <- answer }
	s.intake.free.Store(0)
	r := grpcconntest.DialRaw(t, address)
	sendCall(r, 1, grpcv2.BatchInstance, strings.Repeat("0", memoryKept)+"7") // large enough to need a reservation
	_ = r.WriteRSTStream(1, http2.ErrCodeCancel)
	awaitReading(r, 3)
	answer := <-queued
	answer()
	if calls, canceled := e.calls.Load(), e.canceled.Load(); calls != 2 || canceled != 1 {
		t.Errorf("the handler got %d calls and %d cancellations, want 2 and 1", calls, canceled)
	}
}

func TestHandlerLearnsOfCancellationAfterTheAnswer(t *testing.T) {
	for code, want := range map[http2.ErrCode]int64{http2.ErrCodeCancel: 1, http2.ErrCodeNo: 0} {
		e, _, address := serve(t, nil)
		r := grpcconntest.DialRaw(t, address)
		sendCall(r, 1, grpcv2.SubscribeService, "{}")
		r.Wait(1)
		_ = r.WriteRSTStream(1, code)
		r.Open(3, grpcconntest.Request(grpcconntest.StreamPath))
		_ = r.WriteRSTStream(3, code) // the end of the bidirectional stream is no canceled call
		awaitReading(r, 5)
		if got := e.canceled.Load(); got != want {
			t.Errorf("%v: the handler got %d cancellations, want %d", code, got, want)
		}
	}
}

func TestCallWaitsForEarlierCallWithItsSubject(t *testing.T) {
	e, _, address := serve(t, nil)
	e.hold = make(chan struct{})
	e.accepted.Store(0) // shows the race detector that connections begin afterwards
	r := grpcconntest.DialRaw(t, address)
	sendCall(r, 1, "Blocking", "7")
	sendCall(r, 3, "Quick", "7")
	sendCall(r, 5, "Quick", "8")
	r.Wait(5)
	awaitReading(r, 7)
	if r.Answer(3).Over {
		t.Error("a call has overtaken an earlier one with the same subject")
	}
	close(e.hold)
	if !r.Wait(3).Over {
		t.Error("the later call got no answer")
	}
}

func TestQueuedCallDoesNotWaitForBlockedCalls(t *testing.T) {
	_, s, address := serve(t, nil)
	for range maxBlocked {
		s.blocked <- struct{}{}
	}
	s.intake.free.Store(0)
	r := grpcconntest.DialRaw(t, address)
	sendCall(r, 1, grpcv2.ServiceQuery, "{}")
	if !r.Wait(1).Over {
		t.Error("the look-up got no answer")
	}
}
