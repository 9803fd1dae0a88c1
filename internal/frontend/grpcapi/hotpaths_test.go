package grpcapi

import (
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/command/commandtest"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
)

// unobserved is an Observer that does nothing.
type unobserved struct{}

func (unobserved) Answered(string, int, time.Duration) {}
func (unobserved) Sent(time.Duration)                  {}
func (unobserved) PushEnded(string, time.Duration)     {}

// asleep is a stream whose Wake does nothing. The test takes its messages.
type asleep struct{}

func (asleep) Wake()               {}
func (asleep) WakeBulk()           {}
func (asleep) End(grpcconn.Status) {}

// idler is a transport connection that does nothing by itself.
type idler struct{}

func (i idler) Via() netip.Addr     { return i.Peer().Addr() }
func (idler) Peer() netip.AddrPort  { return netip.MustParseAddrPort("10.0.0.7:50001") }
func (idler) Local() netip.AddrPort { return netip.MustParseAddrPort("10.9.9.9:8848") }
func (idler) Close(grpcconn.Status) {}

func (idler) Certificate() *x509.Certificate { return nil }

func (idler) IsTLS() bool { return false }

// counted is a connection of an API without other goroutines, so that only its calls
// allocate.
type counted struct {
	t       testing.TB
	api     *API
	store   *registry.Store
	session grpcconn.Session
	frames  grpcconn.Frames
	message grpcconn.Message
	request grpcv2.Payload
}

func newCounted(t testing.TB) *counted {
	clock := bubbleClock{time.Now()}
	store := registry.NewStore(registry.DefaultConfig(), naming.Sinks{})
	log := slog.New(slog.DiscardHandler)
	c := &counted{t: t, store: store, message: grpcconn.Message{Buf: make([]byte, grpcconn.Headroom, 64<<10)}}
	configStore, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{})
	c.api = New(DefaultConfig(), func(netip.Addr) string { return "" }, Deps{
		Configs: configStore,
		Core:    naming.New(naming.DefaultConfig(), store, commandtest.Log(naming.NewStateMachine(store, clock).Apply), clock, naming.NoHooks{}, log),
		Encoder: naming.NewEncoder(1<<20, nil), Later: func(*registry.Subscriber, time.Duration, command.Instant) {},
		Observer: unobserved{}, Store: store, Log: log, Waits: reconnect.NewWaits(0),
	})
	c.session = c.api.Accept(idler{})
	c.frames = c.session.Open(asleep{})
	c.say(encoded(grpcv2.ConnectionSetup, ownSetup))
	return c
}

func encoded(requestType, body string) []byte {
	return grpcv2.AppendPayload(nil, &grpcv2.Head{Type: requestType, ClientIP: "10.0.0.7"}, []byte(body))
}

// registration returns a request that registers an instance of the connection.
func registration(service string, port, version int) []byte {
	return encoded(grpcv2.InstanceType, fmt.Sprintf(`{"namespace":"public","serviceName":%q,"groupName":"g","type":"registerInstance",`+
		`"instance":{"ip":"10.1.1.1","port":%d,"clusterName":"DEFAULT","weight":1.0,"healthy":true,"enabled":true,"ephemeral":true,`+
		`"metadata":{"zone":"a","version":"%d"}}}`, service, port, version))
}

// call makes a unary call, which must succeed.
func (c *counted) call(request []byte) {
	if err := c.request.Unmarshal(request); err != nil {
		c.t.Fatal(err)
	}
	m := &c.message
	*m = grpcconn.Message{Buf: m.Buf[:grpcconn.Headroom]}
	c.session.Answer(context.Background(), &c.request, m)
	if m.Written != nil {
		m.Written()
	}
	if m.Type == grpcv2.ErrorResponse {
		c.t.Fatalf("%s", m.Buf[grpcconn.Headroom:])
	}
}

// say sends a frame on the stream.
func (c *counted) say(frame []byte) {
	if err := c.request.Unmarshal(frame); err != nil {
		c.t.Fatal(err)
	}
	c.frames.Received(&c.request)
}

// take takes the next message of the stream.
func (c *counted) take() {
	m := &c.message
	*m = grpcconn.Message{Buf: m.Buf[:grpcconn.Headroom]}
	if !c.frames.Next(m) {
		c.t.Fatal("there is no message to send")
	}
}

