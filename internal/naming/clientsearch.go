package naming

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// clientKey identifies a client: by its connection, or by its address in canonical form.
type clientKey struct {
	connection registry.ClientID
	ip         string
	port       int32
}

// parseClientKey returns the key for a client ID. ok is false for clients with persistent
// instances.
func parseClientKey(id string) (k clientKey, ok bool) {
	a, isAddress := ParseAddressClient(id)
	if !isAddress {
		return clientKey{connection: registry.ClientID(id)}, true
	}
	return clientKey{ip: registry.CanonicalIP(a.IP), port: a.Port}, a.Ephemeral
}

// ownerKey returns the client that a registration belongs to. ok is false for the durable
// store.
func ownerKey(h *registry.Ownership) (k clientKey, ok bool) {
	switch h.Owner.Kind {
	case registry.OwnerConnection:
		return clientKey{connection: h.Owner.Client}, true
	case registry.OwnerHTTP:
		return addressKey(h), true
	default:
		return clientKey{}, false
	}
}

// addressKey returns the client of a registration with an HTTP owner.
func addressKey(h *registry.Ownership) clientKey {
	return clientKey{ip: registry.CanonicalIP(h.Instance.IP), port: h.Instance.Port}
}

func subscriberKey(s *registry.Subscriber) clientKey {
	if s.Client != "" {
		return clientKey{connection: s.Client}
	}
	return clientKey{ip: s.Addr.Addr().String(), port: int32(s.Addr.Port())}
}

// compare orders keys as 2.x lists clients, connections first.
func (k clientKey) compare(o clientKey) int {
	if connected := k.connection != ""; connected != (o.connection != "") {
		if connected {
			return -1
		}
		return 1
	}
	return cmp.Or(cmp.Compare(k.connection, o.connection), strings.Compare(k.ip, o.ip), cmp.Compare(k.port, o.port))
}

func (k clientKey) id() string {
	if k.connection != "" {
		return string(k.connection)
	}
	return addressID(k.ip, k.port, true)
}

// address returns host:port of an address, an IPv6 one in brackets.
func (k clientKey) address() string {
	host := k.ip
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return host + ":" + strconv.Itoa(int(k.port))
}

// candidate is what the first scan of all instances and subscribers finds of a client.
type candidate struct {
	key        clientKey
	connection *Connection
	detached   bool
	http, udp  bool
	// agent is the client library at the latest activity, which was at seen on the lease
	// clock.
	agent string
	seen  time.Duration
	fits  bool // it has an instance or subscription in a requested service
}

// noteActivity records an activity of an address.
func (s *candidate) noteActivity(at time.Duration, agent string) {
	if at >= s.seen {
		s.seen = at
		s.agent = cmp.Or(agent, s.agent)
	} else {
		s.agent = cmp.Or(s.agent, agent)
	}
}

func (s *candidate) client(now command.Instant) Client {
	c := Client{ID: s.key.id(), Connection: s.connection, Detached: s.detached, Agent: s.agent, SDK: ParseSDK(s.agent)}
	switch {
	case s.connection != nil:
		c.Protocol = registry.ProtocolGRPC
		c.Address = s.connection.Peer.String()
		c.Since = s.connection.Since
		c.Seen = s.connection.LastActive
		return c
	case s.detached:
		c.Protocol = registry.ProtocolGRPC
		return c
	case s.http:
		c.Protocol = ProtocolHTTP
	default:
		c.Protocol = registry.ProtocolUDP
	}
	c.Address = s.key.address()
	c.Seen = now.Wall - (now.Lease - s.seen).Milliseconds()
	return c
}

// search is one scan of all clients.
type search struct {
	roster *Roster
	filter ClientFilter
	only   map[clientKey]bool // nil for all clients
	found  map[clientKey]*candidate
}

