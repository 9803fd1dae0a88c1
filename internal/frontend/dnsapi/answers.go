package dnsapi

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Registry is the source of the answers. naming.Core implements it.
type Registry interface {
	// Lookup returns the instances of a service. view is nil if it does not exist.
	Lookup(registry.ServiceKey, registry.Query) (view *registry.View, sel registry.Selection, err error)
	// Services returns all services of a namespace.
	Services(namespace string) []registry.ServiceKey
}

const (
	// maxRecords is the maximum number of instances in an answer. If there are more, each
	// answer has a random selection.
	maxRecords = 64
	// maxUDP is the largest answer over UDP, in bytes. It fits into one packet on almost all
	// networks. Source: DNS flag day 2020.
	maxUDP = 1232
	// namesAge is how old the index of names in lower case may be.
	namesAge = 5 * time.Second
)

// answers makes answers to queries. It is safe for concurrent use.
type answers struct {
	registry   Registry
	domain     string // with leading and trailing dot
	namespaces []string
	ttl        uint32

	mu    sync.Mutex
	names map[registry.ServiceKey]registry.ServiceKey // in lower case to as registered
	// parents are the names, in lower case, that others end in: com.example.api has the parents
	// example.api and api.
	parents map[registry.ServiceKey]struct{}
	built   time.Time
}

func newAnswers(cfg Config, r Registry) *answers {
	return &answers{
		registry: r, domain: "." + dns.Fqdn(cfg.Domain), namespaces: cfg.Namespaces, ttl: uint32(cfg.TTL / time.Second),
	}
}

// to returns the answer to a query. The answer is truncated to the size that the client
// accepts.
func (a *answers) to(query *dns.Msg, overTCP bool) *dns.Msg {
	reply := new(dns.Msg)
	reply.SetReply(query)
	reply.Authoritative = true
	size := dns.MinMsgSize
	if edns := query.IsEdns0(); edns != nil {
		size = min(max(int(edns.UDPSize()), size), maxUDP)
		reply.SetEdns0(maxUDP, false)
	}
	if overTCP {
		size = dns.MaxMsgSize
	}
	switch {
	case query.Opcode != dns.OpcodeQuery:
		reply.Rcode = dns.RcodeNotImplemented
	case len(query.Question) != 1:
		reply.Rcode = dns.RcodeFormatError
	default:
		a.answer(reply, query.Question[0])
	}
	reply.Truncate(size)
	return reply
}

func (a *answers) answer(reply *dns.Msg, q dns.Question) {
	name, ours := cutLabel("."+q.Name, a.domain)
	if !ours || q.Qclass != dns.ClassINET && q.Qclass != dns.ClassANY {
		if strings.EqualFold("."+q.Name, a.domain) { // the domain itself has only an SOA record
			if q.Qtype == dns.TypeSOA || q.Qtype == dns.TypeANY {
				reply.Answer = []dns.RR{a.soa()}
			} else {
				reply.Ns = []dns.RR{a.soa()}
			}
			return
		}
		reply.Authoritative = false
		reply.Rcode = dns.RcodeRefused
		return
	}
	name = strings.TrimPrefix(name, ".")
	if ip, ok := parseAddress(name); ok {
		reply.Answer = a.address(nil, q.Name, ip, q.Qtype)
	} else if list, exists := a.instances(name); exists {
		a.records(reply, q, list)
	} else if !a.isParent(name) {
		reply.Rcode = dns.RcodeNameError
	}
	if len(reply.Answer) == 0 {
		reply.Ns = []dns.RR{a.soa()}
	}
}

// instances returns up to maxRecords instances that may get requests, in random order,
// and whether there is a service of that name.
func (a *answers) instances(name string) (list []*registry.Instance, exists bool) {
	key, ok := parseService(name)
	if !ok {
		return nil, false
	}
	query := registry.Query{HealthyOnly: true, Policy: registry.PolicyV1}
	view, sel, err := a.registry.Lookup(key, query)
	if view == nil {
		// Resolvers may change the case of a name.
		if key, ok = a.spelling(key); ok {
			view, sel, err = a.registry.Lookup(key, query)
		}
	}
	if view == nil || err != nil || !slices.Contains(a.namespaces, key.Namespace) {
		return nil, false
	}
	for _, i := range sel.Instances {
		if i.Weight > 0 {
			list = append(list, i)
		}
	}
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list[:min(len(list), maxRecords)], true
}

