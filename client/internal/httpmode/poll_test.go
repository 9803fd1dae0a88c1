package httpmode

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

const listLine = "GET /v1/ns/instance/list"

func subscribe(t *testing.T, w *world) wire.List {
	t.Helper()
	list, err := w.Subscribe(t.Context(), orders)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// gaps returns the differences between successive times.
func gaps(at []time.Duration) []time.Duration {
	var between []time.Duration
	for n := 1; n < len(at); n++ {
		between = append(between, at[n]-at[n-1])
	}
	return between
}

func TestPollIntervalOfTheServer(t *testing.T) {
	inWorld(t, []string{first}, nil, func(t *testing.T, w *world) {
		f := w.fakes[first]
		list := subscribe(t, w)
		if !list.Asked || list.Server != first || list.Session == "" || list.Service != orders {
			t.Errorf("got %+v", list)
		}
		time.Sleep(22 * time.Second)
		f.set(func(f *fake) { f.cacheMillis = 3000 })
		time.Sleep(14 * time.Second)
		polls := times(f.of(listLine))
		if len(polls) < 6 || polls[0] != 0 || polls[1] != time.Second {
			t.Fatalf("polls at %v", polls)
		}
		for n, wait := range gaps(polls)[1:] {
			want := 10 * time.Second
			if polls[n+1] > 22*time.Second {
				want = 3 * time.Second
			}
			if wait > want || wait < want*9/10 {
				t.Errorf("poll %d after %v, want %v or up to 10%% less", n+2, wait, want)
			}
		}
		if n := w.events.pushes(); n != len(polls)-1 {
			t.Errorf("the engine received %d lists after %d polls", n, len(polls))
		}
		if err := w.Unsubscribe(t.Context(), orders); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
		if n := len(f.of(listLine)); n != len(polls) {
			t.Errorf("%d polls, want none after Unsubscribe", n)
		}
	})
}

// A 404 from something other than the registry, such as a proxy in front of a stopped
// server, does not mean that a service is empty or that an instance is gone.
func TestProxyPagesAreErrors(t *testing.T) {
	for name, page := range map[string]string{
		"nothing": "", "nginx": "<html><head><title>404 Not Found</title></head></html>", "Go": "404 page not found",
		"Spring": `{"timestamp":"2026-11-30T00:36:24.185+00:00","status":404,"error":"Not Found","path":"/nacos/v1/ns/instance/list"}`,
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{first}, nil, func(t *testing.T, w *world) {
				f := w.fakes[first]
				if err := w.Publish(t.Context(), orders, []wire.Instance{instance(1)}); err != nil {
					t.Fatal(err)
				}
				subscribe(t, w)
				time.Sleep(12 * time.Second)
				n := w.events.pushes()
				f.set(func(f *fake) { f.status, f.text = http.StatusNotFound, page })
				time.Sleep(time.Minute)
				if lists := w.events.since(n); len(lists) > 0 {
					t.Errorf("the engine received %s", lists[0].Raw)
				}
				if list, err := w.Query(t.Context(), orders); err == nil {
					t.Errorf("Query returned %s, want an error", list.Raw)
				}
				if err := w.Publish(t.Context(), orders, nil); err == nil {
					t.Error("the deregistration succeeded, want an error")
				}
				f.set(func(f *fake) { f.status = 0 })
				if err := w.Publish(t.Context(), orders, nil); err != nil || f.has("10.1.0.1:1") {
					t.Errorf("the instance is still registered: %v", err)
				}
			})
		})
	}
}

func TestPollsBackOff(t *testing.T) {
	inWorld(t, []string{first}, nil, func(t *testing.T, w *world) {
		f := w.fakes[first]
		subscribe(t, w)
		f.set(func(f *fake) { f.status, f.text = http.StatusInternalServerError, "caused: something" })
		time.Sleep(200 * time.Second)
		got := times(f.of(listLine))
		// delays of 1, 2, 4, 8, 16, 32, 60 and 60 s
		var want []time.Duration
		for _, second := range []int{0, 1, 3, 7, 15, 31, 63, 123, 183} {
			want = append(want, time.Duration(second)*time.Second)
		}
		if !slices.Equal(got, want) {
			t.Errorf("polls at %v, want %v", got, want)
		}
		f.set(func(f *fake) { f.status = 0 })
		time.Sleep(60 * time.Second)
		if got := gaps(times(f.of(listLine))); got[len(got)-1] > 10*time.Second {
			t.Errorf("intervals %v, want 10s after a success", got)
		}
	})
}

