package grpcapi

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
)

// callAbout makes a call about a service of the group g.
func (c *connection) callAbout(service, requestType, members string) {
	c.r.t.Helper()
	if got := c.call(requestType, fmt.Sprintf(`{"namespace":"public","serviceName":%q,"groupName":"g",%s}`, service, members)); got.code() != 0 {
		c.r.t.Fatalf("got %v", got)
	}
}

func (c *connection) registerIn(service string, port int) {
	c.r.t.Helper()
	c.callAbout(service, grpcv2.InstanceType, fmt.Sprintf(`"type":"registerInstance","instance":{"ip":"10.1.1.1","port":%d}`, port))
}

// ackAll acknowledges the new pushes, and returns them as service:ports.
func (s *stream) ackAll() string {
	var pushes []string
	for _, push := range s.take() {
		s.ack(push)
		pushes = append(pushes, fmt.Sprint(push.body["serviceInfo"].(map[string]any)["name"], ":", push.ports()))
	}
	return strings.Join(pushes, " ")
}

func TestClientsShareAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const maxDelay = 500 * time.Millisecond
		r := newRig(t, func(d *Deps) { d.MaxPushDelay = maxDelay })
		provider, _ := r.join()
		var connections [3]*connection
		var streams [3]*stream
		for i := range connections {
			connections[i], streams[i] = r.join()
			connections[i].callAbout("a", grpcv2.SubscribeService, `"subscribe":true`)
			connections[i].callAbout("b", grpcv2.SubscribeService, `"subscribe":true`)
		}
		waitForPushes()
		provider.registerIn("a", 1)
		for _, s := range streams {
			s.ackAll()
		}
		for range int(maxDelay/batchInterval) * r.pace.cores {
			r.pace.addBatch(r.core.Now().Lease)
		}
		provider.registerIn("b", 1)
		synctest.Wait()
		timers := func() int {
			r.pauses.mu.Lock()
			defer r.pauses.mu.Unlock()
			return len(r.pauses.ending)
		}
		if n := timers(); n != 1 {
			t.Fatalf("three clients wait for %d timers, want 1", n)
		}

		connections[1].session.Closed(false)
		time.Sleep(maxDelay)
		for i, want := range []string{"b:1", "", "b:1"} {
			if got := streams[i].ackAll(); got != want {
				t.Errorf("client %d got %q, want %q", i, got, want)
			}
		}
		if n := timers(); n != 0 {
			t.Errorf("%d timers are left", n)
		}
	})
}

func TestBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const maxDelay = 500 * time.Millisecond
		r := newRig(t, func(d *Deps) { d.MaxPushDelay = maxDelay })
		provider, _ := r.join()
		c, s := r.join()
		for _, service := range []string{"a", "b", "c"} {
			provider.registerIn(service, 1)
			c.callAbout(service, grpcv2.SubscribeService, `"subscribe":true`)
		}
		waitForPushes()
		s.ackAll()
		expect := func(when, want string) {
			t.Helper()
			if got := s.ackAll(); got != want {
				t.Fatalf("%s: pushed %q, want %q", when, got, want)
			}
		}
		beBusy := func() {
			for range int(maxDelay/batchInterval) * r.pace.cores {
				r.pace.addBatch(r.core.Now().Lease)
			}
		}
		disable := func(service string) { // the push for a deregistration would wait for the provider's return
			provider.callAbout(service, grpcv2.InstanceType, `"type":"registerInstance","instance":{"ip":"10.1.1.1","port":1,"enabled":false}`)
		}

		disable("a")
		expect("on a quiet server", "a:")
		disable("b")
		expect("again on a quiet server", "b:")

		time.Sleep(time.Second)
		beBusy()
		provider.registerIn("a", 2)
		expect("the first push to a quiet client of a busy server", "a:2")
		provider.registerIn("b", 2)
		time.Sleep(350 * time.Millisecond)
		expect("during the pause", "")
		time.Sleep(50 * time.Millisecond)
		expect("after the pause", "b:2")

		beBusy()
		other, _ := r.join()
		other.registerIn("a", 3)
		time.Sleep(20 * time.Millisecond)
		disable("c")
		time.Sleep(20 * time.Millisecond)
		third, _ := r.join()
		third.registerIn("a", 4)
		time.Sleep(400 * time.Millisecond)
		expect("a removal among additions", "c: a:2 3 4")
	})
}

// The pause never makes a change wait longer than MaxPushDelay.
func TestPauseEndsAtMaxDelay(t *testing.T) {
	pace := pushPace{maxDelay: 500 * time.Millisecond, cores: 2}
	const now = time.Hour
	for range 10_000 {
		pace.addBatch(now)
	}
	w := &watch{}
	if got := pace.due(w, now, now) - now; got != 400*time.Millisecond {
		t.Errorf("without a change the pause is %v, want 400ms", got)
	}
	w.changed = &command.Instant{Wall: 1, Lease: now - 400*time.Millisecond}
	if got := pace.due(w, now, now) - now; got != 100*time.Millisecond {
		t.Errorf("for a change that has waited 400ms the pause is %v, want 100ms", got)
	}
}

