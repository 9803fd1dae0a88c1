package configs

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/configwire"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// scripted is a transport whose listens return err.
type scripted struct {
	configwire.Transport
	err   error
	calls int
}

func (s *scripted) Listen(context.Context, map[configwire.Key]string) ([]configwire.Key, error) {
	s.calls++
	return nil, s.err
}

func TestListenUsesHTTPOnlyIfGRPCStaysAway(t *testing.T) {
	ended := &wire.Error{Kind: wire.NotConnected}
	refused := &wire.Error{Kind: wire.NotConnected, Unsent: true}
	type step struct {
		after    time.Duration
		grpc     error
		usesHTTP bool
	}
	for name, steps := range map[string][]step{
		"a server without gRPC": {{0, refused, true}, {time.Minute, nil, true}, {httpFor, nil, false}},
		"a member crashes":      {{0, nil, false}, {time.Minute, ended, false}, {time.Second, nil, false}},
		"two crashes in a row":  {{0, nil, false}, {time.Minute, ended, false}, {time.Minute, ended, false}},
		"a restart":             {{0, nil, false}, {time.Minute, ended, false}, {5 * time.Second, refused, false}},
		"a long outage":         {{0, nil, false}, {time.Minute, ended, false}, {grpcOutage, refused, true}, {grpcOutage, nil, false}},
	} {
		synctest.Test(t, func(t *testing.T) {
			grpc := new(scripted)
			http := new(scripted)
			c := &chooser{setup: configwire.Setup{GRPC: grpc, HTTP: http}}
			for i, step := range steps {
				time.Sleep(step.after)
				grpc.err = step.grpc
				http.calls = 0
				_, _ = c.Listen(t.Context(), nil)
				if used := http.calls > 0; used != step.usesHTTP {
					t.Errorf("%s, step %d: HTTP was used: %t", name, i, used)
				}
			}
		})
	}
}
