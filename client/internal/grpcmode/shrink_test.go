package grpcmode

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
)

// port is an instance, reduced to its port and metadata.
type port struct {
	Port     int
	Metadata json.RawMessage
}

// batches simulates a server with batch registration, for one connection and one service.
type batches struct {
	adds   bool // a batch is added to the registered instances, as in r-nacos, instead of replacing them
	single bool // a deregistration removes only the named instance instead of all
	stale  time.Duration
	secret bool // the client may not query the list

	mu       sync.Mutex
	held     []int
	shown    []int
	log      []string
	metadata map[int]string // of the last registration of each port
}

func (b *batches) answer(_ *grpctest.Peer, f grpctest.Frame) (grpctest.Message, bool) {
	var q struct {
		Type      string
		Instance  port
		Instances []port
	}
	_ = json.Unmarshal(f.Body, &q)
	b.mu.Lock()
	defer b.mu.Unlock()
	switch f.Type {
	case grpcv2.InstanceType, grpcv2.BatchInstance:
		b.change(q.Type == grpcv2.Deregister, append(q.Instances, q.Instance))
		return grpctest.Answer(grpcv2.InstanceResponse, ""), true
	case grpcv2.ServiceQuery:
		b.log = append(b.log, "query")
		if b.secret {
			return grpctest.Refuse(codeForbidden, "authorization failed!"), true
		}
		var hosts []string
		for _, port := range b.shown {
			hosts = append(hosts, fmt.Sprintf(`{"ip":"10.0.0.1","port":%d,"metadata":%s}`, port, cmp.Or(b.metadata[port], "{}")))
		}
		return grpctest.Answer(grpcv2.QueryServiceResponse, `"serviceInfo":{"hosts":[`+strings.Join(hosts, ",")+`]}`), true
	}
	return grpctest.Message{}, false
}

// change registers or deregisters instances; those without a port are ignored. The caller
// holds mu.
func (b *batches) change(deregister bool, instances []port) {
	before := b.held
	var ports []int
	for _, i := range instances {
		if i.Port > 0 {
			ports = append(ports, i.Port)
			if b.metadata == nil {
				b.metadata = make(map[int]string)
			}
			b.metadata[i.Port] = string(i.Metadata)
		}
	}
	named := func(n int) bool { return slices.Contains(ports, n) }
	switch {
	case deregister && b.single:
		b.held = slices.DeleteFunc(slices.Clone(before), named)
	case deregister:
		b.held = nil
	case b.adds:
		b.held = append(slices.DeleteFunc(slices.Clone(before), named), ports...)
	default:
		b.held = ports
	}
	slices.Sort(b.held)
	what := "publish"
	if deregister {
		what = "deregister"
	}
	b.log = append(b.log, what)
	now := b.held
	if b.stale == 0 {
		b.shown = now
		return
	}
	time.AfterFunc(b.stale, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.shown = now
	})
}

func (b *batches) said() (held, log string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	held = fmt.Sprint(b.held)
	log = strings.Join(b.log, " ")
	b.log = nil
	return held, log
}

// Publishing a smaller set removes the other instances, even on servers where a batch only
// adds.
func TestSmallerSet(t *testing.T) {
	for name, test := range map[string]struct {
		server        *batches
		first, second string // expected requests for the first smaller set, and for later ones
		all           string // expected requests for removing three instances at once
	}{
		"replaces":                           {&batches{}, "publish query", "publish query", "deregister query"},
		"replaces, list is delayed":          {&batches{stale: 490 * time.Millisecond}, "publish query query query", "publish", "deregister"},
		"adds":                               {&batches{adds: true}, "publish query query query query query query query publish publish query deregister publish query", "publish query deregister publish query", "deregister query"},
		"adds, deregisters single instances": {&batches{adds: true, single: true}, "publish query query query query query query query publish publish query deregister publish query", "publish query deregister publish query", "deregister query deregister deregister"},
		"queries are forbidden":              {&batches{secret: true}, "publish query deregister publish query", "publish query deregister publish query", "deregister query deregister deregister"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				b := test.server
				w.serve(first, grpctest.Script{Answer: b.answer})
				r := start(t, to(first), on(w))
				r.connected(t, 1)
				publish := func(want string, ports ...int) {
					t.Helper()
					time.Sleep(time.Second)
					if err := r.Publish(limited(t), service("orders"), set(ports...)); err != nil {
						t.Fatal(err)
					}
					if held, log := b.said(); held != fmt.Sprint(ports) || log != want {
						t.Errorf("the server has %v after the requests %s, want %v after %s", held, log, ports, want)
					}
				}
				publish("publish", 1, 2, 3, 4)
				publish(test.first, 1, 2, 4)
				publish(test.second, 2, 4)
				publish(test.second, 4)
				publish("deregister")
				publish("publish", 5, 6, 7)
				publish(test.all)
			})
		})
	}
}

// If another client has registered the removed instance too, it stays in the list. This is
// not an error, and no reason to deregister, which would remove the other instances.
func TestSmallerSetOfTwoClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		b := new(batches)
		w.serve(first, grpctest.Script{Answer: func(p *grpctest.Peer, f grpctest.Frame) (grpctest.Message, bool) {
			if f.Type == grpcv2.ServiceQuery {
				b.mu.Lock()
				defer b.mu.Unlock()
				return grpctest.Answer(grpcv2.QueryServiceResponse, `"serviceInfo":{"hosts":[{"ip":"10.0.0.1","port":1}]}`), true
			}
			return b.answer(p, f)
		}})
		r := start(t, to(first), on(w))
		r.connected(t, 1)
		for _, instances := range [][]wire.Instance{set(1, 2), set(2), set(1, 2), set(2)} {
			if err := r.Publish(limited(t), service("orders"), instances); err != nil {
				t.Fatal(err)
			}
		}
		if held, log := b.said(); held != "[2]" || log != strings.TrimSpace(strings.Repeat("publish ", 6)) {
			t.Errorf("the server has %v after %s, want [2] after four sets and one probe", held, log)
		}
	})
}