func TestPollInterval(t *testing.T) {
	tests := []struct {
		raw    string
		pushes bool
		want   time.Duration
	}{
		{`{"cacheMillis":10000}`, true, 10 * time.Second},
		{`{"cacheMillis":20000}`, true, 10 * time.Second},
		{`{"cacheMillis":20000}`, false, 20 * time.Second},
		{`{"cacheMillis":3000}`, true, 3 * time.Second},
		{`{"cacheMillis":1}`, true, time.Second},
		{`{"cacheMillis":9223372036854775807}`, false, time.Minute},
		{`{"cacheMillis":-1}`, true, defaultInterval},
		{`{}`, true, defaultInterval},
		{`nonsense`, true, defaultInterval},
	}
	for _, test := range tests {
		if got := pollInterval([]byte(test.raw), test.pushes); got != test.want {
			t.Errorf("%s: got %v, want %v", test.raw, got, test.want)
		}
	}
}

// The answer to a poll is dropped if a push arrived after the poll was sent.
func TestPollAfterPushOnlyRenews(t *testing.T) {
	inWorld(t, []string{first}, nil, func(t *testing.T, w *world) {
		f := w.fakes[first]
		subscribe(t, w)
		time.Sleep(2 * time.Second)
		before := w.events.pushes()
		f.set(func(f *fake) {
			f.handle = func(http.ResponseWriter, *http.Request) bool { time.Sleep(time.Second); return false }
		})
		for polls := len(f.of(listLine)); len(f.of(listLine)) == polls; {
			time.Sleep(100 * time.Millisecond) // until the next poll is in flight
		}
		if _, dropped := (&receiver{transport: w.Transport, events: w.events}).handle(push("DEFAULT_GROUP@@orders", 5), server); dropped != "" {
			t.Fatal(dropped)
		}
		time.Sleep(2 * time.Second)
		if got := w.events.since(before); len(got) != 1 || got[0].Asked {
			t.Errorf("the engine received %d lists, want only the push", len(got))
		}
	})
}

// server is the address from which the fake server sends pushes.
var server = netip.MustParseAddrPort("10.0.0.1:40000")

func TestPushesCausePolls(t *testing.T) {
	inWorld(t, []string{first}, nil, func(t *testing.T, w *world) {
		f := w.fakes[first]
		subscribe(t, w)
		time.Sleep(5 * time.Second)
		r := &receiver{transport: w.Transport, events: w.events}
		stranger := netip.MustParseAddrPort("10.9.9.9:1")
		for range 100 {
			if ack, dropped := r.handle(push("DEFAULT_GROUP@@orders", 5), stranger); ack != nil || dropped != "udp_stranger" {
				t.Fatalf("push from an unknown sender: answered %s, dropped for %q", ack, dropped)
			}
			time.Sleep(50 * time.Millisecond)
		}
		if n := len(f.of(listLine)); n < 5 || n > 9 {
			t.Errorf("%d polls after 100 pushes from an unknown sender in 5s, want about one per second", n)
		}
	})
}

// The timestamps of two servers cannot be compared, because their clocks may differ. A push
// from another server than the last answer therefore only triggers a poll.
func TestPushOfAnotherServer(t *testing.T) {
	const second = "10.0.0.2:8848"
	inWorld(t, []string{first, second}, nil, func(t *testing.T, w *world) {
		subscribe(t, w)
		time.Sleep(5 * time.Second)
		other := netip.MustParseAddrPort("10.0.0.1:40000")
		if asked := w.caller.preferred.Load(); asked.HTTP() == first {
			other = netip.MustParseAddrPort("10.0.0.2:40000")
		}
		w.caller.learn(net.TCPAddrFromAddrPort(other)) // the client has sent requests to this server before
		before := w.events.pushes()
		polled := len(w.fakes[first].of(listLine)) + len(w.fakes[second].of(listLine))
		r := &receiver{transport: w.Transport, events: w.events}
		if ack, dropped := r.handle(push("DEFAULT_GROUP@@orders", 5), other); ack == nil || dropped != "" {
			t.Errorf("%s, %s", ack, dropped)
		}
		time.Sleep(10 * time.Millisecond)
		if n := len(w.fakes[first].of(listLine)) + len(w.fakes[second].of(listLine)); n != polled+1 {
			t.Errorf("%d polls, want one more than %d", n, polled)
		}
		for _, list := range w.events.since(before) {
			if !list.Asked {
				t.Error("the client used the list of the push")
			}
		}
	})
}

