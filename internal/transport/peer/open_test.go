package peer

import (
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rollcall-registry/rollcall/test/waittest"
)

// joiner opens a node without a cluster, and returns the function that gives it one.
func joiner(t *testing.T, id string) (n *Node, join func(cluster string)) {
	var self atomic.Pointer[Identity]
	self.Store(&Identity{ID: id})
	n = changingMember(t, func() Identity { return *self.Load() }, &Security{Secret: secret})
	return n, func(cluster string) {
		self.Store(&Identity{ID: id, Cluster: cluster})
		n.ClusterChanged()
	}
}

func TestConnectionsEndWithTheChoiceOfAnotherCluster(t *testing.T) {
	for _, tt := range []struct{ name, caller, callee string }{
		{"the callee was empty", "red", ""},
		{"the caller was empty", "", "blue"},
		{"both were empty", "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			caller, callerJoins := joiner(t, "a")
			callee, calleeJoins := joiner(t, "b")
			callerJoins(tt.caller)
			calleeJoins(tt.callee)
			if _, err := caller.Call(t.Context(), callee.Addr().String(), "echo", nil); err != nil {
				t.Fatal(err)
			}
			if tt.caller == "" {
				callerJoins("red")
			}
			if tt.callee == "" {
				calleeJoins("blue")
			}
			waittest.Until(t, "a new handshake refuses the call", func() bool {
				answer, err := caller.Call(t.Context(), callee.Addr().String(), "echo", nil)
				if err == nil {
					t.Fatalf("a member of another cluster has answered %q", answer)
				}
				return errors.Is(err, ErrOtherCluster)
			})
		})
	}
}

// Streams other than calls end too, unless the other side has announced the chosen cluster.
func TestStreamsOutlastOnlyTheChoiceOfTheSameCluster(t *testing.T) {
	for cluster, stays := range map[string]bool{"red": true, "blue": false} {
		survivor := member(t, Identity{ID: "a", Cluster: "red"}, &Security{Secret: secret})
		empty, join := joiner(t, "b")
		conn, err := survivor.Dial(t.Context(), empty.Addr().String(), callStream)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		waittest.Until(t, "the connection is open", func() bool { return empty.countOpen() == 1 })
		join(cluster)
		_, _ = io.WriteString(conn, "POST /echo HTTP/1.0\r\n\r\n") // the read shows a failure
		answer, _ := io.ReadAll(conn)
		if got := strings.Contains(string(answer), "200 OK"); got != stays {
			t.Errorf("after joining %s: got the answer %q", cluster, answer)
		}
		_ = conn.Close()
		waittest.Until(t, "both sides forget the connection", func() bool { return survivor.countOpen()+empty.countOpen() == 0 })
	}
}

func TestChoiceDuringTheHandshake(t *testing.T) {
	survivor := member(t, Identity{ID: "a", Cluster: "red"}, &Security{Secret: secret})
	empty, join := joiner(t, "b")
	empty.cfg.Admit = func(Identity) error {
		join("blue")
		return nil
	}
	conn, err := empty.Dial(t.Context(), survivor.Addr().String(), callStream)
	if !errors.Is(err, errClusterChanged) {
		t.Errorf("Dial = %v, %v, want errClusterChanged", conn, err)
	}
}

func (n *Node) countOpen() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.open)
}
