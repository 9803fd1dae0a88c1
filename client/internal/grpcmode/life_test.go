package grpcmode

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/servers"
	"github.com/rollcall-registry/rollcall/client/internal/version"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/test/faulttest"
)

// Addresses of the servers in the tests.
const (
	first  = "10.1.0.1:9848"
	second = "10.1.0.2:9848"
	third  = "10.1.0.3:9848"
)

// The client connects to servers that announce and send their abilities, that announce but
// do not send them, and that do neither.
func TestSetup(t *testing.T) {
	unsettled := func() func(*grpctest.Peer, grpctest.Frame) (grpctest.Message, bool) {
		var n atomic.Int64
		return func(_ *grpctest.Peer, f grpctest.Frame) (grpctest.Message, bool) {
			if f.Type == grpcv2.HealthCheck && n.Add(1) < 4 {
				return grpctest.Refuse(grpcv2.CodeUnregistered, "Connection is unregistered."), true
			}
			return grpctest.Message{}, false
		}
	}
	for name, tt := range map[string]struct {
		script            grpctest.Script
		persistent, fuzzy bool
		least, most       time.Duration
	}{
		"2.0":                              {script: grpctest.Script{}, most: 100 * time.Millisecond},
		"2.0, slow to register":            {script: grpctest.Script{Answer: unsettled()}, least: 70 * time.Millisecond, most: 200 * time.Millisecond},
		"2.5":                              {script: grpctest.Script{Negotiates: true, Abilities: []string{grpcv2.AbilityPersistent}}, persistent: true, most: 100 * time.Millisecond},
		"3.0":                              {script: grpctest.Script{Negotiates: true, Abilities: []string{grpcv2.AbilityPersistent, "fuzzyWatch", "lock", "mcp"}}, persistent: true, fuzzy: true, most: 100 * time.Millisecond},
		"without abilities":                {script: grpctest.Script{Negotiates: true, Abilities: []string{}}, most: 100 * time.Millisecond},
		"abilities announced but not sent": {script: grpctest.Script{Negotiates: true}, least: negotiation, most: negotiation + time.Second},
		"abilities sent but not announced": {script: grpctest.Script{Abilities: []string{grpcv2.AbilityPersistent}}, most: 100 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				server := w.serve(first, tt.script)
				begun := time.Now()
				r := start(t, to(first), on(w), func(c *Config) {
					c.AppName = "shop"
					c.Labels = map[string]string{"zone": "a"}
					c.LocalIP = "192.0.2.7"
				})
				s := r.connected(t, 1)
				if took := time.Since(begun); took < tt.least || took > tt.most {
					t.Errorf("it took %v", took)
				}
				if s.Persistent != tt.persistent || s.Fuzzy != tt.fuzzy {
					t.Errorf("session %+v", s)
				}
				want := `{"headers":{},"module":"internal","clientVersion":"` + agent + version.Core(version.Text()) +
					`","tenant":"","labels":{"AppName":"shop","app_zone":"a","module":"naming","source":"sdk"},"abilityTable":{"fuzzyWatch":true}}`
				peer := server.Peers()[0]
				if got := peer.Setup(); got != want {
					t.Errorf("setup %s\nwant %s", got, want)
				}
				if asked := peer.Asked()[0]; asked.Type != grpcv2.ServerCheck || asked.ClientIP != "192.0.2.7" || asked.Headers["app"] != "shop" {
					t.Errorf("asked %+v", asked)
				}
			})
		})
	}
}

// The client sends a health check after 5 s without a message from the server, and not
// before.
func TestHealthChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		server := w.serve(first, grpctest.Script{Negotiates: true, Abilities: []string{}})
		r := start(t, to(first), on(w))
		r.connected(t, 1)
		checks := func() (n int) {
			for _, f := range server.Peers()[0].Asked() {
				if f.Type == grpcv2.HealthCheck {
					n++
				}
			}
			return n
		}
		before := checks() // sent during the setup
		time.Sleep(21 * time.Second)
		if n := checks() - before; n != 4 {
			t.Errorf("%d health checks in 21 s, want 4", n)
		}
		before = checks()
		for range 10 {
			time.Sleep(2 * time.Second)
			if _, err := r.Query(limited(t), service("orders")); err != nil {
				t.Fatal(err)
			}
		}
		if n := checks() - before; n != 0 {
			t.Errorf("%d health checks although the server had answered other requests, want 0", n)
		}
		if len(r.recorded().causes) > 0 || len(r.recorded().sessions) != 1 {
			t.Errorf("sessions %v, causes %v", r.recorded().sessions, r.recorded().causes)
		}
	})
}