func TestPauseDependsOnCores(t *testing.T) {
	const now = time.Hour
	for cores, want := range map[int]time.Duration{1: 320 * time.Millisecond, 2: 160 * time.Millisecond, 16: 20 * time.Millisecond, 64: 0} {
		pace := pushPace{maxDelay: 500 * time.Millisecond, cores: cores}
		for range 320 {
			pace.addBatch(now)
		}
		if got := pace.due(&watch{}, now, now) - now; got != want {
			t.Errorf("after 320 batches on %d cores the pause is %v, want %v", cores, got, want)
		}
	}
}

// A member with a third of the clients pauses and merges like one server with all of them.
func TestMemberPushesLikeOneServer(t *testing.T) {
	measure := func(members, clients int) (pause, backlog time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, func(d *Deps) {
				d.MaxPushDelay = time.Minute
				d.Sharing = func() int { return members }
			})
			time.Sleep(2 * tick)
			backlog = r.Push(nil, registry.ServiceKey{}, slices.Repeat([]*registry.Subscriber{{}}, clients), r.core.Now(), false)
			now := r.core.Now().Lease
			for range clients * r.pace.cores {
				r.pace.addBatch(now)
			}
			pause = (time.Duration(r.pace.busyUntil.Load()) - now).Round(time.Millisecond)
		})
		return pause, backlog
	}
	wantPause, wantBacklog := measure(1, 300)
	pause, backlog := measure(3, 100)
	if pause != wantPause || backlog != wantBacklog || pause == 0 || backlog == 0 {
		t.Errorf("got the pause %v and the backlog %v, want %v and %v", pause, backlog, wantPause, wantBacklog)
	}
}

// registerLarge registers an instance of orders whose list is large.
func (c *connection) registerLarge(port int) {
	c.instance(grpcv2.Register, fmt.Sprintf(`{"ip":"10.1.1.1","port":%d,"metadata":{"a":%q}}`, port, strings.Repeat("x", 5000)))
}

// A client that has not acknowledged a large list skips the states in between, although it reads
// its stream.
func TestClientBehindGetsNewestList(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		provider, _ := r.join()
		provider.registerLarge(1)
		c.subscribe(true, "")
		waitForPushes()
		first := s.one(grpcv2.NotifySubscriber)
		for port := 2; port <= 4; port++ {
			provider.registerLarge(port)
			waitForPushes()
		}
		s.none("before the acknowledgement")
		s.ack(first)
		if got := s.one(grpcv2.NotifySubscriber).ports(); got != "4" {
			t.Errorf("after the acknowledgement: got the ports %s, want 4", got)
		}

		provider.registerLarge(5)
		time.Sleep(ackTimeout + tick)
		if got := s.take(); len(got) == 0 || got[0].ports() != "5" {
			t.Errorf("without an acknowledgement: got %.200v, want port 5 after the timeout", got)
		}
	})
}

// Only large lists are compressed, and all clients share the result.
func TestListsAreCompressedOnce(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, _ := r.join()
		c.subscribe(true, "")
		query := func() *grpcconn.Message {
			var p grpcv2.Payload
			if err := p.Unmarshal(encoded(grpcv2.ServiceQuery, inOrders(""))); err != nil {
				t.Fatal(err)
			}
			m := &grpcconn.Message{AcceptsGzip: true, Buf: make([]byte, grpcconn.Headroom)}
			c.session.Answer(t.Context(), &p, m)
			return m
		}
		c.register(1)
		if m := query(); m.CompressedTail != nil {
			t.Error("a small list is compressed")
		}
		c.registerLarge(1)
		first, second := query(), query()
		if first.CompressedTail == nil || first.Tail != nil || &first.CompressedTail[0] != &second.CompressedTail[0] {
			t.Fatal("two answers do not share one compressed list")
		}
		if got, want := first.Len()-grpcconn.Headroom, len(c.call(grpcv2.ServiceQuery, inOrders("")).text); got != want {
			t.Errorf("the compressed answer stands for %d bytes, want %d", got, want)
		}
	})
}

// Results reach the history in order, and none is lost if many wait.
func TestPushResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &history{}
		results := newPushResults(h)
		for revision := range int64(3) {
			results.add(registry.Event{Revision: revision})
		}
		results.flush()
		if !slices.EqualFunc(h.events, []int64{0, 1, 2}, func(e registry.Event, revision int64) bool { return e.Revision == revision }) {
			t.Errorf("got %v, want the revisions 0, 1 and 2", h.events)
		}

		var adders sync.WaitGroup
		for range 2 {
			adders.Go(func() {
				for range maxResults {
					results.add(registry.Event{Kind: registry.PushAcknowledged})
				}
			})
		}
		adders.Wait()
		if n := results.waiting.Load(); n != maxResults {
			t.Errorf("%d results wait, want the limit of %d", n, maxResults)
		}
		results.flush()
		if n, _ := h.count(registry.PushAcknowledged); n != 2*maxResults {
			t.Errorf("the history has %d results, want %d", n, 2*maxResults)
		}
	})
}
