package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// callDrain is the path of the call that asks another member to hand over its clients
// and the leadership.
const callDrain = "drain"

// List returns all members.
func (n *Node) List() opsv1.Members {
	self := n.Self()
	list := opsv1.Members{Leader: n.log.Leader(), Provisional: n.replica.Pending(), Members: []opsv1.Member{}}
	applied := n.log.Stats().Applied
	for _, m := range n.log.Members() {
		one := opsv1.Member{ID: m.ID, Address: m.Address, Role: string(m.Role), State: "up", Self: m.Self}
		var info memberInfo
		if json.Unmarshal(m.Info, &info) == nil {
			one.Server = naming.Member{Host: info.Host, Port: info.Port}.Address()
			one.Drained = info.Drained
		}
		if !m.Seen.IsZero() {
			one.Seen = m.Seen.UnixMilli()
		}
		if m.Self {
			one.Seen = time.Now().UnixMilli()
			one.Server = self.Address() // the log may not have it yet after a start
		} else {
			one.Lag = max(applied, m.Applied) - m.Applied
			if time.Since(m.Seen) > memberSilent {
				one.State = "down"
			}
		}
		list.Members = append(list.Members, one)
	}
	return list
}

// Leaderless reports whether this member has no contact with a leader.
func (n *Node) Leaderless() bool { return !n.log.HasLeader() }

// Remove takes a member out of the cluster for good.
func (n *Node) Remove(ctx context.Context, id string) error {
	return n.log.RemoveMember(ctx, id)
}

// drainPace is how many clients per second are asked to move to other members.
const drainPace = 500

// Drain moves the clients of a member, and the leadership if it has it, to other members.
func (n *Node) Drain(ctx context.Context, id string) (drained opsv1.MemberDrained, err error) {
	for _, m := range n.log.Members() {
		if m.ID != id {
			continue
		}
		if m.Self {
			return n.drain(ctx)
		}
		answer, err := n.log.Call(ctx, id, callDrain, nil)
		if call, ok := errors.AsType[*peer.CallError](err); ok {
			return drained, errors.New(call.Text)
		}
		if err != nil {
			return drained, fmt.Errorf("member %s cannot be reached: %w", id, err)
		}
		return drained, json.Unmarshal(answer, &drained)
	}
	return drained, fmt.Errorf("member %s does not exist", id)
}

// drain hands over the leadership, all gRPC clients and the probes to other members.
func (n *Node) drain(ctx context.Context) (opsv1.MemberDrained, error) {
	servers := n.membersWithLeader(ctx)
	if len(servers) == 0 {
		return opsv1.MemberDrained{}, errors.New("no other member is available for the clients")
	}
	n.markDrained(true)
	n.log.HandOver()
	asked := n.clients.HandOver(ctx, Handover{Servers: servers, PerSecond: drainPace, Evict: true})
	return opsv1.MemberDrained{Clients: asked}, nil
}

// answerDrain handles [callDrain].
func (n *Node) answerDrain(ctx context.Context, _ []byte) ([]byte, error) {
	drained, err := n.drain(ctx)
	if err != nil {
		return nil, err
	}
	return json.Marshal(drained)
}