func TestOneNameInTwoNamespaces(t *testing.T) {
	inWorld(t, []string{first}, nil, func(t *testing.T, w *world) {
		f := w.fakes[first]
		subscribe(t, w)
		other := orders
		other.Namespace = "other"
		if _, err := w.Subscribe(t.Context(), other); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		before := w.events.pushes()
		polled := len(f.of(listLine))
		r := &receiver{transport: w.Transport, events: w.events}
		if ack, dropped := r.handle(push("DEFAULT_GROUP@@orders", 5), server); ack == nil || dropped != "" {
			t.Fatalf("%s, %s", ack, dropped)
		}
		time.Sleep(10 * time.Millisecond)
		if n := len(f.of(listLine)) - polled; n != 2 {
			t.Errorf("%d polls, want one for each namespace", n)
		}
		for _, list := range w.events.since(before) {
			if !list.Asked {
				t.Error("the client used a push whose namespace is ambiguous")
			}
		}
	})
}

func TestQueryDetectsTheGeneration(t *testing.T) {
	notFound := func(paths ...string) func(http.ResponseWriter, *http.Request) bool {
		return func(w http.ResponseWriter, r *http.Request) bool {
			for _, known := range paths {
				path, body, _ := strings.Cut(known, " ")
				if strings.HasSuffix(r.URL.Path, path) {
					_, _ = w.Write([]byte(body))
					return true
				}
			}
			w.WriteHeader(http.StatusNotFound)
			return true
		}
	}
	unauthorized := func(handle func(http.ResponseWriter, *http.Request) bool) func(http.ResponseWriter, *http.Request) bool {
		return func(w http.ResponseWriter, r *http.Request) bool {
			if !strings.Contains(r.URL.Path, "/api/") {
				w.WriteHeader(http.StatusUnauthorized) // version 0.9 answers with an empty body
				return true
			}
			return handle(w, r)
		}
	}
	without := func(path string, handle func(http.ResponseWriter, *http.Request) bool) func(http.ResponseWriter, *http.Request) bool {
		return func(w http.ResponseWriter, r *http.Request) bool {
			if strings.HasSuffix(r.URL.Path, path) {
				http.Error(w, "dom not found: orders", http.StatusNotFound)
				return true
			}
			return handle(w, r)
		}
	}
	host := `{"ip":"1.1.1.1","port":1,"healthy":true,"enabled":true,"weight":1.0}`
	tests := map[string]struct {
		handle func(http.ResponseWriter, *http.Request) bool
		path   string
		want   string
	}{
		"1.x": {nil, listLine, `"cacheMillis":10000`},
		"0.9": {
			unauthorized(notFound(`/v1/ns/api/hello {"msg":"Hello!"}`, `/v1/ns/api/srvIPXT {"dom":"orders","hosts":[]}`)),
			"GET /v1/ns/api/srvIPXT", `"dom":"orders"`,
		},
		"0.9 without the service": {
			unauthorized(without("/v1/ns/api/srvIPXT", notFound(`/v1/ns/api/hello {}`))), "GET /v1/ns/api/srvIPXT", `{"hosts":[]}`,
		},
		"3.x with the old API closed": {
			notFound(`/v3/client/ns/instance/list {"code":0,"message":"success","data":[` + host + `]}`),
			"GET /v3/client/ns/instance/list", `{"hosts":[` + host + `]}`,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{first}, nil, func(t *testing.T, w *world) {
				f := w.fakes[first]
				f.set(func(f *fake) { f.handle = test.handle })
				w.mu.Lock()
				w.up = false // as before the first session
				w.mu.Unlock()
				list, err := w.Query(t.Context(), orders)
				if err != nil || !strings.Contains(string(list.Raw), test.want) {
					t.Errorf("got %s, %v", list.Raw, err)
				}
				if len(f.of(test.path)) == 0 {
					t.Errorf("no request to %s", test.path)
				}
			})
		})
	}
}

func TestNoGroupsIn09(t *testing.T) {
	s := orders
	s.Group = "other"
	if err := supports(legacy{}, s); wire.KindOf(err) != wire.Unsupported || !strings.Contains(err.Error(), "use DEFAULT_GROUP") {
		t.Errorf("got %v, want an error that names DEFAULT_GROUP", err)
	}
	if err := supports(legacy{}, orders); err != nil {
		t.Error(err)
	}
}
