package grpcapi

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const successWithoutID = `{"resultCode":200,"message":"success"}`

func TestAnswerWithoutIDReleasesTheNextLargePush(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		var providers []*connection
		for port := range 20 {
			provider, _ := r.join()
			provider.register(port + 1)
			providers = append(providers, provider)
		}
		c, s := r.join()
		c.subscribe(true, "")
		for _, provider := range providers[:3] {
			waitForPushes()
			s.one(grpcv2.NotifySubscriber)
			s.say(grpcv2.NotifySubscriberResponse, successWithoutID)
			waitForPushes()
			if _, last := r.history.count(registry.PushAcknowledged); last.Revision != r.store.View(orders).Revision {
				t.Errorf("the history has no proof of the delivery: %+v", last)
			}
			provider.session.Closed(false)
		}
	})
}

func TestAnswerWithoutIDProvesOnlyTheOldestRequest(t *testing.T) {
	for name, pause := range map[string]time.Duration{"superseded": 0, "timed out": ackTimeout + 3*time.Second} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				c, s := r.join()
				c.register(1)
				c.subscribe(true, "")
				waitForPushes()
				time.Sleep(pause)
				c.register(2)
				waitForPushes()
				s.say(grpcv2.ClientDetectionResponse, successWithoutID)
				s.say("SetupAckResponse", successWithoutID)
				for range s.take() {
					if _, last := r.history.count(registry.PushAcknowledged); last.Revision == r.store.View(orders).Revision {
						t.Fatal("the answer to an earlier request counts for the newest push")
					}
					s.say(grpcv2.NotifySubscriberResponse, successWithoutID)
					waitForPushes()
				}
				if _, last := r.history.count(registry.PushAcknowledged); last.Revision != r.store.View(orders).Revision {
					t.Errorf("after all answers, the newest push has no acknowledgement: %+v", last)
				}
			})
		})
	}
}

func TestForgottenRequestsKeepTheirTurn(t *testing.T) {
	var u unanswered
	for id := range uint64(maxUnanswered + 2) {
		u.add(grpcv2.NotifySubscriber, id+1)
	}
	u.remove(4)
	for _, want := range []uint64{0, 0, 3, 5} {
		if got := u.takeOldest(grpcv2.NotifySubscriberResponse); got != want {
			t.Errorf("takeOldest = %d, want %d", got, want)
		}
	}
}
