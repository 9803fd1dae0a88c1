package registry

import (
	"encoding/binary"
	"math"
	"net/netip"
	"sort"
	"strings"
)

// MarkNetworkName is the name in the log of a [TakeOut] that puts a network into maintenance. It has a name of its own
// because v1.0 would ignore [MarkKey.Network].
const MarkNetworkName = "mark-network"

// markNetwork is the type under which logCommands has that name.
type markNetwork struct{ TakeOut }

// hostAddress returns a registered address without its zone, and with mapped IPv4 unmapped. For a host name it
// returns the zero address, which is in no network.
func hostAddress(ip string) netip.Addr {
	if strings.HasPrefix(ip, "[") {
		ip = CanonicalIP(ip)
	}
	addr, _ := netip.ParseAddr(ip)
	return addr.WithZone("").Unmap()
}

// networkIndex finds the networks that contain an address.
//
// Two networks are either disjoint, or one contains the other. So any network that contains an address is the last
// one that begins at or before the address, or encloses that one.
type networkIndex struct {
	// nodes are sorted by their first address, IPv4 before IPv6. A network precedes those within it.
	nodes []networkNode
	// outermost has the IPv4 nodes without a parent, in the same order.
	outermost []ipv4Range
}

type networkNode struct {
	mark   *Mark
	parent int // the nearest earlier node that contains this one; -1 for none
}

// ipv4Range is a range of IPv4 addresses.
type ipv4Range struct{ first, last uint32 }

// add appends the mark of a network. Marks must be added in the order of their keys.
func (x *networkIndex) add(m *Mark) {
	addr := m.Network.Addr()
	parent := len(x.nodes) - 1
	for parent >= 0 && !x.nodes[parent].mark.Network.Contains(addr) {
		parent = x.nodes[parent].parent
	}
	x.nodes = append(x.nodes, networkNode{m, parent})
	if addr.Is4() && parent < 0 {
		first := binary.BigEndian.Uint32(addr.AsSlice())
		x.outermost = append(x.outermost, ipv4Range{first, first | math.MaxUint32>>m.Network.Bits()})
	}
}

// find returns the mark of the smallest network that covers an instance, or nil.
func (x *networkIndex) find(service ServiceKey, i *Instance) *Mark {
	if len(x.nodes) == 0 || !x.mayContain(i.IP) {
		return nil
	}
	addr := hostAddress(i.IP)
	after := sort.Search(len(x.nodes), func(n int) bool { return addr.Less(x.nodes[n].mark.Network.Addr()) })
	for n := after - 1; n >= 0; n = x.nodes[n].parent {
		if m := x.nodes[n].mark; m.Network.Contains(addr) && m.appliesTo(service, i) {
			return m
		}
	}
	return nil
}

// mayContain rules out host names, and the IPv4 addresses that are in no network. Nearly every registration ends
// here, so it saves the time of validating the address.
func (x *networkIndex) mayContain(ip string) bool {
	var number, octet uint32
	for _, c := range []byte(ip) {
		switch digit := c - '0'; {
		case digit <= 9:
			octet = octet*10 + uint32(digit)
		case c == '.':
			number, octet = number<<8|octet, 0
		default:
			return strings.Contains(ip, ":")
		}
	}
	number = number<<8 | octet
	ranges := x.outermost
	n := sort.Search(len(ranges), func(n int) bool { return number <= ranges[n].last })
	return n < len(ranges) && ranges[n].first <= number
}
