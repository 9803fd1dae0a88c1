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
	"github.com/rollcall-registry/rollcall/client/internal/auth"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
)

// provider sets credentials whose logins give the tokens t1, t2 and so on, or fail if
// required.
func provider(logins *atomic.Int64, failure error) with {
	return func(c *Config) {
		source := func(context.Context) (auth.Credentials, error) {
			return auth.Credentials{Username: "u", Password: "p"}, nil
		}
		c.Auth = auth.New(source, func(context.Context, string, string) (string, time.Duration, error) {
			return fmt.Sprint("t", logins.Add(1)), time.Hour, failure
		})
	}
}

// If the server rejects a token, the client logs in again and repeats the call once, on the
// same connection.
func TestTokens(t *testing.T) {
	for name, tt := range map[string]struct {
		good string // the token that the server accepts
		want wire.Kind
	}{
		"the first": {good: "t1"}, "the second": {good: "t2"}, "none": {good: "-", want: wire.Unauthorized},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				server := w.serve(first, grpctest.Script{Answer: func(_ *grpctest.Peer, f grpctest.Frame) (grpctest.Message, bool) {
					return grpctest.Refuse(403, "token invalid!"), f.Type == grpcv2.InstanceType && f.Headers["accessToken"] != tt.good
				}})
				var logins atomic.Int64
				r := start(t, to(first), on(w), provider(&logins, nil))
				r.connected(t, 1)
				if logins.Load() != 0 {
					t.Error("logged in before the first request")
				}
				if _, err := r.Query(limited(t), service("orders")); err != nil {
					t.Error(err)
				}
				time.Sleep(10 * time.Second) // a second login is not attempted immediately
				err := r.Publish(limited(t), service("orders"), set(1))
				if wire.KindOf(err) != tt.want && err != nil || (err == nil) != (tt.want == wire.Unknown) {
					t.Errorf("got %v", err)
				}
				time.Sleep(10 * time.Second)
				_ = r.Publish(limited(t), service("orders"), set(1))
				if n := logins.Load(); n > 3 {
					t.Errorf("%d logins", n)
				}
				if len(r.recorded().causes) > 0 {
					t.Errorf("causes %v", r.recorded().causes)
				}
				for _, f := range server.Peers()[0].Asked() {
					if f.Type == grpcv2.InstanceType && f.Headers["accessToken"] == "" {
						t.Errorf("a request was sent without a token: %+v", f)
					}
				}
			})
		})
	}
}

// Without a token the client sends no request; the call returns the error of the login.
func TestLoginFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.serve(first, grpctest.Script{})
		var logins atomic.Int64
		wrong := errors.New("wrong password")
		r := start(t, to(first), on(w), provider(&logins, wrong))
		r.connected(t, 1)
		err := r.Publish(limited(t), service("orders"), set(1))
		if wire.KindOf(err) != wire.Unauthorized || !errors.Is(err, wrong) {
			t.Errorf("got %v", err)
		}
	})
}
