package grpcapi

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Each route names the resource of its requests, and an action if it needs a permission.
func TestRoutesStateAccess(t *testing.T) {
	for _, r := range routes {
		if r.target == nil && r.action != 0 {
			t.Errorf("%s has the action %q, but no target", r.request, r.action)
		}
	}
}

// guard is a set of accounts in which alice has no permissions yet. It records refusals.
type guard struct {
	*authtest.Accounts
	token string // of alice
}

// guarded runs a test with a rig that has a guard.
func guarded(t *testing.T, test func(*testing.T, *rig, *guard)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		g := &guard{Accounts: authtest.New(t)}
		g.token = g.AddUser("alice")
		test(t, newRig(t, func(p *Deps) { p.Authorize = g.Authorizer }), g)
	})
}

func withToken(token string) grpcv2.Head {
	return grpcv2.Head{Headers: map[string]string{"accessToken": token}}
}

// requestsWithRights returns a request of each type that needs a permission, and the access
// that it must ask for.
var requestsWithRights = []struct{ kind, body, asked, response string }{
	{grpcv2.InstanceType, inOrders(`,"type":"registerInstance","instance":{"ip":"10.1.1.1","port":1}`), `"w" on public:g:naming/orders`, grpcv2.InstanceResponse},
	{grpcv2.BatchInstance, inOrders(`,"type":"batchRegisterInstance","instances":[{"ip":"10.1.1.1","port":1}]`), `"w" on public:g:naming/orders`, grpcv2.BatchInstanceResponse},
	{grpcv2.PersistentInstance, `{"namespace":"n","serviceName":"g@@kept","type":"registerInstance","instance":{"ip":"10.1.1.1","port":1}}`, `"w" on n:g:naming/kept`, grpcv2.InstanceResponse},
	{grpcv2.ServiceQuery, inOrders(""), `"r" on public:g:naming/orders`, grpcv2.QueryServiceResponse},
	{grpcv2.SubscribeService, inOrders(`,"subscribe":true`), `"r" on public:g:naming/orders`, grpcv2.SubscribeServiceResponse},
	{grpcv2.ServiceList, `{"namespace":"","groupName":"g","serviceName":"x","pageNo":1,"pageSize":10}`, `"r" on public:g:naming/*`, grpcv2.ServiceListResponse},
	{grpcv2.FuzzyWatch, `{"groupKeyPattern":"n>>g>>x*","watchType":"WATCH"}`, `"r" on n:g:naming/x*`, grpcv2.FuzzyWatchResponse},
	{grpcv2.FuzzyWatch, `{"groupKeyPattern":">>*>>x","watchType":"WATCH"}`, `"r" on public:*:naming/x`, grpcv2.FuzzyWatchResponse},
}

func TestAuthorization(t *testing.T) {
	guarded(t, func(t *testing.T, r *rig, g *guard) {
		c, _ := r.newer()
		old, _ := r.join()
		for _, tt := range requestsWithRights {
			denied := c.call(tt.kind, tt.body)
			if denied.kind != tt.response || denied.code() != grpcv2.CodeForbidden || !strings.Contains(denied.text, "Code: 401, Message: User not found!") || r.listed() != "" {
				t.Errorf("%s without a token: %v, listed %q", tt.kind, denied, r.listed())
			}
			if tt.kind != grpcv2.FuzzyWatch { // unknown to older clients
				if denied := old.call(tt.kind, tt.body); !strings.Contains(denied.text, `"message":"user not found!"`) {
					t.Errorf("%s of an older client: %v", tt.kind, denied)
				}
			}
			denied = c.callAs(t.Context(), withToken(g.token), tt.kind, tt.body)
			if denied.code() != grpcv2.CodeForbidden || !strings.HasSuffix(g.LastRefusal(), tt.asked) {
				t.Errorf("%s without a permission: %v, recorded as %q, want %s", tt.kind, denied, g.LastRefusal(), tt.asked)
			}
		}
		g.Grant("alice", "rw *")
		for _, tt := range requestsWithRights {
			inMessage := c.callAs(t.Context(), withToken(g.token), tt.kind, tt.body)
			inBody := c.call(tt.kind, `{"headers":{"accessToken":"`+g.token+`"},`+tt.body[1:])
			otherCase := c.callAs(t.Context(), grpcv2.Head{Headers: map[string]string{"ACCESSTOKEN": g.token}}, tt.kind, tt.body)
			if inMessage.code() != 0 || inBody.code() != 0 || otherCase.code() != grpcv2.CodeForbidden {
				t.Errorf("%s with a token in the message: %v, in the body: %v, in other case: %v", tt.kind, inMessage, inBody, otherCase)
			}
		}
		if _, last := r.history.count(registry.InstanceRegistered); last.Cause.Actor != "alice" {
			t.Errorf("the history has %+v, want alice", last.Cause)
		}
		for _, kind := range []string{grpcv2.HealthCheck, grpcv2.ServerCheck} {
			if got := c.call(kind, "{}"); got.code() != 0 {
				t.Errorf("%s needs no permission: %v", kind, got)
			}
		}
	})
}

