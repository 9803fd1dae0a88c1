//go:build integration

package cluster

import (
	"context"
	"net"
	"strconv"
	"testing"

	"github.com/miekg/dns"

	"github.com/rollcall-registry/rollcall/test/faulttest"
)

// links carry the connections between members, so that a test can cut single ones. All members
// advertise the same host name, each with another port, and resolve that name to their own IP
// address. So each pair of members has one address per direction, where a proxy listens.
type links struct {
	members []*member
	proxies map[[2]int]*faulttest.Proxy // by the members that connect and accept
}

// newLinks creates the links of members that do not run yet.
func newLinks(t *testing.T, members []*member) *links {
	t.Helper()
	l := &links{members: members, proxies: map[[2]int]*faulttest.Proxy{}}
	for to, m := range members {
		port := strconv.Itoa(m.Port + 2001 + to)
		m.Advertise = net.JoinHostPort("link.test", port)
		for from, origin := range members {
			l.proxies[[2]int{from, to}] = faulttest.NewProxyAt(t, net.JoinHostPort(origin.IP, port), m.clusterAddress())
		}
	}
	return l
}

// fixedResolver returns a resolver that maps all names to the same IPv4 addresses, without using the
// network.
func fixedResolver(ips []string) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go answerQuery(&dns.Conn{Conn: server}, ips) // ends with the connection
		return client, nil
	}}
}

func answerQuery(conn *dns.Conn, ips []string) {
	defer conn.Close()
	query, err := conn.ReadMsg()
	if err != nil {
		return
	}
	reply := new(dns.Msg).SetReply(query)
	reply.Authoritative = true
	if q := query.Question[0]; q.Qtype == dns.TypeA {
		for _, ip := range ips {
			reply.Answer = append(reply.Answer, &dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: q.Qclass}, A: net.ParseIP(ip)})
		}
	}
	_ = conn.WriteMsg(reply) // the resolver reports a missing answer
}

// isolate cuts or restores all links of a member.
func (l *links) isolate(member int, cut bool) {
	for other := range l.members {
		if other != member {
			l.cut(member, other, cut)
		}
	}
}

// cut cuts or restores the link between two members.
func (l *links) cut(a, b int, cut bool) {
	fault := faulttest.Healthy
	if cut {
		fault = faulttest.BlackHole
	}
	l.proxies[[2]int{a, b}].Set(fault)
	l.proxies[[2]int{b, a}].Set(fault)
}
