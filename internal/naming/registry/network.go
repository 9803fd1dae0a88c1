package registry

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"
)

// MarkNetworkName is the name in the log of a [TakeOut] that puts a network into maintenance. It has a name of its own
// because v1.0 would ignore [MarkKey.Network].
const MarkNetworkName = "mark-network"

// markNetwork is the type under which logCommands has that name.
type markNetwork struct{ TakeOut }

// NetworkOf returns the mark of the smallest network that covers an instance, or nil. The instance need not be
// registered. NetworkOf takes no lock, so a [Sink] may call it.
func (s *Store) NetworkOf(service ServiceKey, i *Instance) *Mark {
	set := s.marks.Load()
	if set == nil {
		return nil
	}
	return set.networks.find(service, i)
}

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
	// starts4 has the first addresses of the IPv4 nodes. Every registration searches them, and numbers compare faster.
	starts4 []uint32
}

type networkNode struct {
	mark   *Mark
	parent int // the nearest earlier node that contains this one; -1 for none
}

// add appends the mark of a network. Marks must be added in the order of their keys.
func (x *networkIndex) add(m *Mark) {
	first := m.Network.Addr()
	parent := len(x.nodes) - 1
	for parent >= 0 && !x.nodes[parent].mark.Network.Contains(first) {
		parent = x.nodes[parent].parent
	}
	x.nodes = append(x.nodes, networkNode{m, parent})
	if first.Is4() {
		x.starts4 = append(x.starts4, numberOf(first))
	}
}

// find implements [Store.NetworkOf].
func (x *networkIndex) find(service ServiceKey, i *Instance) *Mark {
	if len(x.nodes) == 0 {
		return nil
	}
	addr := hostAddress(i.IP)
	for n := x.countUpTo(addr) - 1; n >= 0; n = x.nodes[n].parent {
		if m := x.nodes[n].mark; m.Network.Contains(addr) && m.appliesTo(service, i) {
			return m
		}
	}
	return nil
}

// countUpTo returns the number of nodes that begin at or before an address.
func (x *networkIndex) countUpTo(addr netip.Addr) int {
	if next := addr.Next(); next.Is4() {
		n, _ := slices.BinarySearch(x.starts4, numberOf(next))
		return n
	}
	n, _ := slices.BinarySearchFunc(x.nodes, addr, func(node networkNode, addr netip.Addr) int {
		if addr.Less(node.mark.Network.Addr()) {
			return 1
		}
		return -1
	})
	return n
}

// numberOf returns an IPv4 address as a number.
func numberOf(addr netip.Addr) uint32 {
	octets := addr.As4()
	return binary.BigEndian.Uint32(octets[:])
}