// The client acknowledges requests on the stream with their request ID. Messages that it
// cannot decode are not acknowledged.
func TestAcknowledgements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		server := w.serve(first, grpctest.Script{Negotiates: true, Abilities: []string{"fuzzyWatch"}})
		r := start(t, to(first), on(w))
		r.connected(t, 1)
		peer := server.Peers()[0]
		for _, m := range []struct{ kind, body string }{
			{grpcv2.ClientDetection, string(grpcv2.AppendClientDetection(nil, 1))},
			{grpcv2.NotifySubscriber, `{"headers":{},"requestId":"2","serviceInfo":{"name":"nobody","groupName":"g","hosts":[]}}`},
			{grpcv2.FuzzyWatchChange, string(grpcv2.AppendFuzzyNotify(nil, 3, grpcv2.FuzzyChange{Service: "a@@b@@c", Change: grpcv2.AddService}))},
			{grpcv2.NotifySubscriber, `{"headers":{},"requestId":"4","serviceInfo":null}`},
			{grpcv2.NotifySubscriber, `{"headers":{},"requestId":"5","serviceInfo":{"name":`},
			{grpcv2.ClientDetection, `[]`},
			{"ConfigChangeNotifyRequest", `{"requestId":"6"}`},
			{grpcv2.ClientDetection, string(grpcv2.AppendClientDetection(nil, 7))},
		} {
			if err := peer.Say(m.kind, m.body); err != nil {
				t.Fatal(err)
			}
		}
		if err := peer.Send([]byte("\xff\xff\xff\xff no message")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		var got []string
		for _, f := range peer.Heard() {
			a, err := grpcv2.DecodeResponse(f.Body)
			if err != nil || !a.OK() {
				t.Errorf("%s %s is not an acknowledgement", f.Type, f.Body)
			}
			got = append(got, f.Type+" "+a.RequestID)
		}
		want := []string{
			"ClientDetectionResponse 1", "NotifySubscriberResponse 2", "NamingFuzzyWatchChangeNotifyResponse 3",
			"NotifySubscriberResponse 4", "ClientDetectionResponse 7",
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("got  %v\nwant %v", got, want)
		}
		dropped := []string{"grpc_unwanted", "grpc_empty", "grpc_malformed", "grpc_malformed", "grpc_unknown", "grpc_malformed"}
		if fmt.Sprint(r.recorded().dropped) != fmt.Sprint(dropped) {
			t.Errorf("dropped %v\nwant %v", r.recorded().dropped, dropped)
		}
		if len(r.recorded().lists)+len(r.recorded().changes)+len(r.recorded().causes) > 0 {
			t.Errorf("unexpected events: lists %v, changes %v, causes %v", r.recorded().lists, r.recorded().changes, r.recorded().causes)
		}
	})
}

// The client notices a broken connection within 8 s. When the network works again, it
// reconnects within the longest back-off.
func TestBrokenNetworks(t *testing.T) {
	for name, fault := range map[string]faulttest.Fault{
		"cut": faulttest.Refused, "black hole": faulttest.BlackHole, "half open": faulttest.HalfOpen,
	} {
		for _, down := range []time.Duration{10 * time.Second, time.Minute} {
			t.Run(fmt.Sprint(name, " for ", down), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newWorld(t)
					w.serve(first, grpctest.Script{Negotiates: true, Abilities: []string{}})
					r := start(t, to(first), on(w), patient)
					before := r.connected(t, 1)
					time.Sleep(time.Minute)
					w.Set(first, fault)
					begun := time.Now()
					r.wait(t, "loss", func() bool { return !r.up })
					if took := time.Since(begun); took > 8*time.Second {
						t.Errorf("noticed after %v", took)
					}
					if _, err := r.Query(limited(t), service("orders")); wire.KindOf(err) != wire.NotConnected || err.Error() == "" {
						t.Errorf("query: %v", err)
					}
					time.Sleep(down - time.Since(begun))
					dials := w.Dials(first)
					w.Set(first, faulttest.Healthy)
					begun = time.Now()
					if s := r.connected(t, 2); s.ID == before.ID {
						t.Error("two sessions have the same ID")
					}
					if took := time.Since(begun); took > 8*time.Second {
						t.Errorf("connected after %v", took)
					}
					if most := int(down/time.Second) + 5; dials > most {
						t.Errorf("%d dials in %v", dials, down)
					}
				})
			})
		}
	}
}