// A subscription is suspended within 15 seconds after its user has lost access, and gets what
// it has missed when access is back.
func TestSubscriptionsFollowAccess(t *testing.T) {
	permission := auth.Permission{Role: "alice", Resource: "public:g:naming/ord*", Action: "r"}
	logIn := func(g *guard, c *connection) {
		c.callAs(t.Context(), withToken(g.Login("alice")), grpcv2.ServiceQuery, inOrders(""))
	}
	for name, tt := range map[string]struct {
		revoke  auth.Command
		restore func(*guard, *connection)
	}{
		"permission": {&auth.DropPermission{Permission: permission}, func(g *guard, _ *connection) { g.Apply(&auth.AddPermission{Permission: permission}) }},
		"logout":     {&auth.RevokeTokens{Name: "alice"}, logIn},
		"password":   {&auth.SetPassword{Name: "alice", Hash: authtest.Hash(t)}, logIn},
	} {
		t.Run(name, func(t *testing.T) {
			guarded(t, func(t *testing.T, r *rig, g *guard) {
				g.Apply(&auth.AddPermission{Permission: permission})
				writer := withToken(g.AddUser("bob", "rw *"))
				c, s := r.newer()
				for kind, body := range map[string]string{
					grpcv2.SubscribeService: inOrders(`,"subscribe":true`), grpcv2.FuzzyWatch: `{"groupKeyPattern":">>g>>ord*","watchType":"WATCH"}`,
				} {
					if got := c.callAs(t.Context(), withToken(g.token), kind, body); got.code() != 0 {
						t.Fatal(got)
					}
				}
				// pushes acknowledges and returns the messages of the next 15 seconds.
				pushes := func() (text string) {
					for range 15 {
						time.Sleep(time.Second)
						c.call(grpcv2.HealthCheck, "{}")
						for _, m := range s.take() {
							s.ack(m)
							text += m.String() + "\n"
						}
					}
					return text
				}
				pushes()
				g.Apply(tt.revoke)
				pushes()
				// The request of another user on this connection does not help alice.
				if got := c.callAs(t.Context(), writer, grpcv2.InstanceType, requestsWithRights[0].body); got.code() != 0 {
					t.Fatal(got)
				}
				if got := pushes(); got != "" {
					t.Errorf("pushed without access: %s", got)
				}
				tt.restore(g, c)
				if got := pushes(); !strings.Contains(got, "10.1.1.1") || !strings.Contains(got, "public@@g@@orders") {
					t.Errorf("after access was restored, the client got %q, want the instance and the new service", got)
				}
			})
		})
	}
}

// Clients of configurations sign tenant, group and time.
func TestConfigSignature(t *testing.T) {
	guarded(t, func(t *testing.T, r *rig, g *guard) {
		g.Grant("alice", "r *")
		g.Apply(&auth.AddAccessKey{AccessKey: auth.AccessKey{ID: "key", Secret: "secret", User: "alice"}})
		c, _ := r.newer()
		for signed, want := range map[string]int{"dev+g+": 0, "prod+g+": grpcv2.CodeForbidden} {
			head := grpcv2.Head{Headers: authtest.ConfigHeaders("key", "secret", signed)}
			if got := c.callAs(t.Context(), head, grpcv2.ServiceQuery, inOrders(`,"tenant":"dev","group":"g"`)); got.code() != want {
				t.Errorf("signed %q: %v, want code %d", signed, got, want)
			}
		}
	})
}

