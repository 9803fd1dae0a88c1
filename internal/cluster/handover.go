package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"syscall"
	"time"
)

const (
	// A member without a leader refuses heartbeats after refuseBeatsAfter, for refuseBeatsFor in
	// every refuseBeatsEvery. Clients send one every five seconds, and the leader takes those
	// whose heartbeats it misses for 15 s for unhealthy.
	refuseBeatsAfter = 5 * time.Second
	refuseBeatsFor   = 6 * time.Second
	refuseBeatsEvery = 30 * time.Second
	// RedirectAfter is how long a member is without a leader before it asks its gRPC clients to
	// move to a member that has one.
	RedirectAfter = 15 * time.Second
	// offerSeconds is how many seconds it takes to ask all of them.
	offerSeconds = 20
	// leaveTime limits how long a stopping member waits until its clients have moved.
	leaveTime = 3 * time.Second
	// callHasLeader is the path of the call that asks another member whether it has a leader.
	callHasLeader = "led"
	// hasLeaderTimeout limits that call.
	hasLeaderTimeout = time.Second
)

// answerHasLeader handles [callHasLeader].
func (n *Node) answerHasLeader(context.Context, []byte) ([]byte, error) {
	return json.Marshal(n.log.HasLeader())
}

// redirectClients asks each gRPC client once to move to a member that has a leader, when this
// member has had none for [RedirectAfter]. It stops when there is a leader again.
func (n *Node) redirectClients(ctx context.Context) error {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	lost, asked := time.Now(), false
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		if n.log.HasLeader() {
			lost, asked = time.Now(), false
			continue
		}
		if asked || time.Since(lost) < RedirectAfter {
			continue
		}
		if servers := n.membersWithLeader(ctx); len(servers) > 0 {
			asked = true
			n.handOverWhile(ctx, servers)
		}
	}
}

// refuseBeats refuses some heartbeats of HTTP clients while this member has no leader but
// others may have one. The clients then use another member. Without this, one that always uses
// the same member would be removed by the others.
func (n *Node) refuseBeats(ctx context.Context) error {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for lost, refuses := time.Now(), false; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		if n.log.HasLeader() {
			lost = time.Now()
		}
		without := time.Since(lost) - refuseBeatsAfter
		due := without >= 0 && without%refuseBeatsEvery < refuseBeatsFor
		refuses = due && (refuses || len(n.membersWithLeader(ctx)) > 0)
		n.replica.SendBeatsElsewhere(refuses)
	}
}

// handOverWhile asks the clients to move to servers, until all were asked or there is a
// leader again.
func (n *Node) handOverWhile(ctx context.Context, servers []string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var watching sync.WaitGroup
	defer watching.Wait()
	done := make(chan struct{})
	defer close(done)
	watching.Go(func() {
		ticker := time.NewTicker(time.Second)
		defer ticker.Stop()
		for !n.log.HasLeader() {
			select {
			case <-done:
				return
			case <-ticker.C:
			}
		}
		cancel()
	})
	n.clients.HandOver(ctx, Handover{Servers: servers, PerSecond: len(n.clients.Connections())/offerSeconds + 1})
}

// membersWithLeader returns the client addresses of the members that have a leader. If there are
// none, it returns those of the members that did not answer, because clients may still
// reach them. Members that refuse connections are left out.
func (n *Node) membersWithLeader(ctx context.Context) []string {
	var led, unknown []string
	var mu sync.Mutex // guards both
	var asking sync.WaitGroup
	for _, m := range n.log.Members() {
		address, ok := clientAddress(&m)
		if m.Self || !ok || isDrained(&m) {
			continue
		}
		asking.Go(func() {
			limited, cancel := context.WithTimeout(ctx, hasLeaderTimeout)
			defer cancel()
			text, err := n.log.Call(limited, m.ID, callHasLeader, nil)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil && string(text) == "true":
				led = append(led, address)
			case err != nil && !errors.Is(err, syscall.ECONNREFUSED):
				unknown = append(unknown, address)
			}
		})
	}
	asking.Wait()
	if len(led) > 0 {
		return led
	}
	return unknown
}

// Leave asks all gRPC clients to move to other members before this one stops. Clients open
// the new connection before they close the old one, so that no call fails.
func (n *Node) Leave() {
	n.markDrained(true)
	ctx, cancel := context.WithTimeout(context.Background(), leaveTime)
	defer cancel()
	n.handOverSubscribers(ctx)
	clients := len(n.clients.Connections())
	if clients == 0 {
		return
	}
	if servers := n.membersWithLeader(ctx); len(servers) > 0 {
		n.clients.HandOver(ctx, Handover{Servers: servers, PerSecond: 2*clients/int(leaveTime/time.Second) + 1})
		n.awaitLeaving(ctx)
	}
}

// awaitLeaving waits until no client is connected or ctx ends.
func (n *Node) awaitLeaving(ctx context.Context) {
	look := time.NewTicker(20 * time.Millisecond)
	defer look.Stop()
	for len(n.clients.Connections()) > 0 {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
	}
}
