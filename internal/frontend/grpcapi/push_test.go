package grpcapi

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// waitForPushes waits for the first push of a new subscription, or for a merge window.
func waitForPushes() { time.Sleep(600 * time.Millisecond) }

func TestEmptyListWaitsForProvidersAfterARestore(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.waits.NoteRestore(time.Now().Add(-42 * time.Second))
		c, s := r.join()
		c.subscribe(true, "")
		time.Sleep(2 * time.Second)
		s.none("while providers are awaited")
		time.Sleep(time.Second)
		s.ack(s.one(grpcv2.NotifySubscriber))

		c, s = r.join()
		c.subscribe(true, "")
		waitForPushes()
		s.ack(s.one(grpcv2.NotifySubscriber))
	})
}

func TestSubscription(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		other, _ := r.join()
		got := c.subscribe(true, "")
		if got.kind != grpcv2.SubscribeServiceResponse || got.ports() != "" || got.body["message"] != "success" {
			t.Fatalf("got %v", got)
		}
		if r.store.View(orders) != nil {
			t.Error("the subscription created the service")
		}
		s.none("before the welcome")
		time.Sleep(500 * time.Millisecond)
		s.ack(s.one(grpcv2.NotifySubscriber))
		other.register(1)
		time.Sleep(10 * time.Millisecond) // a push without a merge window
		push := s.one(grpcv2.NotifySubscriber)
		if push.ports() != "1" {
			t.Errorf("got %v", push)
		}
		s.ack(push)
		time.Sleep(time.Minute - 35*time.Second)
		for _, a := range s.take() {
			if a.kind != grpcv2.ClientDetection {
				t.Errorf("after the acknowledgement: %v", a)
			}
		}
		if got := r.observed.outcomes(); got != "[acked:2]" {
			t.Errorf("outcomes %s", got)
		}
		n, last := r.history.count(registry.PushAcknowledged)
		if n != 1 || last.Subscriber.Client != c.id() || last.Revision != r.store.View(orders).Revision {
			t.Errorf("%d acknowledgements in the history, the last %+v", n, last)
		}
	})
}

func TestChangeJustAfterSubscription(t *testing.T) {
	for version, delay := range map[string]time.Duration{
		"Nacos-Java-Client:v2.5.1": welcomeDelay,
		"Nacos-Go-Client:v2.3.5":   welcomeDelay,
		ownSDK + "v0.7.0":          0,
	} {
		bubble(t, func(t *testing.T, r *rig) {
			c := r.connect()
			s := c.open()
			s.say(grpcv2.ConnectionSetup, fmt.Sprintf(`{"clientVersion":%q,"labels":{"module":"naming"}}`, version))
			other, _ := r.join()
			c.subscribe(true, "")
			other.register(1)
			if delay > 0 {
				time.Sleep(delay - time.Millisecond)
				s.none(version + " may still handle the answer")
			}
			time.Sleep(10 * time.Millisecond)
			if got := s.take(); len(got) == 0 || got[0].ports() != "1" {
				t.Errorf("%s got %v, want the port 1", version, got)
			}
		})
	}
}

func TestChangeJustAfterOtherClusters(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		other, _ := r.join()
		c.subscribe(true, "")
		waitForPushes()
		s.ack(s.one(grpcv2.NotifySubscriber))
		c.subscribe(true, "DEFAULT")
		other.register(1)
		time.Sleep(welcomeDelay - time.Millisecond)
		s.none("the client may still handle the answer")
		time.Sleep(time.Millisecond)
		if got := s.one(grpcv2.NotifySubscriber); got.ports() != "1" {
			t.Errorf("got %v, want the port 1", got)
		}
	})
}

