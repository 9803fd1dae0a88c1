package grpcapi

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Each route names the resource of its requests, and an action if it needs a permission.
func TestRoutesStateAccess(t *testing.T) {
	for _, r := range routes {
		switch {
		case r.target == nil && r.action != "":
			t.Errorf("%s is open and has the action %q", r.request, r.action)
		case r.target == nil:
		case r.action != Read && r.action != Write:
			t.Errorf("%s has a target and the action %q; set Read or Write in the table", r.request, r.action)
		}
	}
}

// guard is an Authorizer that knows one token and records what it is asked.
type guard struct {
	asked   []string
	revoked atomic.Bool
}

func (g *guard) authorize(_ context.Context, a *Access) (Permit, *Denial) {
	g.asked = append(g.asked, strings.Clone(fmt.Sprintf("%s %s:%s:%s", a.Action, a.Target.Namespace, a.Target.Group, a.Target.Service)))
	if a.Header("accessToken") != "good" {
		// source: golden/grpc-auth-2.5.1 and grpc-auth-3.0.3, auth-none
		return Permit{}, &Denial{
			Reason:  "user not found!",
			Reason3: "Code: 401, Message: User not found! Please check user exist or password is right!.",
		}
	}
	return Permit{User: "alice", Holds: func() bool { return !g.revoked.Load() }}, nil
}

// guarded runs a test with a rig that has a guard.
func guarded(t *testing.T, test func(*testing.T, *rig, *guard)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		g := &guard{}
		test(t, newRig(t, func(p *Deps) { p.Authorize = g.authorize }), g)
	})
}

// requestsWithRights returns a request of each type that needs a permission, and the access
// that it must ask for.
var requestsWithRights = []struct{ kind, body, asked, response string }{
	{grpcv2.InstanceType, inOrders(`,"type":"registerInstance","instance":{"ip":"10.1.1.1","port":1}`), "w public:g:orders", grpcv2.InstanceResponse},
	{grpcv2.BatchInstance, inOrders(`,"type":"batchRegisterInstance","instances":[{"ip":"10.1.1.1","port":1}]`), "w public:g:orders", grpcv2.BatchInstanceResponse},
	{grpcv2.PersistentInstance, `{"namespace":"n","serviceName":"g@@kept","type":"registerInstance","instance":{"ip":"10.1.1.1","port":1}}`, "w n:g:kept", grpcv2.InstanceResponse},
	{grpcv2.ServiceQuery, inOrders(""), "r public:g:orders", grpcv2.QueryServiceResponse},
	{grpcv2.SubscribeService, inOrders(`,"subscribe":true`), "r public:g:orders", grpcv2.SubscribeServiceResponse},
	{grpcv2.ServiceList, `{"namespace":"","groupName":"g","serviceName":"x","pageNo":1,"pageSize":10}`, "r public:g:", grpcv2.ServiceListResponse},
	{grpcv2.FuzzyWatch, `{"groupKeyPattern":"n>>g>>x*","watchType":"WATCH"}`, "r n:g:", grpcv2.FuzzyWatchResponse},
	{grpcv2.FuzzyWatch, `{"groupKeyPattern":">>*>>x","watchType":"WATCH"}`, "r public::x", grpcv2.FuzzyWatchResponse},
}

func TestAuthorization(t *testing.T) {
	guarded(t, func(t *testing.T, r *rig, g *guard) {
		c, _ := r.newer()
		old, _ := r.join()
		for _, tt := range requestsWithRights {
			g.asked = nil
			denied := c.call(tt.kind, tt.body)
			if denied.kind != tt.response || denied.code() != grpcv2.CodeForbidden || !strings.Contains(denied.text, "Code: 401, Message: User not found!") || r.listed() != "" {
				t.Errorf("%s without a token: %v, listed %q", tt.kind, denied, r.listed())
			}
			if tt.kind != grpcv2.FuzzyWatch { // unknown to older clients
				if denied := old.call(tt.kind, tt.body); !strings.Contains(denied.text, `"message":"user not found!"`) {
					t.Errorf("%s of an older client: %v", tt.kind, denied)
				}
			}
			if g.asked[0] != tt.asked {
				t.Errorf("%s asks for %q, want %q", tt.kind, g.asked[0], tt.asked)
			}
		}
		for _, tt := range requestsWithRights {
			inMessage := c.callAs(t.Context(), grpcv2.Head{Headers: map[string]string{"accessToken": "good"}}, tt.kind, tt.body)
			inBody := c.call(tt.kind, `{"headers":{"accessToken":"good"},`+tt.body[1:])
			otherCase := c.callAs(t.Context(), grpcv2.Head{Headers: map[string]string{"ACCESSTOKEN": "good"}}, tt.kind, tt.body)
			if inMessage.code() != 0 || inBody.code() != 0 || otherCase.code() != grpcv2.CodeForbidden {
				t.Errorf("%s with a token in the message: %v, in the body: %v, in other case: %v", tt.kind, inMessage, inBody, otherCase)
			}
		}
		if _, last := r.history.count(registry.InstanceRegistered); last.Cause.Actor != "alice" {
			t.Errorf("the history has %+v, want alice", last.Cause)
		}
		g.asked = nil
		for _, kind := range []string{grpcv2.HealthCheck, grpcv2.ConfigListen, grpcv2.ServerCheck} {
			if got := c.call(kind, "{}"); got.code() != 0 || len(g.asked) > 0 {
				t.Errorf("%s needs no permission: %v, asked %v", kind, got, g.asked)
			}
		}
	})
}

// A subscription ends within 15 seconds after its user has lost the permission.
func TestRevokedPermissionEndsSubscriptions(t *testing.T) {
	guarded(t, func(t *testing.T, r *rig, g *guard) {
		c, s := r.newer()
		for _, body := range []string{inOrders(`,"subscribe":true`), `{"groupKeyPattern":">>g>>*","watchType":"WATCH"}`} {
			kind := grpcv2.SubscribeService
			if strings.Contains(body, "watchType") {
				kind = grpcv2.FuzzyWatch
			}
			if got := c.callAs(t.Context(), grpcv2.Head{Headers: map[string]string{"accessToken": "good"}}, kind, body); got.code() != 0 {
				t.Fatal(got)
			}
		}
		time.Sleep(15 * time.Second)
		if n := len(r.store.Subscribers(orders)); n != 1 || r.fuzzies.active.Load() != 1 {
			t.Fatalf("%d subscribers and %d fuzzy watches, want 1 of each", n, r.fuzzies.active.Load())
		}
		c.call(grpcv2.HealthCheck, "{}")
		g.revoked.Store(true)
		time.Sleep(15 * time.Second)
		if n := len(r.store.Subscribers(orders)); n != 0 || r.fuzzies.active.Load() != 0 {
			t.Errorf("%d subscribers and %d fuzzy watches after the permission was revoked, want none", n, r.fuzzies.active.Load())
		}
		s.take()
		if got := c.call(grpcv2.HealthCheck, "{}"); got.code() != 0 {
			t.Errorf("the client was disconnected, too: %v", got)
		}
	})
}
