package server

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"syscall"
	"time"

	"github.com/rollcall-registry/rollcall/internal/frontend/grpcapi"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

const (
	// A member without a leader refuses heartbeats after refuseBeatsAfter, for refuseBeatsFor in
	// every refuseBeatsEvery. Clients send one every five seconds, and the leader takes those
	// whose heartbeats it misses for 15 s for unhealthy.
	refuseBeatsAfter = 5 * time.Second
	refuseBeatsFor   = 6 * time.Second
	refuseBeatsEvery = 30 * time.Second
	// offerAfter is how long a member is without a leader before it asks its gRPC clients to
	// move to a member that has one.
	offerAfter = 15 * time.Second
	// offerShare determines the pace: one of offerShare clients is asked per second.
	offerShare = 20
	// leaveTime limits how long a stopping member waits until its clients have moved.
	leaveTime = 3 * time.Second
	// callHasLeader is the path of the call that asks another member whether it has a leader.
	callHasLeader = "led"
	// ledTimeout limits that call.
	ledTimeout = time.Second
)

// answerHasLeader handles [callHasLeader].
func (d *durableLog) answerHasLeader(context.Context, peer.Identity, []byte) ([]byte, error) {
	return json.Marshal(d.HasLeader())
}

// offerClients asks each gRPC client once to move to a member that has a leader, when this
// member has had none for [offerAfter]. It stops when there is a leader again.
func (p *parts) offerClients(ctx context.Context) error {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	lost, asked := time.Now(), false
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		if p.durable.HasLeader() {
			lost, asked = time.Now(), false
			continue
		}
		if asked || time.Since(lost) < offerAfter {
			continue
		}
		if servers := p.ledMembers(ctx); len(servers) > 0 {
			asked = true
			p.handOverWhile(ctx, servers)
		}
	}
}

// refuseBeats refuses some heartbeats of HTTP clients while this member has no leader but
// others may have one. The clients then use another member. Without this, one that always uses
// the same member would be removed by the others.
func (p *parts) refuseBeats(ctx context.Context) error {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for lost, refuses := time.Now(), false; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		if p.durable.HasLeader() {
			lost = time.Now()
		}
		without := time.Since(lost) - refuseBeatsAfter
		due := without >= 0 && without%refuseBeatsEvery < refuseBeatsFor
		refuses = due && (refuses || len(p.ledMembers(ctx)) > 0)
		p.replica.SendBeatsElsewhere(refuses)
	}
}

// handOverWhile asks the clients to move to servers, until all were asked or there is a
// leader again.
func (p *parts) handOverWhile(ctx context.Context, servers []string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var watching sync.WaitGroup
	defer watching.Wait()
	done := make(chan struct{})
	defer close(done)
	watching.Go(func() {
		ticker := time.NewTicker(time.Second)
		defer ticker.Stop()
		for !p.durable.HasLeader() {
			select {
			case <-done:
				return
			case <-ticker.C:
			}
		}
		cancel()
	})
	p.grpc.HandOver(ctx, grpcapi.Handover{Servers: servers, PerSecond: len(p.grpc.Connections())/offerShare + 1})
}

// ledMembers returns the client addresses of the members that have a leader. If there are
// none, it returns those of the members that did not answer, because clients may still
// reach them. Members that refuse connections are left out.
func (p *parts) ledMembers(ctx context.Context) []string {
	var led, unknown []string
	var mu sync.Mutex // guards both
	var asking sync.WaitGroup
	for _, m := range p.log.Members() {
		address, ok := clientAddress(&m)
		if m.Self || !ok || isDrained(&m) {
			continue
		}
		asking.Go(func() {
			limited, cancel := context.WithTimeout(ctx, ledTimeout)
			defer cancel()
			text, err := p.log.Call(limited, m.ID, callHasLeader, nil)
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

// clientAddress returns the address at which clients reach a member. ok is false if the
// member has not published it.
func clientAddress(m *consensus.MemberStatus) (address string, ok bool) {
	var info memberInfo
	if json.Unmarshal(m.Info, &info) != nil || info.Host == "" {
		return "", false
	}
	return naming.Member{Host: info.Host, Port: info.Port}.Address(), true
}

// servers returns a function that lists the members for clients; nil on a standalone server.
func (p *parts) servers() func() []string {
	if p.replica == nil {
		return nil
	}
	return func() (list []string) {
		for _, m := range p.members.Members() {
			list = append(list, m.Address())
		}
		return list
	}
}

// isDrained reports whether a member hands its clients and probes over to others.
func isDrained(m *consensus.MemberStatus) bool {
	var info memberInfo
	return json.Unmarshal(m.Info, &info) == nil && info.Drained
}

// leave asks all gRPC clients to move to other members before this one stops. Clients open
// the new connection before they close the old one, so that no call fails.
func (p *parts) leave() {
	p.markDrained(true)
	ctx, cancel := context.WithTimeout(context.Background(), leaveTime)
	defer cancel()
	p.handOverSubscribers(ctx)
	clients := len(p.grpc.Connections())
	if clients == 0 {
		return
	}
	if servers := p.ledMembers(ctx); len(servers) > 0 {
		p.grpc.HandOver(ctx, grpcapi.Handover{Servers: servers, PerSecond: 2*clients/int(leaveTime/time.Second) + 1})
		p.awaitLeaving(ctx)
	}
}

// awaitLeaving waits until no client is connected or ctx ends.
func (p *parts) awaitLeaving(ctx context.Context) {
	look := time.NewTicker(20 * time.Millisecond)
	defer look.Stop()
	for len(p.grpc.Connections()) > 0 {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
	}
}