func TestSubscribeAgain(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		other, _ := r.join()
		other.call(grpcv2.BatchInstance, `{"namespace":"public","serviceName":"orders","groupName":"g","type":"batchRegisterInstance","instances":[
			{"ip":"10.1.1.1","port":1,"clusterName":"a"},{"ip":"10.1.1.1","port":2,"clusterName":"b"}]}`)
		c.subscribe(true, "")
		waitForPushes()
		s.ack(s.one(grpcv2.NotifySubscriber))
		if got := c.subscribe(true, ""); got.ports() != "1 2" {
			t.Errorf("subscribed again in the same way: %v", got)
		}
		if got := c.subscribe(true, "b"); got.ports() != "2" || !strings.Contains(got.text, `"clusters":"b"`) {
			t.Errorf("subscribed with other clusters: %v", got)
		}
		waitForPushes()
		s.none("a known subscription has no welcome")
		if got := r.store.Subscribers(orders); len(got) != 1 || got[0].Clusters != "b" || got[0].App != "shop" {
			t.Errorf("subscribers %+v", got)
		}
		other.session.Closed(false)
		time.Sleep(verdictTime + 10*time.Millisecond)
		if got := s.one(grpcv2.NotifySubscriber); got.ports() != "" || !strings.Contains(got.text, `"clusters":"b"`) {
			t.Errorf("got %v", got)
		}
	})
}

// If a client changes the clusters of its subscription before it acknowledges the first push,
// the acknowledgement still counts.
func TestAcknowledgementAfterOtherClusters(t *testing.T) {
	for _, result := range []int{200, 500} {
		bubble(t, func(t *testing.T, r *rig) {
			c, s := r.join()
			c.register(1)
			c.subscribe(true, "DEFAULT")
			waitForPushes()
			push := s.one(grpcv2.NotifySubscriber)
			c.subscribe(true, "")
			s.ackAs(push, result)
			waitForPushes()
			if _, waiting := r.Waiting(r.store.Subscribers(orders)[0]); waiting {
				t.Errorf("result %d: the new subscription is shown as waiting", result)
			}
			s.none("after the answer to the new subscription")
		})
	}
}

func TestUnsubscribe(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		if got := c.subscribe(false, ""); got.code() != 0 {
			t.Errorf("without a subscription: %v", got)
		}
		c.subscribe(true, "")
		s.stick(true)
		c.register(1) // causes a push
		c.subscribe(false, "")
		s.stick(false)
		waitForPushes()
		s.none("after the subscription")
		if n := len(r.store.Subscribers(orders)); n != 0 {
			t.Errorf("%d subscribers", n)
		}
		c.subscribe(true, "")
		c.subscribe(true, "")
		waitForPushes()
		if got := s.one(grpcv2.NotifySubscriber); got.ports() != "1" {
			t.Errorf("subscribed again: %v", got)
		}
		c.session.Closed(false)
		if n := len(r.store.Subscribers(orders)); n != 0 {
			t.Errorf("%d subscribers after the connection was closed", n)
		}
	})
}

// Each push ends exactly once, also if the subscription or the connection ends first, or if a
// later state is too large to be sent.
func TestPushesEndOnce(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		c.subscribe(true, "")
		waitForPushes()
		s.one(grpcv2.NotifySubscriber)
		c.subscribe(false, "")
		if got := r.observed.outcomes(); got != "[gone:1]" {
			t.Errorf("after the subscription: %s", got)
		}
		c.subscribe(true, "")
		waitForPushes()
		s.one(grpcv2.NotifySubscriber)
		other, _ := r.join()
		other.call(grpcv2.BatchInstance, tooLarge((10 << 20)))
		waitForPushes()
		if got := r.observed.outcomes(); got != "[gone:1 superseded:1 too_large:1]" {
			t.Errorf("after a state that is too large: %s", got)
		}
		other.session.Closed(false)
		waitForPushes()
		if len(s.take()) == 0 { // one or more, because the instances are removed in batches
			t.Error("nothing was pushed when the instances were removed")
		}
		c.session.Closed(false)
		if n := r.observed.balance(); n != 0 {
			t.Errorf("%d pushes have not ended: %s", n, r.observed.outcomes())
		}
	})
}

