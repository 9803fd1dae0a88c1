package grpcmode

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/auth"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
)

// notify returns the body of a push.
func notify(id int, namespace, group, name, hosts string) string {
	return fmt.Sprintf(`{"headers":{},"module":"naming","requestId":"%d","namespace":%s,"serviceInfo":{"name":%q,"groupName":%q,"clusters":"","cacheMillis":10000,"hosts":[%s],"lastRefTime":%d}}`,
		id, namespace, name, group, hosts, id)
}

// subscribed returns a transport with a subscription, and its peer on the server.
func subscribed(t *testing.T, w *world, script grpctest.Script, services ...wire.Service) (*rig, *grpctest.Peer) {
	server := w.serve(first, script)
	r := start(t, to(first), on(w))
	r.connected(t, 1)
	for _, s := range services {
		if _, err := r.Subscribe(limited(t), s); err != nil {
			t.Fatal(err)
		}
	}
	return r, server.Peers()[0]
}

// say sends a push and waits until it has been handled.
func say(t *testing.T, p *grpctest.Peer, body string) {
	t.Helper()
	if err := p.Say(grpcv2.NotifySubscriber, body); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
}

// The engine receives all pushes unchanged and in order, including duplicates: it decides
// itself which are new.
func TestPushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		orders := service("orders")
		r, peer := subscribed(t, newWorld(t), grpctest.Script{}, orders)
		host := `{"ip":"10.0.0.1","port":1,"metadata":{"text":"}]\\\" ünd"}}`
		for _, body := range []string{
			notify(3, "null", "DEFAULT_GROUP", "orders", host), notify(3, "null", "DEFAULT_GROUP", "orders", host),
			notify(2, `""`, "DEFAULT_GROUP", "orders", ""), notify(4, `"public"`, "", "DEFAULT_GROUP@@orders", ""),
			`{"requestId":"5","serviceInfo":{"name":"orders","groupName":"DEFAULT_GROUP","hosts":null}}`,
		} {
			say(t, peer, body)
		}
		if len(r.recorded().lists) != 5 || len(peer.Heard()) != 5 {
			t.Fatalf("%d lists, %d acknowledgements", len(r.recorded().lists), len(peer.Heard()))
		}
		want := `{"name":"orders","groupName":"DEFAULT_GROUP","clusters":"","cacheMillis":10000,"hosts":[` + host + `],"lastRefTime":3}`
		for n, l := range r.recorded().lists {
			if l.Service != orders || l.Asked || l.Session != r.recorded().sessions[0].ID || l.Server != first {
				t.Errorf("%d: %+v", n, l)
			}
			if n < 2 && string(l.Raw) != want {
				t.Errorf("%d: %s\nwant %s", n, l.Raw, want)
			}
		}
		if !strings.Contains(string(r.recorded().lists[2].Raw), `"lastRefTime":2`) {
			t.Errorf("out of order: %s", r.recorded().lists[2].Raw)
		}

		if err := r.Unsubscribe(limited(t), orders); err != nil {
			t.Fatal(err)
		}
		say(t, peer, notify(6, "null", "DEFAULT_GROUP", "orders", ""))
		if len(r.recorded().lists) != 5 || len(r.recorded().dropped) != 1 {
			t.Errorf("%d lists after Unsubscribe, dropped %v", len(r.recorded().lists), r.recorded().dropped)
		}
	})
}

// A push does not name the namespace of its service. If several namespaces are possible,
// the client queries them all.
func TestSameNameInTwoNamespaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := service("orders"), service("orders")
		b.Namespace = "other"
		r, peer := subscribed(t, newWorld(t), grpctest.Script{}, a, b)
		say(t, peer, notify(2, "null", "DEFAULT_GROUP", "orders", `{"ip":"10.0.0.1","port":1}`))
		got := map[wire.Service]bool{}
		for _, l := range r.recorded().lists {
			got[l.Service] = l.Asked
		}
		if len(r.recorded().lists) != 2 || !got[a] || !got[b] {
			t.Errorf("lists %+v", r.recorded().lists)
		}
		say(t, peer, notify(3, `"other"`, "DEFAULT_GROUP", "orders", ""))
		if len(r.recorded().lists) != 3 || r.recorded().lists[2].Service != b || r.recorded().lists[2].Asked {
			t.Errorf("lists %+v", r.recorded().lists)
		}
		if err := r.Unsubscribe(limited(t), a); err != nil {
			t.Fatal(err)
		}
		say(t, peer, notify(4, "null", "DEFAULT_GROUP", "orders", ""))
		if len(r.recorded().lists) != 4 || r.recorded().lists[3].Service != b || r.recorded().lists[3].Asked {
			t.Errorf("lists %+v", r.recorded().lists)
		}
	})
}