// If a request is not answered, the client checks the connection at once.
func TestSilenceAfterACall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.serve(first, grpctest.Script{Negotiates: true, Abilities: []string{}})
		r := start(t, to(first), on(w))
		r.connected(t, 1)
		w.Set(first, faulttest.BlackHole)
		begun := time.Now()
		if _, err := r.Query(limited(t), service("orders")); wire.KindOf(err) != wire.NotConnected {
			t.Errorf("got %v", err)
		}
		r.wait(t, "loss", func() bool { return !r.up })
		if took := time.Since(begun); took != 6*time.Second {
			t.Errorf("noticed after %v", took)
		}
	})
}

// The client notices immediately that a server was killed, and reconnects when it is back.
func TestKilledServer(t *testing.T) {
	for _, down := range []time.Duration{5 * time.Second, time.Minute} {
		t.Run(down.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				script := grpctest.Script{Negotiates: true, Abilities: []string{}}
				w.serve(first, script)
				r := start(t, to(first), on(w), patient)
				r.connected(t, 1)
				time.Sleep(30 * time.Second)
				begun := time.Now()
				w.kill(first)
				r.wait(t, "loss", func() bool { return !r.up })
				if took := time.Since(begun); took > 100*time.Millisecond {
					t.Errorf("noticed after %v", took)
				}
				time.Sleep(down)
				w.serve(first, script)
				begun = time.Now()
				r.connected(t, 2)
				if took := time.Since(begun); took > 6*time.Second {
					t.Errorf("connected after %v", took)
				}
			})
		})
	}
}

// If a server answers that it is still starting, the client retries and reports NotReady,
// not NotConnected.
func TestNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		var ready atomic.Bool
		w.serve(first, grpctest.Script{Answer: func(*grpctest.Peer, grpctest.Frame) (grpctest.Message, bool) {
			return grpctest.Refuse(grpcv2.CodeStarting, "Server is starting,please try later."), !ready.Load()
		}})
		r := start(t, to(first), on(w), patient)
		time.Sleep(10 * time.Second)
		for _, cause := range r.recorded().causes {
			if wire.KindOf(cause) != wire.NotReady {
				t.Errorf("reported %v, want NotReady", cause)
			}
		}
		if n := w.Dials(first); n < 8 || n > 40 {
			t.Errorf("%d dials in 10 s", n)
		}
		ready.Store(true)
		begun := time.Now()
		r.connected(t, 1)
		if took := time.Since(begun); took > notReady+100*time.Millisecond {
			t.Errorf("connected after %v", took)
		}
	})
}

// An answer after 2.9 s is accepted. A call without an answer ends after 3 s, or earlier
// with its context. Neither closes the connection.
func TestSlowServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		var delay atomic.Int64
		w.serve(first, grpctest.Script{Negotiates: true, Abilities: []string{}, Answer: func(_ *grpctest.Peer, f grpctest.Frame) (grpctest.Message, bool) {
			if f.Type != grpcv2.HealthCheck {
				time.Sleep(time.Duration(delay.Load()))
			}
			return grpctest.Message{}, false
		}})
		r := start(t, to(first), on(w))
		r.connected(t, 1)
		delay.Store(int64(2900 * time.Millisecond))
		if _, err := r.Query(limited(t), service("orders")); err != nil {
			t.Error(err)
		}
		delay.Store(int64(10 * time.Second))
		begun := time.Now()
		_, err := r.Query(limited(t), service("orders"))
		if took := time.Since(begun); wire.KindOf(err) != wire.NotConnected || took != 3*time.Second {
			t.Errorf("%v after %v", err, took)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 700*time.Millisecond)
		defer cancel()
		begun = time.Now()
		_, err = r.Query(ctx, service("orders"))
		if took := time.Since(begun); !errors.Is(err, context.DeadlineExceeded) || took != 700*time.Millisecond {
			t.Errorf("%v after %v", err, took)
		}
		time.Sleep(time.Minute)
		if len(r.recorded().sessions) != 1 || len(r.recorded().causes) > 0 {
			t.Errorf("sessions %v, causes %v", r.recorded().sessions, r.recorded().causes)
		}
	})
}