func TestPushIsRepeated(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		c.register(1)
		c.subscribe(true, "")
		waitForPushes()
		start := time.Now()
		first := s.one(grpcv2.NotifySubscriber)
		var times []int
		ids := map[any]bool{first.body["requestId"]: true}
		for range 100 {
			time.Sleep(time.Second)
			c.call(grpcv2.HealthCheck, "{}")
			for _, again := range s.take() {
				times = append(times, int(time.Since(start).Seconds()))
				if ids[again.body["requestId"]] || again.ports() != first.ports() {
					t.Errorf("got %v", again)
				}
				ids[again.body["requestId"]] = true
			}
		}
		// The timeout of 5 s, and then a delay of 1, 2, 4 … 30 s. Both are checked once a
		// second.
		if got := fmt.Sprint(times); got != "[7 14 23 36 57 92]" {
			t.Errorf("repeated after %s seconds, want another schedule", got)
		}
		if n, last := r.history.count(registry.PushFailed); n != 1 || last.Detail == "" {
			t.Errorf("%d failures in the history, %+v", n, last)
		}
	})
}

func TestLateAcknowledgementEndsTheRepeats(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		c.register(1)
		c.subscribe(true, "")
		pushes := 0
		for range 100 {
			time.Sleep(time.Second)
			c.call(grpcv2.HealthCheck, "{}")
			for _, push := range s.take() {
				pushes++
				time.AfterFunc(8*time.Second, func() { s.ack(push) })
			}
		}
		if acknowledged, _ := r.history.count(registry.PushAcknowledged); pushes != 2 || acknowledged != 1 {
			t.Errorf("a client that needs 8 s got %d pushes, and the history has %d acknowledgements; want 2 and 1", pushes, acknowledged)
		}
	})
}

func TestPushIsRefused(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		c.subscribe(true, "")
		waitForPushes()
		s.ackAs(s.one(grpcv2.NotifySubscriber), 500)
		time.Sleep(900 * time.Millisecond)
		s.none("less than a second after the refusal")
		time.Sleep(200 * time.Millisecond)
		s.ack(s.one(grpcv2.NotifySubscriber))
		time.Sleep(10 * time.Second)
		s.none("after the acknowledgement")
		if got := r.observed.outcomes(); got != "[acked:1 refused:1]" {
			t.Errorf("outcomes %s", got)
		}
	})
}

// A newer state replaces one that was not acknowledged or not sent yet.
func TestNewestStateIsPushed(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		other, seen := r.join()
		for _, x := range []*connection{c, other} {
			x.subscribe(true, "")
		}
		waitForPushes()
		s.take() // is not acknowledged
		seen.ack(seen.one(grpcv2.NotifySubscriber))
		s.stick(true)
		for port := 1; port <= 5; port++ {
			c.register(port)
			waitForPushes()
			push := seen.one(grpcv2.NotifySubscriber) // is not delayed
			if push.ports() != fmt.Sprint(port) {
				t.Errorf("the other subscriber got %v", push)
			}
			seen.ack(push)
		}
		s.stick(false)
		push := s.one(grpcv2.NotifySubscriber)
		if push.ports() != "5" {
			t.Errorf("got %v", push)
		}
		s.ack(push)
		time.Sleep(10 * time.Second)
		s.none("after the newest state")
		if got := r.observed.outcomes(); got != "[acked:7 superseded:1]" {
			t.Errorf("outcomes %s", got)
		}
	})
}

// A push never arrives before the response to the client's own call for the same service.
func TestAnswersComeFirst(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		other, _ := r.join()
		c.holdBack = true
		c.subscribe(true, "")
		other.register(1)
		c.call(grpcv2.SubscribeService, `{"serviceName":"free","groupName":"g","subscribe":true}`) // another service
		waitForPushes()
		s.none("its answer is not written")
		c.write()
		s.none("the client may still handle the answers")
		waitForPushes()
		got := s.take()
		if len(got) != 2 {
			t.Fatalf("got %v, want both pushes", got)
		}
		for _, push := range got {
			s.ack(push)
		}
		c.holdBack = true
		c.register(2)
		waitForPushes()
		s.none("the answer to its registration is not written")
		other.call(grpcv2.InstanceType, `{"namespace":"public","serviceName":"free","groupName":"g","type":"registerInstance","instance":{"ip":"10.1.1.1","port":9}}`)
		time.Sleep(10 * time.Millisecond)
		if free := s.one(grpcv2.NotifySubscriber); free.ports() != "9" {
			t.Errorf("got %v", free)
		}
		c.write()
		if push := s.one(grpcv2.NotifySubscriber); push.ports() != "1 2" {
			t.Errorf("got %v", push)
		}
	})
}