// The transport can be stopped while such a query waits for credentials.
func TestStopDuringQueryOfStaleService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		server := w.serve(first, grpctest.Script{Answer: func(_ *grpctest.Peer, f grpctest.Frame) (grpctest.Message, bool) {
			return grpctest.Refuse(403, "token invalid!"), f.Type == grpcv2.ServiceQuery
		}})
		reads := 0
		r := start(t, to(first), on(w), func(c *Config) {
			c.Auth = auth.New(func(ctx context.Context) (auth.Credentials, error) {
				reads++
				if reads > 1 {
					<-ctx.Done()
				}
				return auth.Credentials{Token: "t"}, ctx.Err()
			}, nil)
		})
		r.connected(t, 1)
		a, b := service("orders"), service("orders")
		b.Namespace = "other"
		for _, s := range []wire.Service{a, b} {
			if _, err := r.Subscribe(limited(t), s); err != nil {
				t.Fatal(err)
			}
		}
		say(t, server.Peers()[0], notify(2, "null", "DEFAULT_GROUP", "orders", ""))
		if reads != 2 {
			t.Fatalf("credentials were read %d times, want 2", reads)
		}
		r.end(t)
	})
}

// A push above the size limit is dropped and counted; a response above it is an error. The
// connection stays open, unless the message is far above the limit.
func TestHugeMessages(t *testing.T) {
	huge := strings.Repeat(" ", maxMessage)
	server := serve(t, grpctest.Script{Answer: func(_ *grpctest.Peer, f grpctest.Frame) (grpctest.Message, bool) {
		m := grpctest.Answer(grpcv2.QueryServiceResponse, `"serviceInfo":{}`)
		m.Body += huge
		return m, f.Type == grpcv2.ServiceQuery
	}})
	r := start(t, to(server.Addr()))
	r.connected(t, 1)
	orders := service("orders")
	if _, err := r.Subscribe(limited(t), orders); err != nil {
		t.Fatal(err)
	}
	peer := server.Peers()[0]
	for _, body := range []string{notify(2, "null", "DEFAULT_GROUP", "orders", huge), notify(3, "null", "DEFAULT_GROUP", "orders", "")} {
		if err := peer.Say(grpcv2.NotifySubscriber, body); err != nil {
			t.Fatal(err)
		}
	}
	r.pushed(t, `"lastRefTime":3`)
	if fmt.Sprint(r.recorded().dropped) != "[grpc_too_large]" {
		t.Errorf("dropped %v", r.recorded().dropped)
	}
	if _, err := r.Query(limited(t), orders); wire.KindOf(err) != wire.BadAnswer {
		t.Errorf("got %v", err)
	}
	if len(r.recorded().causes) > 0 {
		t.Fatalf("the connection ended: %v", r.recorded().causes)
	}
	if err := peer.Say(grpcv2.NotifySubscriber, strings.Repeat(" ", mostMessage+1)); err != nil {
		t.Fatal(err)
	}
	r.connected(t, 2)
}

// A malformed response returns a BadAnswer error and does not end the connection.
func TestBadAnswers(t *testing.T) {
	for name, body := range map[string]string{
		"broken": `{"resultCode":200,"serviceInfo":{`, "no list": `{"resultCode":200}`, "null list": `{"resultCode":200,"serviceInfo":null}`,
		"service is an array": `{"resultCode":200,"serviceInfo":[]}`, "null": `null`, "nothing": ``,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.serve(first, grpctest.Script{Answer: func(_ *grpctest.Peer, f grpctest.Frame) (grpctest.Message, bool) {
					return grpctest.Message{Head: grpcv2.Head{Type: grpcv2.QueryServiceResponse}, Body: body}, f.Type == grpcv2.ServiceQuery
				}})
				r := start(t, to(first), on(w))
				r.connected(t, 1)
				if _, err := r.Query(limited(t), service("orders")); wire.KindOf(err) != wire.BadAnswer {
					t.Errorf("got %v", err)
				}
				time.Sleep(time.Minute)
				if len(r.recorded().causes) > 0 {
					t.Errorf("causes %v", r.recorded().causes)
				}
			})
		})
	}
}

func TestPatternText(t *testing.T) {
	for item, want := range map[string]string{
		"": "", "*": "*", "a": "a", "a*": "a*", "*a": "*a", "*a*": "*a*",
		"a*b": "a*", "*a*b": "*a*", "a*b*": "a*", "**": "*", "**a": "*", "a**": "a*", "*a*b*": "*a*",
	} {
		if got := expressible(item); got != want {
			t.Errorf("%q is sent as %q, want %q", item, got, want)
		}
	}
}
