package ops_test

import (
	"bufio"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// stream reads server-sent events.
type stream struct {
	t     *testing.T
	lines *bufio.Scanner
	close func() error
}

// sent is an event as it was received.
type sent struct{ id, name, data string }

// follow opens the event stream.
func (r *rig) follow(query string, headers ...string) *stream {
	r.t.Helper()
	req, err := http.NewRequestWithContext(r.t.Context(), http.MethodGet, r.URL()+"/rollcall/v1/events?"+query, http.NoBody)
	if err != nil {
		r.t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = resp.Body.Close() })
	if got := resp.Header.Get("Content-Type"); resp.StatusCode != http.StatusOK || got != "text/event-stream" {
		r.t.Fatalf("got %d %s", resp.StatusCode, got)
	}
	return &stream{r.t, bufio.NewScanner(resp.Body), resp.Body.Close}
}

// next waits for the next event and returns it.
func (s *stream) next() (e sent) {
	s.t.Helper()
	for s.lines.Scan() {
		name, value, _ := strings.Cut(s.lines.Text(), ": ")
		switch name {
		case "id":
			e.id = value
		case "event":
			e.name = value
		case "data":
			e.data = value
		case "":
			if e.name != "" {
				return e
			}
		}
	}
	s.t.Fatalf("the stream ended: %v", s.lines.Err())
	return e
}

// change returns the next event, which must be a change, as "kind service".
func (s *stream) change() (text, id string) {
	s.t.Helper()
	e := s.next()
	var change opsv1.Event
	if err := json.Unmarshal([]byte(e.data), &change); err != nil || e.name != opsv1.EventsChange {
		s.t.Fatalf("got %+v, %v; want a change", e, err)
	}
	return change.Kind + " " + change.Service.Service, e.id
}

func TestEvents(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.register("serviceName=before", "ip=10.0.0.1", "port=80")
	all := r.follow("")
	orders := r.follow("service=orders&kind=registered,removed")
	for _, s := range []*stream{all, orders} {
		if e := s.next(); e.name != opsv1.EventsReady || e.data != `{"seq":`+e.id+`}` {
			t.Fatalf("the first event is %+v", e)
		}
	}
	r.register("serviceName=stock", "ip=10.0.0.1", "port=80")
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80")
	r.v1("DELETE", "/instance", "serviceName=orders", "ip=10.0.0.1", "port=80")

	for _, want := range []string{"service created stock", "registered stock", "service created orders", "registered orders", "removed orders"} {
		if got, _ := all.change(); got != want {
			t.Errorf("all: got %s, want %s", got, want)
		}
	}
	got, id := orders.change()
	if got != "registered orders" {
		t.Errorf("orders: got %s", got)
	}
	_ = orders.close()

	// The next connection continues after the last event.
	again := r.follow("service=orders", "Last-Event-ID", id)
	again.next()
	if got, _ := again.change(); got != "removed orders" {
		t.Errorf("resumed: got %s", got)
	}
}

// TestEventsAfterUnknownEvent resumes after an event that is newer than the history, as after the
// loss of the data directory. The stream must report that events may be missing.
func TestEventsAfterUnknownEvent(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	s := r.follow("after=4000000000000")
	if first, second := s.next(), s.next(); first.name != opsv1.EventsReady || second.name != opsv1.EventsMissed {
		t.Errorf("got %+v, %+v", first, second)
	}
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80")
	if got, _ := s.change(); got != "service created orders" {
		t.Errorf("then %s", got)
	}
}

func TestEventsRefuse(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for query, want := range map[string]string{
		"after=x":   `400 after: "x" is not a whole number from 0 to 4611686018427387904`,
		"port=x":    `400 port: "x" is not a whole number from 0 to 65535`,
		"kind=fell": `400 kind: "fell" is not one of registered`,
	} {
		if got := r.refusal("GET", "/rollcall/v1/events?"+query, http.NoBody); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}
