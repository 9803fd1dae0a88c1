package dnsapi

import (
	"cmp"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/miekg/dns"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Sizes of records in a message, in bytes.
const (
	smallestRecord = 16                 // an A record
	largestRecord  = 2*maxName + 10 + 6 // an SRV record
)

// target is an instance as DNS shows it.
type target struct {
	ip     netip.Addr // invalid if the instance has a host name
	host   string     // as registered
	port   uint16
	weight float64
	rank   uint64 // see [sortFor]
}

// targetsOf returns the instances that may get requests and that DNS can name.
func targetsOf(list []*registry.Instance) []target {
	targets := make([]target, 0, len(list))
	for _, i := range list {
		ip, err := netip.ParseAddr(registry.CanonicalIP(i.IP))
		// One invalid name would make the whole answer invalid.
		if i.Weight > 0 && (err == nil || isHostName(i.IP)) {
			targets = append(targets, target{ip: ip.Unmap().WithZone(""), host: i.IP, port: uint16(i.Port), weight: i.Weight})
		}
	}
	return targets
}

// sortFor sorts targets by a hash of the target and the client. If an answer has room for only
// the first ones, a client gets the same ones each time and from each member, and different
// clients get different ones. A load balancer would take a changing selection for instances that
// come and go.
func sortFor(client netip.Addr, targets []target) {
	seed := client.Unmap().As16()
	text := seed[:]
	for n := range targets {
		t := &targets[n]
		text = append(append(text[:len(seed)], t.host...), byte(t.port>>8), byte(t.port))
		t.rank = xxhash.Sum64(text)
	}
	slices.SortFunc(targets, func(a, b target) int { return cmp.Compare(a.rank, b.rank) })
}

// records returns the records of a service, and the addresses of their targets. It stops when
// the records are sure to exceed size bytes.
func (a *answers) records(q dns.Question, targets []target, from netip.Addr, size int) (records, addresses []dns.RR) {
	if len(targets)*largestRecord > size {
		sortFor(from, targets)
	}
	limit := size/smallestRecord + 1
	switch q.Qtype {
	case dns.TypeSRV:
		return a.services(q.Name, targets, limit)
	case dns.TypeANY:
		records, addresses = a.services(q.Name, targets, limit)
		return append(records, a.addresses(q, targets, limit)...), addresses
	case dns.TypeA, dns.TypeAAAA, dns.TypeCNAME:
		if len(targets) == 0 || slices.ContainsFunc(targets, func(t target) bool { return t.ip.IsValid() }) {
			return a.addresses(q, targets, limit), nil
		}
		// A resolver that kept the alias would follow it for SRV queries too, so its TTL is 0.
		header := dns.RR_Header{Name: q.Name, Rrtype: dns.TypeCNAME, Class: dns.ClassINET}
		return []dns.RR{&dns.CNAME{Hdr: header, Target: dns.Fqdn(targets[rand.IntN(len(targets))].host)}}, nil
	}
	return nil, nil
}

// addresses returns up to limit A and AAAA records, one for each address of the family that is
// asked for.
func (a *answers) addresses(q dns.Question, targets []target, limit int) (records []dns.RR) {
	seen := make(map[netip.Addr]bool)
	for _, t := range targets {
		if len(records) == limit {
			break
		}
		if !seen[t.ip] {
			seen[t.ip] = true
			records = a.address(records, q.Name, t.ip, q.Qtype)
		}
	}
	return records
}

// services returns up to limit SRV records, one for each address and port, and the addresses of
// their targets.
func (a *answers) services(name string, targets []target, limit int) (records, addresses []dns.RR) {
	type endpoint struct {
		host string
		port uint16
	}
	scale := weightScale(targets)
	listed := make(map[endpoint]bool)
	for _, t := range targets {
		if len(records) == limit {
			break
		}
		host := dns.Fqdn(t.host) // the client resolves a host name with another server
		if t.ip.IsValid() {
			host = addressName(t.ip) + "." + a.domain
		}
		if listed[endpoint{host, t.port}] { // the same address in another cluster
			continue
		}
		listed[endpoint{host, t.port}] = true
		weight := uint16(max(math.Round(t.weight*scale), 1))
		records = append(records, &dns.SRV{Hdr: a.header(name, dns.TypeSRV), Priority: 1, Weight: weight, Port: t.port, Target: host})
		// The address is repeated for each port, because HAProxy uses it for one SRV record only.
		addresses = a.address(addresses, host, t.ip, dns.TypeANY)
	}
	return records, addresses
}

// weightScale returns the factor from the weights of instances to those of SRV records. It is
// 100, so that weights below 1 differ, or less if the largest weight would not fit into 16 bits.
func weightScale(targets []target) float64 {
	scale := 100.0
	for _, t := range targets {
		scale = min(scale, math.MaxUint16/t.weight)
	}
	return scale
}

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