// A server that still sends messages is slow, not lost. A new connection would make it register and push everything again.
func TestLateHealthCheckOfWorkingServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		var delay atomic.Int64
		server := w.serve(first, grpctest.Script{Negotiates: true, Abilities: []string{}, Answer: func(*grpctest.Peer, grpctest.Frame) (grpctest.Message, bool) {
			time.Sleep(time.Duration(delay.Load()))
			return grpctest.Message{}, false
		}})
		r := start(t, to(first), on(w))
		r.connected(t, 1)
		peer := server.Peers()[0]
		delay.Store(int64(4 * time.Second))
		for id := range uint64(5) {
			if _, err := r.Query(limited(t), service("orders")); wire.KindOf(err) != wire.NotConnected {
				t.Fatalf("got %v, want a timeout", err)
			}
			time.Sleep(time.Second) // the health check has begun
			if err := peer.Say(grpcv2.ClientDetection, string(grpcv2.AppendClientDetection(nil, id+1))); err != nil {
				t.Fatal(err)
			}
			time.Sleep(alive)
			if causes := r.recorded().causes; len(causes) > 0 {
				t.Fatalf("the client gave up its connection: %v", causes)
			}
		}
		time.Sleep(idle + alive)
		if len(r.recorded().causes) == 0 {
			t.Error("the client keeps a connection on which nothing arrives")
		}
		delay.Store(0)
		time.Sleep(time.Minute) // the late answers end
	})
}

// A rejected request does not end the connection, unless the error says that the server
// does not know the connection.
func TestRefusals(t *testing.T) {
	for _, tt := range []struct {
		code    int32
		message string
		kind    wire.Kind
		ends    bool
	}{
		{code: 300, kind: wire.NotReady},
		{code: 301, kind: wire.Unregistered, ends: true},
		{code: -401, kind: wire.Unregistered, ends: true},
		{code: 302, kind: wire.Unsupported},
		{code: 501, kind: wire.Unsupported},
		{code: 400, message: "Param 'serviceName' is illegal", kind: wire.Invalid},
		{code: -400, kind: wire.Invalid},
		{code: 400, message: "errMsg: Current service g@@s is persistent service, can't register ephemeral instance.", kind: wire.Conflict},
		{code: 400, message: "errMsg: Current service g@@s is ephemeral service, can't register persistent instance.", kind: wire.Conflict},
		{code: 401, kind: wire.Unauthorized},
		{code: 403, message: "authorization failed!", kind: wire.Forbidden},
		{code: 403, message: "token invalid!", kind: wire.Unauthorized},
		{code: 403, message: "Code: 401, Message: User not found! Please check", kind: wire.Unauthorized},
		{code: 404, kind: wire.NotFound},
		{code: 20404, kind: wire.NotFound},
		{code: 409, kind: wire.Conflict},
		{code: 500, message: "java.lang.NullPointerException", kind: wire.Unknown},
		{code: 502, kind: wire.Overloaded},
		{code: 503, message: "over threshold", kind: wire.Overloaded},
		{code: -503, kind: wire.Overloaded},
		{code: 50310, kind: wire.Overloaded},
	} {
		t.Run(fmt.Sprint(tt.code, tt.message), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.serve(first, grpctest.Script{Answer: func(_ *grpctest.Peer, f grpctest.Frame) (grpctest.Message, bool) {
					return grpctest.Refuse(tt.code, tt.message), f.Type == grpcv2.InstanceType
				}})
				r := start(t, to(first), on(w))
				r.connected(t, 1)
				err := r.Publish(limited(t), service("orders"), []wire.Instance{instance(1)})
				e, ok := err.(*wire.Error) //nolint:errorlint // callers rely on this exact type
				if !ok || e.Kind != tt.kind || e.Server != first || e.ErrorCode != int(tt.code) || e.ResultCode != 500 || e.Message != tt.message || e.Attempts != 1 {
					t.Fatalf("got %#v", err)
				}
				if tt.ends {
					r.connected(t, 2)
					return
				}
				time.Sleep(time.Minute)
				if len(r.recorded().sessions) != 1 || len(r.recorded().causes) > 0 {
					t.Errorf("sessions %v, causes %v", r.recorded().sessions, r.recorded().causes)
				}
			})
		})
	}
}

// If a health check shows that the server does not know the connection, the client
// reconnects: it would receive no pushes.
func TestForgottenConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		var forgotten atomic.Bool
		w.serve(first, grpctest.Script{Answer: func(p *grpctest.Peer, f grpctest.Frame) (grpctest.Message, bool) {
			return grpctest.Refuse(grpcv2.CodeUnregistered, ""), p.ID == 1 && forgotten.Load() && f.Type == grpcv2.HealthCheck
		}})
		r := start(t, to(first), on(w))
		r.connected(t, 1)
		forgotten.Store(true)
		r.connected(t, 2)
	})
}

// The client reconnects whenever the server ends the stream, with or without an error,
// because pushes need the stream.
func TestStreamEnds(t *testing.T) {
	for name, cause := range map[string]error{"OK": nil, "error": fmt.Errorf("evicted")} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				server := w.serve(first, grpctest.Script{})
				r := start(t, to(first), on(w))
				r.connected(t, 1)
				server.Peers()[0].End(cause)
				r.connected(t, 2)
				synctest.Wait()
				if n := len(server.Peers()); n != 1 {
					t.Errorf("%d connections", n)
				}
				if len(r.recorded().causes) != 1 || wire.KindOf(r.recorded().causes[0]) != wire.NotConnected {
					t.Errorf("causes %v", r.recorded().causes)
				}
			})
		})
	}
}

