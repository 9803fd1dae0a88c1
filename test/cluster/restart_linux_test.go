//go:build integration

package cluster

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
)

// TestRollingRestart restarts members in turn as the manual says: each is drained first.
// No instance may disappear, and clients that know all members must get an answer to every
// look-up.
func TestRollingRestart(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	l := startLoad(t, members)
	for _, protocol := range []rollcall.Protocol{rollcall.GRPC, rollcall.HTTP} {
		l.lookUp(connect(t, protocol, members...), protocol)
	}
	restarts := 1
	if slow() {
		restarts = 30
	}
	for n := range restarts {
		m := members[n%len(members)]
		m.drain(t)
		m.Stop(syscall.SIGTERM)
		m.start()
		m.Await()
		l.awaitStored("after the restart of " + m.IP)
	}
	l.finish()
}

// drain asks a member to hand its clients over to the others, as `rollcall members drain` does.
func (m *member) drain(t *testing.T) {
	t.Helper()
	var list opsv1.Members
	m.get(t, "/rollcall/v1/members", &list)
	for _, one := range list.Members {
		if !one.Self {
			continue
		}
		patient := http.Client{Timeout: patience} // it waits until all clients have left
		request, err := http.NewRequest(http.MethodPost, "http://"+m.address()+"/rollcall/v1/members/"+one.ID+"/drain", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		m.authorize(request)
		answer, err := patient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			t.Fatalf("drain %s: %s", m.IP, answer.Status)
		}
		return
	}
	t.Fatalf("member %s is not in its list of members: %+v", m.IP, list)
}

// lookUp looks up the instances with a client again and again, without its cache.
func (l *load) lookUp(c *rollcall.Client, protocol rollcall.Protocol) {
	l.running.Go(func() {
		every := time.NewTicker(20 * time.Millisecond)
		defer every.Stop()
		for l.ctx.Err() == nil {
			list, err := c.Lookup(l.ctx, rollcall.Service{Name: "orders"})
			switch {
			case l.ctx.Err() != nil:
			case err != nil:
				l.t.Errorf("%s a look-up over %v failed: %v", time.Now().Format("15:04:05.000"), protocol, err)
				return
			default:
				l.recordList(fmt.Sprint("a look-up over ", protocol), ipsOf(list))
			}
			select {
			case <-l.ctx.Done():
			case <-every.C:
			}
		}
	})
}
