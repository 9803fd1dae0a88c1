package naming

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// callSubscribers is the path of the call that asks another member for its subscribers.
const callSubscribers = "subscribers"

// SubscriberQuery selects subscribers by service.
type SubscriberQuery struct {
	Service registry.ServiceKey `json:"service"`
	// Similar selects all services of the namespace whose group and name contain those of
	// Service.
	Similar bool `json:"similar,omitempty"`
}

func (q *SubscriberQuery) matches(key registry.ServiceKey) bool {
	return key.Namespace == q.Service.Namespace &&
		strings.Contains(key.Group, q.Service.Group) && strings.Contains(key.Name, q.Service.Name)
}

// Subscribers returns subscribers of this server or, with aggregate, of all members of the
// cluster that answer within a few seconds. As in Nacos, subscribers that would look alike in a list
// are returned once: gRPC clients of one version and application at one address, and the subscriptions
// of one client to several clusters.
func (c *Core) Subscribers(ctx context.Context, q SubscriberQuery, aggregate bool) []*registry.Subscriber {
	d := subscriberSet{seen: map[subscriberRow]bool{}}
	d.add(c.ownSubscribers(&q))
	if !aggregate || c.others == nil {
		return d.list
	}
	question, err := json.Marshal(q)
	if err != nil {
		panic("naming: strings must encode: " + err.Error())
	}
	for _, reply := range c.others.Ask(ctx, callSubscribers, question) {
		if reply.Err != nil {
			continue // the answers of Nacos have no place to name the member
		}
		var remote []remoteSubscriber
		if err := json.Unmarshal(reply.Answer, &remote); err != nil {
			c.log.Warn("cannot decode the subscriber list from another member", "member", reply.ID, "err", err)
			continue
		}
		list := make([]*registry.Subscriber, len(remote))
		for i := range remote {
			list[i] = remote[i].subscriber()
		}
		d.add(list)
	}
	registry.SortSubscribers(d.list)
	return d.list
}

func (c *Core) ownSubscribers(q *SubscriberQuery) []*registry.Subscriber {
	if q.Similar {
		return c.store.FindSubscribers(q.matches)
	}
	return c.store.Subscribers(q.Service)
}

// maxRemoteSubscribers limits the answer to another member to some 6 MB.
const maxRemoteSubscribers = 30_000

// answerSubscribers answers a question of another member with the subscribers of this one.
func (c *Core) answerSubscribers(_ context.Context, question []byte) ([]byte, error) {
	var q SubscriberQuery
	if err := json.Unmarshal(question, &q); err != nil {
		return nil, fmt.Errorf("cannot decode the query from another member: %w", err)
	}
	list := c.ownSubscribers(&q)
	if len(list) > maxRemoteSubscribers {
		c.log.Warn("the subscriber list requested by another member is too long, and was truncated", "subscribers", len(list), "sent", maxRemoteSubscribers)
		list = list[:maxRemoteSubscribers]
	}
	remote := make([]remoteSubscriber, len(list))
	for i, s := range list {
		remote[i] = remoteSubscriber{s.Service, s.Protocol, s.Addr, s.Client, s.Agent, s.App, s.Clusters}
	}
	return json.Marshal(remote)
}

// remoteSubscriber is a subscriber in the answer to another member.
type remoteSubscriber struct {
	Service  registry.ServiceKey `json:"service"`
	Protocol registry.Protocol   `json:"protocol"`
	Addr     netip.AddrPort      `json:"addr"`
	Client   registry.ClientID   `json:"client,omitempty"`
	Agent    string              `json:"agent,omitempty"`
	App      string              `json:"app,omitempty"`
	Clusters string              `json:"clusters,omitempty"`
}

func (l *remoteSubscriber) subscriber() *registry.Subscriber {
	return &registry.Subscriber{
		SubscriberKey: registry.SubscriberKey{Client: l.Client, Addr: l.Addr, Agent: l.Agent, Clusters: l.Clusters},
		Service:       l.Service, Protocol: l.Protocol, App: l.App,
	}
}

// subscriberRow is what lists show of a subscriber. They show no port of gRPC clients.
type subscriberRow struct {
	service    registry.ServiceKey
	addr       netip.AddrPort
	agent, app string
	member     int // counts the members; 0 for UDP clients, which may ask several
}

// subscriberSet collects the subscribers that lists show differently.
type subscriberSet struct {
	list    []*registry.Subscriber
	seen    map[subscriberRow]bool
	members int
}

// add adds the subscribers of one member. The gRPC clients of different members are
// different clients, even if they look alike.
func (d *subscriberSet) add(list []*registry.Subscriber) {
	d.members++
	d.list = slices.Grow(d.list, len(list))
	for _, s := range list {
		row := subscriberRow{service: s.Service, addr: s.Addr, agent: s.Agent, app: s.App}
		if s.Protocol == registry.ProtocolGRPC {
			row.addr = netip.AddrPortFrom(s.Addr.Addr(), 0)
			row.member = d.members
		}
		if !d.seen[row] {
			d.seen[row] = true
			d.list = append(d.list, s)
		}
	}
}
