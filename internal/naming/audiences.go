package naming

import (
	"cmp"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// Audiences says which clients of a member subscribe to which services. It leaves out mirrors.
type Audiences struct {
	Clients  []SubscribingClient
	Services []Audience // sorted
}

// Audience has the subscribers of a service, as indexes of [Audiences.Clients].
type Audience struct {
	Service registry.ServiceKey
	Clients []int32
}

// SubscribingClient is a gRPC connection, or the address of UDP subscribers.
type SubscribingClient struct {
	key   clientKey
	host  host
	first *registry.Subscriber
}

// Stated returns the connection of the client, if any, and what [Roster.Stated] returns for its subscriptions.
func (c *SubscribingClient) Stated() (connection registry.ClientID, ip, app string) {
	return c.key.connection, c.host.ip, cmp.Or(c.host.application, c.first.App)
}

// Audiences reads all subscribers.
func (r *Roster) Audiences() *Audiences {
	all := &Audiences{}
	// Looking up a connection reads less of a subscriber, which is most of the cost.
	connections := map[registry.ClientID]int32{}
	addresses := map[registry.SubscriberKey]int32{}
	const mirror = -1
	add := func(sub *registry.Subscriber) int32 {
		if sub.App == problem.MirrorApp {
			return mirror
		}
		key := subscriberKey(sub)
		all.Clients = append(all.Clients, SubscribingClient{key, r.host(key, sub), sub})
		return int32(len(all.Clients) - 1)
	}
	indexOf := func(sub *registry.Subscriber, connection registry.ClientID) int32 {
		if connection != "" {
			index, isKnown := connections[connection]
			if !isKnown {
				index = add(sub)
				connections[connection] = index
			}
			return index
		}
		index, isKnown := addresses[sub.SubscriberKey]
		if !isKnown {
			index = add(sub)
			addresses[sub.SubscriberKey] = index
		}
		return index
	}
	var ids []registry.ClientID
	for _, service := range r.core.store.SubscribedServices(everywhere) {
		subs := r.core.store.Subscribers(service)
		clients := make([]int32, 0, len(subs))
		ids = ids[:0]
		for _, sub := range subs { // in a loop without look-ups, the processor waits for many cache misses at once
			ids = append(ids, sub.Client)
		}
		for i, sub := range subs {
			if index := indexOf(sub, ids[i]); index != mirror {
				clients = append(clients, index)
			}
		}
		all.Services = append(all.Services, Audience{service, clients})
	}
	return all
}
