package cluster

import (
	"context"
	"encoding/json"
	"net/netip"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

const (
	// callSubscribe is the path of the call that hands subscribers over to another member.
	callSubscribe = "subscribe"
	// subscribersPerCall is the maximum number of subscribers in one call. Its body has a few
	// megabytes.
	subscribersPerCall = 10_000
)

// udpSubscriber is a subscriber that gets its pushes over UDP.
type udpSubscriber struct {
	Service  registry.ServiceKey `json:"service"`
	Address  netip.AddrPort      `json:"address"`
	Agent    string              `json:"agent"`
	Clusters string              `json:"clusters,omitempty"`
	App      string              `json:"app,omitempty"`
	Form     string              `json:"form,omitempty"`
}

// handOverSubscribers lets other members push to the UDP subscribers of this one, which stops.
// Clients of 1.x subscribe with each look-up, every 10 s at a random server of their list, and
// would learn of changes only then.
func (n *Node) handOverSubscribers(ctx context.Context) {
	var list []udpSubscriber
	for _, s := range n.core.FindSubscribers(func(registry.ServiceKey) bool { return true }) {
		if s.Protocol == registry.ProtocolUDP && s.Refused == "" && !s.Revoked() {
			list = append(list, udpSubscriber{s.Service, s.Addr, s.Agent, s.Clusters, s.App, s.Form})
		}
	}
	members := slices.DeleteFunc(n.log.Members(), func(m consensus.MemberStatus) bool {
		return m.Self || isDrained(&m)
	})
	slices.SortFunc(members, func(a, b consensus.MemberStatus) int { return b.Seen.Compare(a.Seen) })
	for part := range slices.Chunk(list, subscribersPerCall) {
		body, err := json.Marshal(part)
		if err != nil {
			return
		}
		for _, m := range members {
			limited, cancel := context.WithTimeout(ctx, leaveTime/2)
			_, err := n.log.Call(limited, m.ID, callSubscribe, body)
			cancel()
			if err == nil {
				break
			}
			n.logger.Debug("cannot transfer UDP subscribers to another member; they may miss pushes until their next poll", "member", m.ID, "err", err)
		}
	}
}

// takeOverSubscribers handles [callSubscribe]. The other member has checked that packets may be
// sent to the addresses.
func (n *Node) takeOverSubscribers(ctx context.Context, body []byte) ([]byte, error) {
	var list []udpSubscriber
	if err := json.Unmarshal(body, &list); err != nil {
		return nil, err
	}
	for _, s := range list {
		cause := command.Cause{Kind: command.CauseRequest, API: "cluster", Op: "subscribe", From: s.Address.Addr()}.Because(
			phrase.New("subscription-transferred", "the subscription was transferred from a member that is shutting down",
				"订阅从正在停止的节点转移而来"))
		err := n.core.Subscribe(ctx, cause, &registry.Subscriber{
			SubscriberKey: registry.SubscriberKey{Addr: s.Address, Agent: s.Agent, Clusters: s.Clusters},
			Service:       s.Service, Protocol: registry.ProtocolUDP, App: s.App, Form: s.Form,
		})
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}
