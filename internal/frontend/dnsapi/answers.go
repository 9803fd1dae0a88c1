package dnsapi

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Registry is the source of the answers. Its methods are called concurrently, and do no I/O.
type Registry interface {
	// Lookup returns the instances of a service. view is nil if it does not exist.
	Lookup(registry.ServiceKey, registry.Query) (view *registry.View, sel registry.Selection, err error)
	// Services returns all services of a namespace. It must not wait for a change that is
	// being passed to [Server.Emit].
	Services(namespace string) []registry.ServiceKey
}

const (
	// maxQuery is the largest query over UDP, in bytes. Answers announce it. It fits into one
	// packet on almost all networks. Source: DNS flag day 2020.
	maxQuery = 1232
	// maxUDP is the largest payload of a UDP datagram over IPv4.
	maxUDP = 65507
)

// answers makes answers to queries. It is safe for concurrent use.
type answers struct {
	registry Registry
	index    *index
	domain   string // in presentation format, with a trailing dot
	suffix   string // the labels of the domain
	ttl      uint32
	self     netip.Addr // the address of ns.DOMAIN; invalid if the server listens on all
}

// client is the sender of a query.
type client struct {
	addr    netip.Addr
	overTCP bool
}

func newAnswers(cfg Config, r Registry) *answers {
	return &answers{
		registry: r, index: newIndex(cfg.Namespaces), ttl: uint32(cfg.TTL / time.Second),
		domain: dns.Fqdn(cfg.Domain), suffix: splitName(cfg.Domain).String(),
	}
}

// to returns the answer to a query, in the size that the client accepts.
func (a *answers) to(query *dns.Msg, from client) *dns.Msg {
	reply := new(dns.Msg)
	reply.SetReply(query)
	size := dns.MinMsgSize
	edns := query.IsEdns0()
	if edns != nil {
		size = min(max(int(edns.UDPSize()), size), maxUDP)
		reply.SetEdns0(maxQuery, edns.Do()) // RFC 3225, section 3
	}
	if from.overTCP {
		size = dns.MaxMsgSize
	}
	switch {
	case query.Opcode != dns.OpcodeQuery:
		reply.Rcode = dns.RcodeNotImplemented
	case len(query.Question) != 1 || slices.ContainsFunc(query.Extra, func(rr dns.RR) bool { return isOtherOPT(rr, edns) }):
		reply.Rcode = dns.RcodeFormatError
	case edns != nil && edns.Version() != 0:
		reply.Rcode = dns.RcodeBadVers // RFC 6891, section 6.1.3
	default:
		addresses := a.answer(reply, query.Question[0], from.addr, size)
		fit(reply, addresses, size)
		// Over TCP a client has no way to get more, and some discard a truncated answer.
		reply.Truncated = reply.Truncated && !from.overTCP
	}
	return reply
}

func isOtherOPT(rr dns.RR, edns *dns.OPT) bool {
	opt, ok := rr.(*dns.OPT)
	return ok && opt != edns
}

// fit drops the last records until the reply has at most size bytes, and shuffles the rest. It
// adds the addresses if all of them fit. Without them the reply is still complete (RFC 2181,
// section 9).
func fit(reply *dns.Msg, addresses []dns.RR, size int) {
	reply.Truncate(size)
	reply.Compress = true
	list := reply.Answer
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	if reply.Truncated || len(addresses) == 0 {
		return
	}
	without := reply.Extra
	reply.Extra = slices.Concat(addresses, without)
	if reply.Len() > size {
		reply.Extra = without
	}
}

// answer fills the reply. It returns the addresses of the targets of its records.
func (a *answers) answer(reply *dns.Msg, q dns.Question, from netip.Addr, size int) (addresses []dns.RR) {
	name, ours := splitName(q.Name).cut(a.suffix)
	isInternet := q.Qclass == dns.ClassINET || q.Qclass == dns.ClassANY
	isZoneTransfer := q.Qtype == dns.TypeAXFR || q.Qtype == dns.TypeIXFR
	if !ours || !isInternet || isZoneTransfer {
		reply.Rcode = dns.RcodeRefused
		return nil
	}
	reply.Authoritative = true
	exists := true
	switch service, isService := name.cut(labelService); {
	case isService:
		var list []*registry.Instance
		list, exists = a.instances(service)
		reply.Answer, addresses = a.records(q, targetsOf(list), from, size)
	case len(name) == 0:
		reply.Answer, addresses = a.apex(q)
	case slices.Equal(name, labels{labelServer}):
		reply.Answer = a.address(nil, q.Name, a.self, q.Qtype)
	case len(name) == 2 && name[1] == labelAddress:
		var ip netip.Addr
		ip, exists = parseAddress(name[0])
		reply.Answer = a.address(nil, q.Name, ip, q.Qtype)
	default:
		exists = slices.Equal(name, labels{labelAddress})
	}
	if !exists {
		reply.Rcode = dns.RcodeNameError
	}
	if len(reply.Answer) == 0 {
		reply.Ns = []dns.RR{a.soa()}
	}
	return addresses
}

// instances returns the healthy instances of the service with that name. exists reports whether
// there is such a service, or one with a name below it.
func (a *answers) instances(name labels) (list []*registry.Instance, exists bool) {
	key, found, parent := a.index.find(name)
	if !found {
		return nil, parent
	}
	view, sel, err := a.registry.Lookup(key, registry.Query{HealthyOnly: true, PerAddress: true, Policy: registry.PolicyV1})
	if view == nil || err != nil {
		return nil, false
	}
	return sel.Instances, true
}

// apex returns the records of the domain itself.
func (a *answers) apex(q dns.Question) (records, addresses []dns.RR) {
	if q.Qtype == dns.TypeSOA || q.Qtype == dns.TypeANY {
		records = append(records, a.soa())
	}
	if q.Qtype == dns.TypeNS || q.Qtype == dns.TypeANY {
		server := labelServer + "." + a.domain
		records = append(records, &dns.NS{Hdr: a.header(q.Name, dns.TypeNS), Ns: server})
		addresses = a.address(nil, server, a.self, dns.TypeANY)
	}
	return records, addresses
}

// soa returns the SOA record. Its Minttl is how long resolvers may cache that a name has no
// records.
func (a *answers) soa() dns.RR {
	return &dns.SOA{
		Hdr: a.header(a.domain, dns.TypeSOA), Ns: labelServer + "." + a.domain, Mbox: "hostmaster." + a.domain,
		Serial: uint32(time.Now().Unix()), Refresh: 3600, Retry: 600, Expire: 86400, Minttl: a.ttl,
	}
}

func (a *answers) header(name string, rrtype uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: rrtype, Class: dns.ClassINET, Ttl: a.ttl}
}
