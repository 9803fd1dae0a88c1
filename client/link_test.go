package rollcall

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A client that starts before its server connects over gRPC if both ports open together,
// even if the gRPC port refused connections before.
func TestServerIsStartedAfterTheClient(t *testing.T) {
	for _, late := range []time.Duration{500 * time.Millisecond, 2 * time.Second, 10 * time.Second, 10 * time.Minute} {
		t.Run(late.String(), func(t *testing.T) {
			choosing(t, func(t *testing.T, c *Client, f *fleet) {
				f.works(false, false)
				c.start()
				time.Sleep(late)
				f.works(true, true)
				if _, http := f.last(); http != nil {
					go http.begin() // HTTP connects first
				}
				if grpc, _ := f.last(); late < probeHTTP {
					go grpc.begin()
				}
				time.Sleep(100 * time.Millisecond)
				if st := c.Status(); st.State != Connected || st.Protocol != GRPC {
					t.Errorf("status %+v", st)
				}
			})
		})
	}
}

// If the server comes up without gRPC, the client switches to HTTP as soon as the gRPC port
// refuses the connection, or after grpcTimeout if the port does not answer.
func TestServerWithoutGRPCIsStartedAfterTheClient(t *testing.T) {
	for name, test := range map[string]struct {
		silent bool
		most   time.Duration
	}{
		"closed": {false, 100 * time.Millisecond},
		"silent": {true, grpcTimeout + 100*time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			choosing(t, func(t *testing.T, c *Client, f *fleet) {
				f.works(false, false)
				c.start()
				time.Sleep(20 * time.Second)
				f.mu.Lock()
				f.grpcSilent = test.silent
				f.mu.Unlock()
				_, http := f.last()
				go http.begin()
				awaitProtocol(t, c, HTTP, test.most)
			})
		})
	}
}

// If the server list cannot be refreshed, the client keeps the last one and retries.
func TestListOfServersFailsForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var answer atomic.Pointer[string]
		answer.Store(new("10.0.0.1"))
		var asked atomic.Int32
		c, err := build([]Option{WithServerSource(func(context.Context) ([]string, error) {
			asked.Add(1)
			if a := answer.Load(); a != nil {
				return strings.Fields(*a), nil
			}
			return nil, errors.New("the address server is away")
		})})
		if err != nil {
			t.Fatal(err)
		}
		f := new(fleet)
		f.works(true, true)
		c.newGRPC = f.newGRPC
		c.newHTTP = f.newHTTP
		c.start()
		defer c.Close()
		awaitProtocol(t, c, GRPC, time.Second)
		answer.Store(nil)
		time.Sleep(10 * time.Minute)
		if asked.Load() < 20 || len(c.servers.Round()) != 1 || c.Status().State != Connected {
			t.Errorf("%d refreshes, server list %v, status %+v", asked.Load(), c.servers.Round(), c.Status())
		}
		answer.Store(new("10.0.0.1 10.0.0.2"))
		time.Sleep(endpointRefresh)
		synctest.Wait() // a refresh may be due at this very instant
		if got := c.servers.Round(); len(got) != 2 {
			t.Errorf("server list after the source recovered: %v", got)
		}
	})
}
