package naming

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// 2.x and later list two kinds of clients: gRPC connections, and addresses (ip:port) that
// registered over HTTP, have a persistent instance or receive UDP packets. The ID of an
// address ends in the kind of its instances.
const (
	ephemeralAddress  = "#true"
	persistentAddress = "#false"
)

// AddressClient is a client that is an address.
type AddressClient struct {
	ID        string
	IP        string
	Port      int32
	Ephemeral bool
	// Updated is the time of the latest beat, registration or look-up, in milliseconds
	// since the epoch. It is 0 for persistent instances.
	Updated int64
}

// addressID returns the ID of an address of one kind.
func addressID(ip string, port int32, ephemeral bool) string {
	id := ip + ":" + strconv.Itoa(int(port))
	if ephemeral {
		return id + ephemeralAddress
	}
	return id + persistentAddress
}

// ParseAddressClient reads the ID of a client that is an address. ok is false for
// connections.
func ParseAddressClient(id string) (a AddressClient, ok bool) {
	address, isEphemeral := strings.CutSuffix(id, ephemeralAddress)
	if !isEphemeral {
		if address, ok = strings.CutSuffix(id, persistentAddress); !ok {
			return AddressClient{}, false
		}
	}
	colon := strings.LastIndexByte(address, ':')
	if colon < 0 {
		return AddressClient{}, false
	}
	port, err := strconv.ParseInt(address[colon+1:], 10, 32)
	if err != nil {
		return AddressClient{}, false
	}
	return AddressClient{ID: id, IP: address[:colon], Port: int32(port), Ephemeral: isEphemeral}, true
}

// owns reports whether a registration is the client's.
func (a *AddressClient) owns(h *registry.Ownership) bool {
	kind := registry.OwnerHTTP
	if !a.Ephemeral {
		kind = registry.OwnerDurable
	}
	return h.Owner.Kind == kind && h.Instance.Port == a.Port && registry.CanonicalIP(h.Instance.IP) == registry.CanonicalIP(a.IP)
}

// subscribed reports whether a subscription is the client's.
func (a *AddressClient) subscribed(s *registry.Subscriber) bool {
	return a.Ephemeral && s.Protocol == registry.ProtocolUDP &&
		int32(s.Addr.Port()) == a.Port && s.Addr.Addr().String() == registry.CanonicalIP(a.IP)
}

// AddressClients returns the IDs of all clients that are addresses, sorted. It scans all
// instances and subscribers.
func (c *Core) AddressClients() []string {
	ids := map[string]bool{}
	c.store.EachOwnership(func(h registry.Ownership) {
		if h.Owner.Kind != registry.OwnerConnection {
			ids[addressID(h.Instance.IP, h.Instance.Port, h.Owner.Kind == registry.OwnerHTTP)] = true
		}
	})
	for _, s := range c.store.UDPSubscribers() {
		ids[SubscriberClient(s)] = true
	}
	return slices.Sorted(maps.Keys(ids))
}

func everywhere(registry.ServiceKey) bool { return true }

// AddressClient returns the client with an ID. ok is false when there is none, or it is a
// connection. It scans all instances and subscribers.
func (c *Core) AddressClient(id string) (a AddressClient, ok bool) {
	if a, ok = ParseAddressClient(id); !ok {
		return a, false
	}
	found := false
	now := c.clock.Now()
	seen := func(lease int64) {
		found = true
		a.Updated = max(a.Updated, lease)
	}
	c.store.EachOwnership(func(h registry.Ownership) {
		if a.owns(&h) {
			seen(wall(now, h))
		}
	})
	for _, s := range c.Subscriptions(id) {
		seen(now.Wall - (now.Lease - s.LastSeen()).Milliseconds())
	}
	return a, found
}

// wall returns when the owner of a registration was last active, 0 when that is not known.
func wall(now command.Instant, h registry.Ownership) int64 {
	if h.Owner.Kind != registry.OwnerHTTP {
		return 0
	}
	return now.Wall - (now.Lease - h.LastBeat).Milliseconds()
}

// Publication is an instance that a client registered.
type Publication struct {
	Client   string // its ID
	Service  registry.ServiceKey
	Instance registry.InstanceKey
}

func (p Publication) compare(o Publication) int {
	return cmp.Or(
		strings.Compare(p.Service.Namespace, o.Service.Namespace), strings.Compare(p.Service.Group, o.Service.Group),
		strings.Compare(p.Service.Name, o.Service.Name), strings.Compare(p.Client, o.Client),
		strings.Compare(p.Instance.IP, o.Instance.IP), cmp.Compare(p.Instance.Port, o.Instance.Port),
		strings.Compare(p.Instance.Cluster, o.Instance.Cluster))
}

// Publications returns what a client registered, sorted by service.
func (c *Core) Publications(id string) []Publication {
	var list []Publication
	if a, ok := ParseAddressClient(id); ok {
		c.store.EachOwnership(func(h registry.Ownership) {
			if a.owns(&h) {
				list = append(list, Publication{id, h.Service, h.Instance.Key()})
			}
		})
	} else {
		for service, instances := range c.store.ClientInstances(registry.ClientID(id)) {
			for _, i := range instances {
				list = append(list, Publication{id, service, i})
			}
		}
	}
	slices.SortFunc(list, Publication.compare)
	return list
}

// Publishers returns who registered the instances of a service.
func (c *Core) Publishers(key registry.ServiceKey) []Publication {
	var list []Publication
	for _, s := range c.store.InstanceStatuses(key, c.clock.Now()) {
		for _, owner := range s.Owners {
			client := string(owner.Client)
			if owner.Kind != registry.OwnerConnection {
				client = addressID(s.Instance.IP, s.Instance.Port, owner.Kind == registry.OwnerHTTP)
			}
			list = append(list, Publication{client, key, s.Instance.Key()})
		}
	}
	return list
}

// SubscriberClient returns the ID of the client that subscribed.
func SubscriberClient(s *registry.Subscriber) string {
	if s.Client != "" {
		return string(s.Client)
	}
	return s.Addr.String() + ephemeralAddress
}

// Subscriptions returns one subscription of a client for each service, whatever its
// clusters.
func (c *Core) Subscriptions(id string) []*registry.Subscriber {
	list := c.store.ClientSubscriptions(registry.ClientID(id))
	if a, ok := ParseAddressClient(id); ok {
		list = slices.DeleteFunc(c.store.UDPSubscribers(), func(s *registry.Subscriber) bool { return !a.subscribed(s) })
	}
	return slices.CompactFunc(list, func(a, b *registry.Subscriber) bool { return a.Service == b.Service })
}

// ClientCounts are the numbers of clients that are addresses.
type ClientCounts struct{ Ephemeral, Persistent int }

// CountAddressClients counts the clients that are addresses. It scans all instances and
// subscribers.
func (c *Core) CountAddressClients() (n ClientCounts) {
	for _, id := range c.AddressClients() {
		if strings.HasSuffix(id, ephemeralAddress) {
			n.Ephemeral++
		} else {
			n.Persistent++
		}
	}
	return n
}