// SDKs decide by code and text whether to log in again or to wait.
func TestCredentialsAndTheirRefusals(t *testing.T) {
	guarded(t, func(t *testing.T, r *rig, g *guard) {
		g.Grant("alice", "r *")
		time.Sleep(auth.DefaultConfig().TokenTTL + time.Minute)
		valid := g.Login("alice")
		newer, _ := r.newer()
		older, _ := r.join()
		query := func(c *connection, headers map[string]string) string {
			got := c.callAs(t.Context(), grpcv2.Head{Headers: headers}, grpcv2.ServiceQuery, inOrders(""))
			message, _ := got.body["message"].(string)
			return fmt.Sprint(got.code(), " ", message)
		}
		for _, tt := range []struct {
			headers      map[string]string
			older, newer string
		}{
			{map[string]string{"Authorization": "Bearer " + valid}, "0 ", "0 "},
			{map[string]string{"username": "alice", "password": authtest.Password}, "0 ", "0 "},
			{map[string]string{"Authorization": "Other " + valid}, "403 user not found!", "403 Code: 401, Message: User not found! Please check user exist or password is right!."},
			{map[string]string{"accessToken": "invalid"}, "403 token invalid!", "403 Code: 401, Message: token invalid!."},
			{map[string]string{"accessToken": g.token}, "403 token expired!", "403 Code: 401, Message: token expired!."},
			{map[string]string{"accessToken": g.AddUser("bob")}, "403 authorization failed!", "403 Code: 403, Message: authorization failed!."},
		} {
			expect(t, "a client of 2.x", query(older, tt.headers), tt.older)
			expect(t, "a client of 3.x", query(newer, tt.headers), tt.newer)
		}
		var last string
		for n := range 11 {
			last = query(older, map[string]string{"username": "bob", "password": fmt.Sprint("wrong", n)})
		}
		if !strings.HasPrefix(last, fmt.Sprint(grpcv2.CodeOverThreshold)) {
			t.Errorf("after many wrong passwords: %s", last)
		}

		stranger, _ := r.join()
		expect(t, "a user", fmt.Sprint(newer.session.User()), "bobfalse")
		expect(t, "a stranger", fmt.Sprint(stranger.session.User()), "true")
	})
}

func TestLimitOfRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		c, _ := r.join()
		c.register(1)
		r.overLimit = "too many requests"
		if got := c.register(2); got.code() != grpcv2.CodeOverThreshold || got.body["message"] != r.overLimit || r.listed() != "1" {
			t.Errorf("got %v, and %q are listed", got, r.listed())
		}
		if got := c.call(grpcv2.HealthCheck, "{}"); got.code() != 0 { // otherwise the client would reconnect
			t.Errorf("got %v", got)
		}
	})
}

// The server skips the check of a client whose rights have not changed, which must not hide other users.
func TestRevocationOnAConnectionOfTwoUsers(t *testing.T) {
	guarded(t, func(t *testing.T, r *rig, g *guard) {
		g.Grant("alice", "r *")
		bob := g.AddUser("bob", "rw *")
		c, s := r.join()
		wait := func() {
			for range recheckInterval/time.Second + 1 {
				time.Sleep(time.Second)
				c.call(grpcv2.HealthCheck, "{}")
				s.ackAll()
			}
		}
		c.callAs(t.Context(), withToken(bob), grpcv2.SubscribeService, `{"namespace":"public","groupName":"g","serviceName":"stock","subscribe":true}`)
		wait()
		c.callAs(t.Context(), withToken(g.token), grpcv2.SubscribeService, inOrders(`,"subscribe":true`))
		g.Revoke("alice", "r *")
		wait()
		if got := g.LastRefusal(); !strings.Contains(got, "alice") || !strings.Contains(got, "orders") {
			t.Errorf("operators are told %q", got)
		}
		c.callAs(t.Context(), withToken(bob), grpcv2.InstanceType, requestsWithRights[0].body)
		waitForPushes()
		s.none("without the permission")

		c.callAs(t.Context(), withToken(bob), grpcv2.SubscribeService, inOrders(`,"subscribe":true`))
		c.callAs(t.Context(), withToken(bob), grpcv2.InstanceType, inOrders(`,"type":"deregisterInstance"`))
		waitForPushes()
		s.one(grpcv2.NotifySubscriber) // the subscription is bob's now
	})
}
