package services

import (
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestClientRemarks(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		client opsv1.Client
		want   string
	}{
		{opsv1.Client{Module: "naming"}, ""},
		{opsv1.Client{Module: "config"}, "module config"},
		{opsv1.Client{Recalled: true}, "has not reconnected"},
		{opsv1.Client{Pushes: opsv1.ClientPushes{Refused: "not its own"}}, "gets no pushes: not its own"},
		{opsv1.Client{Pushes: opsv1.ClientPushes{Unacknowledged: 2}}, "2 unacknowledged"},
		{opsv1.Client{Pushes: opsv1.ClientPushes{Unacknowledged: 1, WaitingFor: 1500, Failed: 3}}, "1 unacknowledged for 1.5s, 3 missed the latest push"},
	} {
		if got := clientRemarks(&tt.client); got != tt.want {
			t.Errorf("%+v: got %q, want %q", tt.client, got, tt.want)
		}
	}
	for _, tt := range []struct {
		sub  opsv1.ClientSubscription
		want string
	}{
		{opsv1.ClientSubscription{}, ""},
		{opsv1.ClientSubscription{Refused: "not its own", Waiting: true}, "gets no pushes: not its own"},
		{opsv1.ClientSubscription{Waiting: true}, "unacknowledged"},
		{opsv1.ClientSubscription{Waiting: true, WaitingFor: 20}, "unacknowledged for 20ms"},
		{opsv1.ClientSubscription{Failed: 7, Acknowledged: 6, Problem: "too large"}, "too large"},
		{opsv1.ClientSubscription{Failed: 7, Acknowledged: 8, Problem: "too large"}, ""},
	} {
		if got := subscriptionRemarks(&tt.sub); got != tt.want {
			t.Errorf("%+v: got %q, want %q", tt.sub, got, tt.want)
		}
	}
}