// The revisions of a service increase when it is removed and created again, because the Go
// and Python SDKs ignore states that are not newer.
func TestStatesAreNumbered(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.connect()
		s := c.open()
		s.say(grpcv2.ConnectionSetup, ownSetup)
		other, _ := r.join()
		var last float64
		check := func(what string, a answer) {
			t.Helper()
			info := a.body["serviceInfo"].(map[string]any)
			if now := info["lastRefTime"].(float64); now <= last {
				t.Errorf("%s: %v after %v", what, now, last)
			} else {
				last = now
			}
		}
		check("absent", c.subscribe(true, ""))
		other.register(1)
		time.Sleep(10 * time.Millisecond)
		push := s.one(grpcv2.NotifySubscriber)
		check("registered in the same millisecond", push)
		s.ack(push)
		waitForPushes()
		s.ack(s.one(grpcv2.NotifySubscriber)) // the first push of a subscription repeats the state
		other.instance(grpcv2.Deregister, `{"ip":"10.1.1.1","port":1}`)
		waitForPushes()
		push = s.one(grpcv2.NotifySubscriber)
		check("deregistered", push)
		s.ack(push)
		if err := r.core.DeleteService(context.Background(), command.Cause{}, orders); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Millisecond)
		push = s.one(grpcv2.NotifySubscriber)
		check("gone", push)
		if push.ports() != "" || !strings.Contains(push.text, `"name":"orders","groupName":"g"`) {
			t.Errorf("got %v", push)
		}
		s.ack(push)
		other.register(1)
		waitForPushes()
		check("back", s.one(grpcv2.NotifySubscriber))
	})
}

// A push contains the same instances as the response to a query, in the format of the client.
func TestPushesAreLookups(t *testing.T) {
	times := regexp.MustCompile(`"lastRefTime":\d+`)
	bubble(t, func(t *testing.T, r *rig) {
		for _, tt := range []struct{ setup, member string }{
			{namingSetup, `"allIPs":false`},
			{`{"clientVersion":"Nacos-Java-Client:v3.0.3","labels":{"module":"naming"},"abilityTable":{"fuzzyWatch":true}}`, `"allIps":false`},
		} {
			c := r.connect()
			s := c.open()
			s.say(grpcv2.ConnectionSetup, tt.setup)
			s.take()
			c.instance(grpcv2.Register, `{"ip":"10.1.1.1","port":1,"metadata":{"a":"b"},"weight":2.5,"healthy":false}`)
			asked := c.subscribe(true, "DEFAULT,none")
			waitForPushes()
			push := s.one(grpcv2.NotifySubscriber)
			_, want, _ := strings.Cut(times.ReplaceAllString(asked.text, ""), `"serviceInfo":`)
			if _, got, _ := strings.Cut(times.ReplaceAllString(push.text, ""), `"serviceInfo":`); got != want || !strings.Contains(got, tt.member) ||
				!strings.Contains(got, `"weight":2.5,"healthy":false`) {
				t.Errorf("pushed   %s\nanswered %s", got, want)
			}
			c.session.Closed(false)
		}
	})
}

func TestSubscriptionLimit(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, _ := r.join()
		end := c.session.(*client)
		end.mu.Lock()
		for n := range maxWatches {
			end.services.watches.add(&watch{service: &registry.ServiceKey{Name: fmt.Sprintf("%05d", n)}})
		}
		end.mu.Unlock()
		if got := c.subscribe(true, ""); got.code() != grpcv2.CodeServerError || !strings.Contains(got.text, "65536") {
			t.Errorf("got %v", got)
		}
	})
}

// tooLarge returns a request to register a service whose encoding exceeds the given number of
// bytes.
func tooLarge(size int) string {
	var list []string
	for n := range size/60_000 + 1 {
		list = append(list, fmt.Sprintf(`{"ip":"10.1.1.1","port":%d,"metadata":{"a":%q}}`, n+1, strings.Repeat("x", 60_000)))
	}
	return inOrders(`,"type":"batchRegisterInstance","instances":[` + strings.Join(list, ",") + `]`)
}