// fill registers ten instances of orders through one connection.
func (c *counted) fill() {
	body := `{"namespace":"public","serviceName":"orders","groupName":"g","type":"batchRegisterInstance","instances":[`
	for port := range 10 {
		body += fmt.Sprintf(`{"ip":"10.2.2.2","port":%d,"clusterName":"DEFAULT","weight":1.0,"healthy":true,"enabled":true,"ephemeral":true},`, port+1)
	}
	other := &counted{t: c.t, session: c.api.Accept(idler{}), message: grpcconn.Message{Buf: make([]byte, grpcconn.Headroom)}}
	other.frames = other.session.Open(asleep{})
	other.say(encoded(grpcv2.ConnectionSetup, ownSetup))
	other.call(encoded(grpcv2.BatchInstance, body[:len(body)-1]+"]}"))
}

// hotPath is a frequent operation of clients.
type hotPath struct {
	name string
	most float64 // allocations of a run
	// prepare returns an operation that can run the given number of times.
	prepare func(c *counted, runs int) func(run int)
}

// hotPaths returns the frequent operations and the allocations that each may make: memory
// that is kept, and what the comments name.
func hotPaths() []hotPath {
	query := encoded(grpcv2.ServiceQuery, `{"namespace":"public","serviceName":"orders","groupName":"g","cluster":"","healthyOnly":false,"udpPort":0}`)
	check := encoded(grpcv2.HealthCheck, "{}")
	return []hotPath{
		{"health check", 0, func(c *counted, runs int) func(int) {
			return func(int) { c.call(check) }
		}},
		{"query of 10", 0, func(c *counted, runs int) func(int) {
			c.fill()
			return func(int) { c.call(query) }
		}},
		{"query of a configuration", 0, func(c *counted, runs int) func(int) {
			configstest.Publish(c.t, c.api.configs, parseKey("n/g/d"), strings.Repeat("a=1\n", 256))
			request := encoded(grpcv2.ConfigQuery, "{"+keyMembers("n/g/d")+"}")
			return func(int) { c.call(request) }
		}},
		// The instance with new metadata, the view, and its two encodings.
		{"query of 10 after a change", 8, func(c *counted, runs int) func(int) {
			c.fill()
			changes := requests(runs, func(run int) []byte { return registration("orders", 1, run) })
			return func(run int) {
				c.call(changes[run])
				c.call(query)
			}
		}},
		// The metadata with sorted keys, and the list of what the connection has registered.
		{"register again", 2, func(c *counted, runs int) func(int) {
			again := registration("orders", 1, 1)
			return func(int) { c.call(again) }
		}},
		// An added and a removed instance, and the view after each change.
		{"register another in its place", 9, func(c *counted, runs int) func(int) {
			others := requests(runs, func(run int) []byte { return registration("orders", run+1, 1) })
			return func(run int) { c.call(others[run]) }
		}},
		// The service, its cluster and its names, and sometimes the growth of a map.
		{"register in a new service", 9.5, func(c *counted, runs int) func(int) {
			news := requests(runs, func(run int) []byte { return registration("service-"+strconv.Itoa(run), 1, 1) })
			return func(run int) { c.call(news[run]) }
		}},
		// The allocation is the time of the change, which all subscribers share.
		{"push and its acknowledgement", 1, func(c *counted, runs int) func(int) {
			c.fill()
			c.call(encoded(grpcv2.SubscribeService, `{"namespace":"public","serviceName":"orders","groupName":"g","subscribe":true,"clusters":""}`))
			view := c.store.View(orders)
			subs := c.store.Subscribers(orders)
			first := c.api.requests.Load()
			acks := requests(runs, func(run int) []byte {
				return encoded("NotifySubscriberResponse", fmt.Sprintf(`{"resultCode":200,"errorCode":0,"success":true,"requestId":"%d"}`, first+uint64(run)+1))
			})
			return func(run int) {
				c.api.Push(view, orders, subs, c.api.core.Now(), false)
				c.take()
				c.say(acks[run])
			}
		}},
	}
}

// requests returns an operation that makes one of the requests in each run.
func requests(runs int, request func(run int) []byte) (list [][]byte) {
	for run := range runs {
		list = append(list, request(run))
	}
	return list
}

func BenchmarkHotPath(b *testing.B) {
	for _, p := range hotPaths() {
		b.Run(p.name, func(b *testing.B) {
			operation := p.prepare(newCounted(b), b.N)
			b.ReportAllocs()
			b.ResetTimer()
			for run := range b.N {
				operation(run)
			}
		})
	}
}
