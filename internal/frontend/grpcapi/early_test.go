package grpcapi

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

const (
	pythonSetup = `{"clientVersion":"Nacos-Python-Client:v2.0.0","labels":{"module":"naming"}}`
	callerIP    = "10.0.0.7" // in the calls of [connection.callContext]
)

// begin makes a call as a transport does, and returns when the call has ended or waits in its goroutine.
func (c *connection) begin(ctx context.Context, requestType, body string) <-chan answer {
	answered := make(chan answer, 1)
	if !c.session.Blocks(&grpcv2.Payload{Type: requestType, Body: []byte(body)}) {
		answered <- c.callContext(ctx, requestType, body)
		return answered
	}
	go func() { answered <- c.callContext(ctx, requestType, body) }()
	synctest.Wait()
	return answered
}

func TestCallThatOvertakesTheSetupTakesEffect(t *testing.T) {
	for requestType, body := range map[string]string{
		grpcv2.InstanceType: registerBody, grpcv2.BatchInstance: batchBody, grpcv2.SubscribeService: subscriptionBody,
	} {
		for _, givesUp := range []bool{false, true} {
			bubble(t, func(t *testing.T, r *rig) {
				c := r.connect()
				s := c.open()
				ctx, giveUp := context.WithCancel(t.Context())
				defer giveUp()
				answered := c.begin(ctx, requestType, body)
				if givesUp {
					giveUp()
				}
				time.Sleep(250 * time.Millisecond)
				s.sayAs(callerIP, grpcv2.ConnectionSetup, pythonSetup)
				setUpAt := time.Now()
				if got := <-answered; got.code() != 0 || time.Since(setUpAt) != 0 {
					t.Errorf("%s, given up %t: got %v, %s after the setup", requestType, givesUp, got, time.Since(setUpAt))
				}
				if r.listed() != "80" && !r.store.HasSubscribers(orders) {
					t.Errorf("%s, given up %t: the call has no effect", requestType, givesUp)
				}
				if c.session.Blocks(&grpcv2.Payload{Type: requestType, Body: []byte(body)}) {
					t.Errorf("%s still blocks after the setup", requestType)
				}
			})
		}
	}
}

func TestListenThatOvertakesTheSetupGetsNotices(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.connect()
		s := c.open()
		answered := c.begin(t.Context(), grpcv2.ConfigListen, `{"configListenContexts":[{`+keyMembers("prod/g/app")+`,"md5":""}]}`)
		s.sayAs(callerIP, grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Python-Client:v2.0.0","labels":{"module":"config"}}`)
		if got := <-answered; got.code() != 0 {
			t.Fatalf("got %v", got)
		}
		r.java().publish("prod/g/app", "one", "")
		time.Sleep(time.Second)
		s.one(grpcv2.ConfigNotify)
	})
}

func TestCallWithoutSetupIsRefused(t *testing.T) {
	setUpAnother := func(s *stream) { s.c.open().sayAs("10.0.0.8", grpcv2.ConnectionSetup, pythonSetup) }
	callAgain := func(s *stream) { <-s.c.begin(context.Background(), grpcv2.InstanceType, registerBody) }
	for name, tt := range map[string]struct {
		requestType string
		hasStream   bool
		then        func(*stream)
		want        time.Duration
	}{
		"no stream":       {requestType: grpcv2.SubscribeService},
		"look-up":         {requestType: grpcv2.ServiceQuery, hasStream: true},
		"health check":    {requestType: grpcv2.HealthCheck, hasStream: true},
		"silent stream":   {requestType: grpcv2.SubscribeService, hasStream: true, want: time.Second},
		"stream ends":     {requestType: grpcv2.SubscribeService, hasStream: true, then: (*stream).end},
		"another client":  {requestType: grpcv2.SubscribeService, hasStream: true, then: setUpAnother},
		"second call":     {requestType: grpcv2.SubscribeService, hasStream: true, then: callAgain},
		"malformed setup": {requestType: grpcv2.SubscribeService, hasStream: true, then: func(s *stream) { s.say(grpcv2.ConnectionSetup, "{broken") }},
	} {
		bubble(t, func(t *testing.T, r *rig) {
			c := r.connect()
			var s *stream
			if tt.hasStream {
				s = c.open()
			}
			began := time.Now()
			answered := c.begin(t.Context(), tt.requestType, subscriptionBody)
			if tt.then != nil {
				tt.then(s)
			}
			if got := <-answered; got.code() != grpcv2.CodeUnregistered || time.Since(began) != tt.want {
				t.Errorf("%s: got %v after %s, want 301 after %s", name, got, time.Since(began), tt.want)
			}
		})
	}
}

func TestFewCallsWaitForSetups(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		for round := range 2 {
			var waiting []<-chan answer
			for range maxEarlyCalls + 10 {
				c := r.connect()
				c.open()
				if answered := c.begin(t.Context(), grpcv2.SubscribeService, subscriptionBody); len(answered) == 0 {
					waiting = append(waiting, answered)
				}
			}
			if len(waiting) != maxEarlyCalls {
				t.Errorf("round %d: %d calls wait, want %d", round, len(waiting), maxEarlyCalls)
			}
			for _, answered := range waiting {
				<-answered
			}
		}
	})
}

// Otherwise the end of a subscription that waits for the setup could undo a later subscription.
func TestSubscriptionsOfOneServiceHaveTheirOwnSubject(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.connect()
		subject := func(requestType, body string) uint64 {
			return c.session.Subject(&grpcv2.Payload{Type: requestType, Body: []byte(body)})
		}
		subscription := subject(grpcv2.SubscribeService, subscriptionBody)
		if end := subject(grpcv2.SubscribeService, ordersPrefix+`"subscribe":false}`); subscription == 0 || end != subscription {
			t.Errorf("a subscription has the subject %d, and its end %d", subscription, end)
		}
		if subscription == subject(grpcv2.InstanceType, registerBody) {
			t.Error("a subscription would wait for a registration")
		}
	})
}
