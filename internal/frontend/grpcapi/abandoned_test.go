package grpcapi

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

const (
	oldGoSDK   = "Nacos-Go-Client:v2.2.4" // sent by version 2.2.5
	newGoSDK   = "Nacos-Go-Client:v2.3.5"
	unknownSDK = "Other-Client:v1"

	ordersPrefix     = `{"namespace":"public","serviceName":"orders","groupName":"g",`
	registerBody     = ordersPrefix + `"type":"registerInstance","instance":{"ip":"10.1.1.1","port":80}}`
	deregisterBody   = ordersPrefix + `"type":"deregisterInstance","instance":{"ip":"10.1.1.1","port":80}}`
	batchBody        = ordersPrefix + `"type":"batchRegisterInstance","instances":[{"ip":"10.1.1.1","port":80}]}`
	emptyBatchBody   = ordersPrefix + `"type":"batchRegisterInstance","instances":[]}`
	subscriptionBody = ordersPrefix + `"subscribe":true}`
)

// joinWithSDK is like [rig.join] for a client that sends the given version string.
func (r *rig) joinWithSDK(version string) (*connection, *stream) {
	c := r.connect()
	s := c.open()
	s.say(grpcv2.ConnectionSetup, `{"clientVersion":"`+version+`","labels":{"module":"naming"}}`)
	return c, s
}

// abandon makes a call that the client has given up before it begins.
func (c *connection) abandon(requestType, body string) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	c.callContext(ctx, requestType, body)
}

func TestAbandonedCallRunsUnlessItsSDKRepeatsIt(t *testing.T) {
	for sdk, want := range map[string]bool{oldGoSDK: true, unknownSDK: true, newGoSDK: false, "Nacos-Java-Client:v2.5.1": false} {
		for requestType, body := range map[string]string{
			grpcv2.InstanceType: registerBody, grpcv2.BatchInstance: batchBody, grpcv2.SubscribeService: subscriptionBody,
		} {
			bubble(t, func(t *testing.T, r *rig) {
				c, _ := r.joinWithSDK(sdk)
				c.abandon(requestType, body)
				if hasRun := r.listed() == "80" || r.store.HasSubscribers(orders); hasRun != want {
					t.Errorf("%s of %s has run: %t, want %t", requestType, sdk, hasRun, want)
				}
			})
		}
	}
}

func TestAbandonedDeregistrationAlwaysRuns(t *testing.T) {
	for requestType, body := range map[string]string{grpcv2.InstanceType: deregisterBody, grpcv2.BatchInstance: emptyBatchBody} {
		bubble(t, func(t *testing.T, r *rig) {
			c, _ := r.joinWithSDK(newGoSDK)
			c.register(80)
			c.abandon(requestType, body)
			if got := r.listed(); got != "" {
				t.Errorf("%s: port %s is still listed", requestType, got)
			}
		})
	}
}

// The answer that names the changed key is lost, so the client needs a notice.
func TestAbandonedListenGetsNotices(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.java().publish("prod/g/app", "one", "")
		c := r.configClient("Other", "10.0.0.7", "")
		c.abandon(grpcv2.ConfigListen, `{"configListenContexts":[{`+keyMembers("prod/g/app")+`,"md5":""}]}`)
		if got := c.take(); len(got) == 0 || got[0].kind != grpcv2.ConfigNotify {
			t.Errorf("got %v, want a notice", got)
		}
	})
}

func TestAbandonedPublishIsDropped(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.configClient("Other", "10.0.0.7", "")
		c.publish("prod/g/app", "later", "")
		c.abandon(grpcv2.ConfigPublish, `{`+keyMembers("prod/g/app")+`,"content":"earlier"}`)
		if got := c.get("prod/g/app"); got != "later" {
			t.Errorf("the content is %q", got)
		}
	})
}

func TestChangesOfOneServiceHaveOneSubject(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, _ := r.join()
		subject := func(requestType, body string) uint64 {
			return c.session.Subject(&grpcv2.Payload{Type: requestType, Body: []byte(body)})
		}
		first := subject(grpcv2.InstanceType, registerBody)
		for _, tt := range []struct {
			requestType, body string
			isSame            bool
		}{
			{grpcv2.InstanceType, deregisterBody, true},
			{grpcv2.BatchInstance, batchBody, true},
			{grpcv2.InstanceType, `{"namespace":"","serviceName":"g@@orders"}`, true},
			{grpcv2.InstanceType, `{"namespace":"","serviceName":"stock","groupName":"g"}`, false},
			{grpcv2.InstanceType, `{`, false},
			{grpcv2.ServiceQuery, subscriptionBody, false},
		} {
			if isSame := subject(tt.requestType, tt.body) == first; isSame != tt.isSame {
				t.Errorf("%s %s has the subject of the registration: %t", tt.requestType, tt.body, isSame)
			}
		}
	})
}

type pausedHost struct{ bubbleClock }

func (pausedHost) Paused() bool { return true }

func TestLateRegistrationNeedsASignOfLife(t *testing.T) {
	answers := func(_ *connection, s *stream) { s.ack(s.one(grpcv2.ClientDetection)) }
	isSilent := func(*connection, *stream) {}
	closes := func(c *connection, _ *stream) { c.session.Closed(false) }
	checksHealth := func(c *connection, _ *stream) {
		time.Sleep(3 * time.Second)
		c.call(grpcv2.HealthCheck, "{}")
	}
	for name, tt := range map[string]struct {
		isPaused, givesUp bool
		react             func(*connection, *stream)
		isDropped         bool
	}{
		"pause; the client waits and answers": {isPaused: true, react: answers},
		"pause; it waits and ignores probes":  {isPaused: true, react: isSilent},
		"pause; it has closed the socket":     {isPaused: true, react: closes, isDropped: true},
		"pause; it gives up and answers":      {isPaused: true, givesUp: true, react: answers},
		"pause; it gives up and calls again":  {isPaused: true, givesUp: true, react: checksHealth},
		"pause; it gives up and is silent":    {isPaused: true, givesUp: true, react: isSilent, isDropped: true},
		"queue; it gives up and answers":      {givesUp: true, react: answers},
		"queue; it gives up and is silent":    {givesUp: true, react: isSilent, isDropped: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, s := newRig(t, func(d *Deps) {
				if tt.isPaused {
					d.Host = pausedHost{}
				}
			}).joinWithSDK(unknownSDK)
			time.Sleep(time.Second)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			x := &call{ctx: ctx, client: c.session.(*client), isLate: !tt.isPaused}
			x.who = x.client.identity.Load()
			isDropped := make(chan bool, 1)
			go func() { isDropped <- x.mayBeOutdated() }()
			synctest.Wait()
			if tt.givesUp {
				cancel()
			}
			tt.react(c, s)
			if got := <-isDropped; got != tt.isDropped {
				t.Errorf("%s: the registration is dropped: %t", name, got)
			}
		})
	}
}