// run returns the clients that match the filter, sorted.
func (g *search) run() []*candidate {
	g.found = map[clientKey]*candidate{}
	store := g.roster.core.store
	for _, id := range g.registrants() {
		if s := g.candidate(clientKey{connection: id}); s != nil {
			s.fits = true
		}
	}
	store.EachBeating(g.beating)
	for _, sub := range store.UDPSubscribers() {
		g.subscriber(sub)
	}
	if !g.filter.coversIdle("") { // otherwise every connection fits
		for _, sub := range store.FindSubscribers(g.filter.covers) {
			g.subscriber(sub)
		}
	}
	connections := g.connections()
	for i := range connections {
		g.connection(&connections[i])
	}
	var list []*candidate
	for _, s := range g.found {
		if g.findConnection(s) && g.chosen(s) {
			list = append(list, s)
		}
	}
	slices.SortFunc(list, func(a, b *candidate) int { return a.key.compare(b.key) })
	return list
}

// connections returns the open connections that are searched for.
func (g *search) connections() (list []Connection) {
	if g.only == nil {
		return g.roster.connected.Connections()
	}
	for key := range g.only {
		if c, ok := g.roster.connected.Connection(key.connection); ok {
			list = append(list, c)
		}
	}
	return list
}

// registrants returns the connections that have an instance in a service of the filter.
func (g *search) registrants() []registry.ClientID {
	f := &g.filter
	store := g.roster.core.store
	if in := (registry.ServiceKey{Namespace: f.Namespace, Group: f.Group, Name: f.Service}); f.Visible == nil || f.Visible(in) {
		return store.Registrants(in)
	}
	return store.RegistrantsWhere(f.covers)
}

// candidate returns the candidate for a client, nil when it is not searched for.
func (g *search) candidate(k clientKey) *candidate {
	s := g.found[k]
	if s == nil && (g.only == nil || g.only[k]) {
		s = &candidate{key: k}
		g.found[k] = s
	}
	return s
}

func (g *search) beating(h registry.Ownership) {
	if s := g.candidate(addressKey(&h)); s != nil {
		s.fits = s.fits || g.filter.covers(h.Service)
		s.http = true
		s.noteActivity(h.LastBeat, h.Agent)
	}
}

func (g *search) subscriber(sub *registry.Subscriber) {
	s := g.candidate(subscriberKey(sub))
	if s == nil {
		return
	}
	s.fits = s.fits || g.filter.covers(sub.Service)
	if sub.Client == "" {
		s.udp = true
		s.noteActivity(sub.LastSeen(), sub.Agent)
	}
}

func (g *search) connection(c *Connection) {
	if s := g.candidate(clientKey{connection: c.ID}); s != nil {
		s.connect(c)
		s.fits = s.fits || g.filter.coversIdle(c.Tenant)
	}
}

func (s *candidate) connect(c *Connection) { s.connection, s.agent = c, c.Version }

// findConnection completes a client whose connection was not in the list of connections:
// it is remembered from before a restart, or was opened or closed during the scan. It
// returns false for closed ones.
func (g *search) findConnection(s *candidate) (there bool) {
	id := s.key.connection
	if id == "" || s.connection != nil {
		return true
	}
	if c, ok := g.roster.connected.Connection(id); ok {
		s.connect(&c)
		return true
	}
	s.detached = g.roster.core.store.IsDetached(id)
	return s.detached
}

func (g *search) chosen(s *candidate) bool {
	isOfUser := g.filter.User == "" || s.connection != nil && s.connection.User == g.filter.User
	return s.fits && isOfUser && s.speaks(g.filter.Protocol) && g.filter.coversAgent(s.agent) && s.contains(g.filter.Search)
}

// contains reports whether the address or the application of a client contains a text in lower case.
func (s *candidate) contains(text string) bool {
	has := func(field string) bool { return strings.Contains(strings.ToLower(field), text) }
	switch {
	case text == "":
		return true
	case s.connection != nil:
		return has(s.connection.App) || has(s.connection.IP) || has(s.connection.Peer.String())
	default:
		return !s.detached && has(s.key.address())
	}
}

func (s *candidate) speaks(p registry.Protocol) bool {
	switch p {
	case "":
		return true
	case registry.ProtocolGRPC:
		return s.key.connection != ""
	case ProtocolHTTP:
		return s.http
	case registry.ProtocolUDP:
		return s.udp
	default:
		return false
	}
}