// If a service is larger than a client accepts, its calls get an error and it gets no pushes
// of that service. Other services are not affected.
func TestTooLargeForTheClient(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.connect()
		s := c.open()
		s.say(grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Rust-Client:0.8","labels":{"module":"naming"}}`)
		provider, providers := r.join()
		provider.subscribe(true, "")
		c.subscribe(true, "")
		waitForPushes()
		s.ack(s.one(grpcv2.NotifySubscriber))
		providers.take()
		provider.call(grpcv2.BatchInstance, tooLarge((4 << 20)))
		time.Sleep(3 * time.Second)
		for _, a := range s.take() {
			if a.kind == grpcv2.NotifySubscriber {
				t.Errorf("a push of %d bytes", len(a.text))
			}
		}
		if got := providers.take(); len(got) == 0 || len(strings.Fields(got[0].ports())) != 70 {
			t.Error("a client that accepts larger messages got no push")
		}
		if got := c.call(grpcv2.ServiceQuery, inOrders("")); got.code() != grpcv2.CodeServerError || !strings.Contains(got.text, "at most 4194304") {
			t.Errorf("got %.200s", got)
		}
		c.call(grpcv2.SubscribeService, `{"serviceName":"other","groupName":"g","subscribe":true}`)
		provider.register(7)
		waitForPushes()
		if got := s.take(); len(got) != 2 {
			t.Errorf("%d pushes, want those of two services", len(got))
		}
		if n, last := r.history.count(registry.PushFailed); n == 0 || !strings.Contains(last.Detail, "size limit") {
			t.Errorf("the history has %d failures, %v", n, last.Detail)
		}
	})
}

func TestPausesBetweenRepeatsStartAnew(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		c.subscribe(true, "")
		waitForPushes()
		for port := range 2 {
			for _, pause := range []time.Duration{retryDelay, 2 * retryDelay} {
				s.ackAs(s.one(grpcv2.NotifySubscriber), 500)
				time.Sleep(pause * 9 / 10)
				s.none("before the pause has ended")
				time.Sleep(pause * 2 / 10)
			}
			s.ack(s.one(grpcv2.NotifySubscriber))
			c.register(port + 1)
			waitForPushes()
		}
	})
}

func TestAnswerToAnOlderPushSettlesNothing(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		c.subscribe(true, "")
		waitForPushes()
		older := s.one(grpcv2.NotifySubscriber)
		c.register(1)
		waitForPushes()
		s.one(grpcv2.NotifySubscriber) // it gets no answer
		s.ack(older)
		sub := r.store.Subscribers(orders)[0]
		if _, waiting := r.Waiting(sub); !waiting {
			t.Error("the newer push counts as acknowledged")
		}
		time.Sleep(ackTimeout + tick + retryDelay)
		s.ack(s.one(grpcv2.NotifySubscriber))
		if got, want := sub.Receipt().Revision, r.store.View(orders).Revision; got != want {
			t.Errorf("the client has acknowledged revision %d, want %d", got, want)
		}
		time.Sleep(time.Second)
		if _, e := r.history.count(registry.PushAcknowledged); e.Service != orders || e.At.Wall == 0 || e.Took < ackTimeout {
			t.Errorf("the history has %+v", e)
		}
	})
}

func TestUnsubscribeDropsAWaitingPush(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		c.subscribe(true, "")
		waitForPushes()
		s.ack(s.one(grpcv2.NotifySubscriber))
		s.stick(true)
		c.register(1)
		waitForPushes()
		c.subscribe(false, "")
		s.stick(false)
		waitForPushes()
		s.none("after the subscription")
		if n := len(c.session.(*client).services.watches); n != 0 {
			t.Errorf("the client keeps %d watches", n)
		}
	})
}

func TestAnswerToABatchComesBeforeItsPush(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		c.subscribe(true, "")
		waitForPushes()
		s.ack(s.one(grpcv2.NotifySubscriber))
		c.holdBack = true
		c.call(grpcv2.BatchInstance, inOrders(`,"type":"batchRegisterInstance","instances":[{"ip":"10.1.1.1","port":1}]`))
		waitForPushes()
		s.none("before the answer is written")
		c.write()
		waitForPushes()
		s.one(grpcv2.NotifySubscriber)
	})
}
