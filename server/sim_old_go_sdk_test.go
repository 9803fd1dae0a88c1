package server

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

// This file models nacos-sdk-go 2.2.5, which dubbo-go brings. That SDK repeats its subscriptions and then its registrations
// once on each new connection. After a call has timed out, further calls fail inside the SDK until a health check has
// ended. If that check passes, the SDK keeps its connection and repeats nothing.
// Source: its RpcClient.Request, RpcClient.reconnect and ConnectionEventListener.

const (
	// simOldGo is the version that 2.2.5 announces.
	simOldGo = "Nacos-Go-Client:v2.2.4"
	// simOldGoTimeout is the timeout that dubbo-go sets. Health checks always have simTimeout.
	simOldGoTimeout = 5 * time.Second
	// simSocketPoll is how often a request that waits in a socket tries to reach the server.
	simSocketPoll = 50 * time.Millisecond
)

// awaitServer waits until the server can read a call of the old SDK, and reports whether that happens before the call fails.
// A call that times out stays in the socket, so the server may still get it.
func (s *simSDK) awaitServer(kind string, body []byte) bool {
	switch {
	case kind == grpcv2.HealthCheck:
		if s.conn.staysBlocked(simTimeout) {
			s.giveUp()
			return false
		}
	case s.isUnhealthy:
		return false
	case s.conn.staysBlocked(simOldGoTimeout):
		s.notef("abandons a %s on %v", kind, s.conn)
		s.isUnhealthy = true
		s.conn.deliverAbandoned(kind, body)
		return false
	}
	return true
}

// recoverFromTimeout sends the health check that follows a timeout. It then answers probes until the server has finished the
// abandoned call, because the real transport lets no later call about the same service overtake that one.
func (s *simSDK) recoverFromTimeout() {
	s.checkHealth()
	for s.conn != nil && s.conn.hasLateCall.Load() {
		s.serve(simSocketPoll)
	}
	s.isUnhealthy = false
}

// staysBlocked waits until the connection carries messages or is reset. It reports whether neither has happened within d.
func (c *simConn) staysBlocked(d time.Duration) bool {
	for end := time.Now().Add(d); !c.carries() && !c.isReset(); time.Sleep(simSocketPoll) {
		if !time.Now().Before(end) {
			return true
		}
	}
	return false
}

// deliverAbandoned passes a canceled call to the server as soon as the connection carries messages again. A paused server has
// the call in its socket, and reads it even if the client has moved on. A call that waits for the network is lost when the
// client gives the connection up.
func (c *simConn) deliverAbandoned(kind string, body []byte) {
	hasArrived := c.run.paused.isClosed()
	c.hasLateCall.Store(true)
	c.world.clients.Go(func() {
		defer c.hasLateCall.Store(false)
		for c.staysBlocked(simSocketPoll) {
			if !hasArrived && c.isGivenUp.Load() || c.world.ctx.Err() != nil {
				return
			}
		}
		if c.carries() {
			ctx, cancel := context.WithCancel(c.world.ctx)
			cancel()
			m := newMessage()
			c.session.Answer(ctx, c.payload(kind, body), m)
			takeBody(m)
		}
	})
}

// stallClients holds back the bytes that clients send to a member.
func stallClients(w *world, s *simMachine, _ *rand.Rand) (end func()) {
	return w.net.Drop(func(_, to string) bool { return to == s.clientAddress() })
}

// The clients lose their member, and their first call at the next member times out. That member answers the health check
// that follows, so only the server can make them register and subscribe.
func TestOldGoClientsRecoverFromATimeout(t *testing.T) {
	for _, f := range []fault{{name: "pause", begin: pause}, {name: "stall", begin: stallClients}} {
		t.Run(f.name, func(t *testing.T) {
			withLists(t, func(l *listWorkload, home *simMachine) {
				w := l.world
				var redo gate
				single := l.addProvider("single", overGRPC, simOldGo, home)
				batch := l.addProvider("batch", inBatches, simOldGo, home)
				unsent := l.addProvider("unsent", overGRPC, simOldGo, home)
				unsent.subscribes = true // the subscription times out, so the server never sees the registration
				for _, p := range []*simProvider{single, batch, unsent} {
					p.client.holdRedo(&redo)
					w.spawn(p.step)
				}
				listener := newSimSubscriber(l, home.number, simOldGo, rand.New(rand.NewPCG(1, 0)))
				listener.client.holdRedo(&redo)
				l.subscribers = append(l.subscribers, listener)
				w.spawn(listener.step)
				w.pass(simWarmUp)

				release := redo.close()
				w.inject(crash, home, time.Second)
				w.pass(3 * time.Second)
				w.inject(f.begin, w.machines[(home.number+1)%len(w.machines)], simOldGoTimeout+500*time.Millisecond)
				w.after(0, release)
				w.pass(time.Minute) // the entries of the former connections leave after 45 s
			})
		})
	}
}