// If a server closes every new connection, the client backs off.
func TestConnectionsThatEndAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		server := w.serve(first, grpctest.Script{})
		r := start(t, to(first), on(w), patient)
		for n := range 20 {
			r.connected(t, n+1)
			synctest.Wait() // until the server has dropped the previous connection
			server.Peers()[0].End(nil)
		}
		begun := time.Now()
		r.connected(t, 21)
		time.Sleep(time.Minute)
		if n := w.Dials(first); n > 25 {
			t.Errorf("%d dials, want at most 25; %v since the last connection was closed", n, time.Since(begun))
		}
	})
}

// Servers that refuse connections are skipped. Each server is tried once per round.
func TestRefusingServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		r := start(t, to(first, second, third), on(w), patient)
		time.Sleep(20 * time.Second)
		a := w.Dials(first)
		b := w.Dials(second)
		c := w.Dials(third)
		if a != b || b != c || a > 30 {
			t.Errorf("dials %d %d %d", a, b, c)
		}
		for _, cause := range r.recorded().causes {
			if wire.KindOf(cause) != wire.NotConnected {
				t.Errorf("reported %v, want NotConnected", cause)
			}
		}
		w.serve(third, grpctest.Script{})
		if s := r.connected(t, 1); s.Server != third {
			t.Errorf("connected to %s", s.Server)
		}
	})
}

// A change of the server list ends the back-off between rounds. If the current server is
// removed from the list, the client first connects to another one and then leaves it.
func TestListChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.serve(first, grpctest.Script{})
		w.serve(second, grpctest.Script{})
		list := entries{third}
		r := start(t, in(&list), on(w), func(c *Config) {
			c.Backoff = servers.Backoff{Min: time.Hour, Max: time.Hour}
		})
		synctest.Wait()
		list.set(t, r.list, first)
		if s := r.connected(t, 1); s.Server != first {
			t.Errorf("connected to %s", s.Server)
		}
		time.Sleep(2 * time.Hour) // long enough that the back-off for short connections does not apply
		causes := len(r.recorded().causes)
		list.set(t, r.list, second)
		if s := r.connected(t, 2); s.Server != second {
			t.Errorf("connected to %s", s.Server)
		}
		if len(r.recorded().causes) != causes {
			t.Errorf("the client was disconnected in between: %v", r.recorded().causes[causes:])
		}
	})
}

// An HTTP proxy may send the requests of a client over another connection than its stream.
// The server then answers each request that it does not know the connection.
func TestProxyThatSpreadsRequests(t *testing.T) {
	for _, negotiates := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.serve(first, grpctest.Script{
				Negotiates: negotiates, Abilities: []string{grpcv2.AbilityPersistent},
				Answer: func(_ *grpctest.Peer, request grpctest.Frame) (answer grpctest.Message, ok bool) {
					if request.Type != grpcv2.HealthCheck {
						return answer, false
					}
					answer.Type = "ErrorResponse"
					answer.Body = `{"resultCode":500,"errorCode":301,"message":"Connection is unregistered."}`
					return answer, true
				},
			})
			r := start(t, to(first), on(w))
			r.wait(t, "cause", func() bool { return len(r.causes) > 0 })
			if recorded := r.recorded(); len(recorded.sessions) > 0 || !errors.Is(recorded.causes[0], errSpread) {
				t.Errorf("sessions %v, cause %v", recorded.sessions, recorded.causes[0])
			}
		})
	}
}

func TestSlowSetupIsToldFromAClosedPort(t *testing.T) {
	for _, late := range []string{grpcv2.ServerCheck, grpcv2.HealthCheck, ""} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			if late != "" {
				w.serve(first, grpctest.Script{Answer: func(_ *grpctest.Peer, f grpctest.Frame) (grpctest.Message, bool) {
					if f.Type == late {
						<-t.Context().Done()
					}
					return grpctest.Message{}, false
				}})
			}
			r := start(t, to(first), on(w))
			r.wait(t, "failure", func() bool { return len(r.causes) > 0 })
			if e, ok := errors.AsType[*wire.Error](r.recorded().causes[0]); !ok || e.Slow != (late != "") {
				t.Errorf("with a late %q, the cause is %#v", late, e)
			}
		})
	}
}