// spelling returns the registered key that equals key apart from upper and lower case.
func (a *answers) spelling(key registry.ServiceKey) (registry.ServiceKey, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.refresh()
	found, ok := a.names[lower(key)]
	return found, ok
}

// isParent reports whether there may be names below a name that has no records itself. Resolvers
// that ask for the parents of a name first would otherwise conclude that it does not exist
// (RFC 8020).
func (a *answers) isParent(name string) bool {
	if strings.EqualFold("."+name, labelService) || strings.EqualFold("."+name, labelAddress) {
		return true
	}
	if _, below := cutLabel(name, labelService); !below {
		return false
	}
	key, ok := parseService(name)
	if !ok || strings.EqualFold("."+key.Name, labelGroup) || strings.EqualFold("."+key.Name, labelNamespace) {
		return true // a group or a namespace without a service
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.refresh()
	_, ok = a.parents[lower(key)]
	return ok
}

// refresh builds the index of names if it is too old. The caller holds mu.
func (a *answers) refresh() {
	now := time.Now()
	if now.Sub(a.built) < namesAge {
		return
	}
	a.names, a.parents = make(map[registry.ServiceKey]registry.ServiceKey), make(map[registry.ServiceKey]struct{})
	for _, namespace := range a.namespaces {
		for _, service := range a.registry.Services(namespace) {
			key := lower(service)
			a.names[key] = service
			for dot := true; dot; {
				if _, key.Name, dot = strings.Cut(key.Name, "."); dot {
					a.parents[key] = struct{}{}
				}
			}
		}
	}
	a.built = now
}

func lower(key registry.ServiceKey) registry.ServiceKey {
	return registry.ServiceKey{
		Namespace: strings.ToLower(key.Namespace), Group: strings.ToLower(key.Group), Name: strings.ToLower(key.Name),
	}
}

// records adds the records of the instances that match the question.
func (a *answers) records(reply *dns.Msg, q dns.Question, list []*registry.Instance) {
	seen := make(map[netip.Addr]bool)
	for _, i := range list {
		ip, err := netip.ParseAddr(i.IP)
		if err != nil && !isHostName(i.IP) {
			continue // it would make the whole answer invalid
		}
		ip = ip.Unmap().WithZone("")
		if q.Qtype == dns.TypeSRV || q.Qtype == dns.TypeANY {
			target := dns.Fqdn(i.IP) // a host name; the client resolves it with another server
			if err == nil {
				target = addressName(ip) + a.domain
				if !seen[ip] {
					reply.Extra = a.address(reply.Extra, target, ip, dns.TypeANY)
				}
			}
			reply.Answer = append(reply.Answer, &dns.SRV{
				Hdr: a.header(q.Name, dns.TypeSRV), Priority: 1, Weight: weight(i.Weight), Port: uint16(i.Port), Target: target,
			})
		}
		if err == nil && !seen[ip] && q.Qtype != dns.TypeSRV {
			reply.Answer = a.address(reply.Answer, q.Name, ip, q.Qtype)
		}
		seen[ip] = true
	}
}

// weight returns the weight of a record: the default weight 1 is 100, so that smaller
// ones differ.
func weight(w float64) uint16 { return uint16(min(max(w*100, 1), 65535)) }

// address appends the record of an address if qtype asks for its family.
func (a *answers) address(to []dns.RR, name string, ip netip.Addr, qtype uint16) []dns.RR {
	switch {
	case ip.Is4() && (qtype == dns.TypeA || qtype == dns.TypeANY):
		return append(to, &dns.A{Hdr: a.header(name, dns.TypeA), A: ip.AsSlice()})
	case ip.Is6() && (qtype == dns.TypeAAAA || qtype == dns.TypeANY):
		return append(to, &dns.AAAA{Hdr: a.header(name, dns.TypeAAAA), AAAA: ip.AsSlice()})
	}
	return to
}

func (a *answers) header(name string, rrtype uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: rrtype, Class: dns.ClassINET, Ttl: a.ttl}
}

// soa returns the SOA record. Its Minttl is how long resolvers may cache that a name has no
// records.
func (a *answers) soa() dns.RR {
	domain := strings.TrimPrefix(a.domain, ".")
	return &dns.SOA{
		Hdr: a.header(domain, dns.TypeSOA), Ns: "ns." + domain, Mbox: "hostmaster." + domain,
		Serial: uint32(time.Now().Unix()), Refresh: 3600, Retry: 600, Expire: 86400, Minttl: a.ttl,
	}
}
