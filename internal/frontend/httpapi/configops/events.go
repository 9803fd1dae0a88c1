package configops

import (
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/streams"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

const (
	// eventsIdle is the time between comments, which keep proxies from closing the connection and
	// show when the reader has gone. The reader's credentials are checked as often.
	eventsIdle = 10 * time.Second
	// maxQueued is the number of events that a reader may fall behind. A single write may have more.
	maxQueued = 10_000
)

// queue holds the events that a reader has not been sent. All readers share their memory.
type queue struct {
	ready chan struct{}

	mu     sync.Mutex
	writes [][]catalog.Event
	count  int
	missed bool
}

// add queues the events of a write, or with nil records that some are missed.
func (q *queue) add(events []catalog.Event) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if events == nil || q.count >= maxQueued {
		q.writes = nil
		q.count = 0
		q.missed = true
	}
	q.writes = append(q.writes, events)
	q.count = q.count + len(events)
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

func (q *queue) take() (writes [][]catalog.Event, missed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	writes = q.writes
	missed = q.missed
	q.writes = nil
	q.count = 0
	q.missed = false
	return writes, missed
}

// events answers GET /configs/events with server-sent events. Every member applies every change,
// so it needs no other member.
func (a *API) events(x *httpd.Exchange) (any, error) {
	p := paramsOf(x)
	namespace := p.scope()
	group := p.text("group")
	dataID := p.text("dataId")
	leave, err := a.following.Join(x.Caller())
	if err != nil {
		return nil, opswire.NewRefusal(503, err)
	}
	defer leave()
	if mirrored := p.list("mirror"); len(mirrored) > 0 {
		defer a.store.NoteMirror(newMirror(x, mirrored))()
	}
	q := &queue{ready: make(chan struct{}, 1)}
	defer a.store.Subscribe(configs.Subscriber{Changed: q.add, Erased: func([]catalog.Event) { q.add(nil) }, Reset: func() { q.add(nil) }})()

	x.SetHeader("X-Accel-Buffering", "no") // nginx would delay the events
	// An error means that the reader has gone.
	_ = x.Stream("text/event-stream", func(w io.Writer) error {
		return follow(x, w, q, func(key catalog.Key) bool {
			return (namespace == "" || namespace == key.Namespace) && (group == "" || group == key.Group) && (dataID == "" || dataID == key.DataID) &&
				x.Caller().May(auth.Read, resource(key))
		})
	})
	return nil, nil
}

// newMirror describes a reader that mirrors the configurations of some namespaces, or of "*".
func newMirror(x *httpd.Exchange, namespaces []string) *configs.Mirror {
	for i := range namespaces {
		namespaces[i] = strings.Clone(namespaces[i])
	}
	caller := x.Caller()
	return &configs.Mirror{Address: x.Client().String(), Copies: func(key catalog.Key) bool {
		return (slices.Contains(namespaces, "*") || slices.Contains(namespaces, key.Namespace)) && caller.May(auth.Read, resource(key))
	}}
}

// follow writes the selected events until the server stops or the reader's login ends.
func follow(x *httpd.Exchange, w io.Writer, q *queue, selected func(catalog.Key) bool) (err error) {
	send := func(name string, data any) {
		if err == nil {
			_, err = w.Write(streams.AppendEvent(nil, "", name, data))
		}
	}
	idle := time.NewTicker(eventsIdle)
	defer idle.Stop()
	for send(opsv1.EventsReady, struct{}{}); err == nil; {
		if err = w.(httpd.Flusher).Flush(); err != nil {
			break
		}
		select {
		case <-x.Draining():
			return nil
		case <-idle.C:
			if !x.StillAllowed() {
				return nil
			}
			_, err = io.WriteString(w, streams.KeepAlive)
		case <-q.ready:
			writes, missed := q.take()
			if missed {
				send(opsv1.EventsMissed, struct{}{})
			}
			for _, events := range writes {
				for i := range events {
					if selected(events[i].Key) {
						send(opsv1.EventsChange, wireEvent(&events[i]))
					}
				}
			}
		}
	}
	return err
}
