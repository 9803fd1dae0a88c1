package dnsapi

import (
	"encoding/hex"
	"net/netip"
	"strings"

	"github.com/miekg/dns"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The labels that structure a name. A service name may contain dots, so group and
// namespace are marked: SERVICE[.GROUP.group][.NAMESPACE.namespace].svc.DOMAIN.
const (
	labelService   = ".svc"
	labelGroup     = ".group"
	labelNamespace = ".namespace"
	// labelAddress is for the targets of SRV records: HEX.addr.DOMAIN.
	labelAddress = ".addr"
)

// parseService reads the name of a service, without the domain and without a
// trailing dot.
func parseService(name string) (key registry.ServiceKey, ok bool) {
	rest, ok := cutLabel(name, labelService)
	if !ok {
		return key, false
	}
	key = registry.ServiceKey{Namespace: registry.DefaultNamespace, Group: registry.DefaultGroup}
	if before, marked := cutLabel(rest, labelNamespace); marked {
		if rest, key.Namespace, ok = cutLast(before); !ok {
			return key, false
		}
	}
	if before, marked := cutLabel(rest, labelGroup); marked {
		if rest, key.Group, ok = cutLast(before); !ok {
			return key, false
		}
	}
	key.Name = rest
	return key, rest != ""
}

// cutLabel removes a marking label from the end of a name, in any case.
func cutLabel(name, label string) (rest string, found bool) {
	at := len(name) - len(label)
	if at <= 0 || !strings.EqualFold(name[at:], label) {
		return name, false
	}
	return name[:at], true
}

// cutLast splits a name before its last label.
func cutLast(name string) (rest, last string, ok bool) {
	at := strings.LastIndexByte(name, '.')
	if at <= 0 || at == len(name)-1 {
		return "", "", false
	}
	return name[:at], name[at+1:], true
}

// isHostName reports whether the address of an instance can be the target of an SRV record.
// Clients may register any text without white space.
func isHostName(text string) bool {
	name := dns.Fqdn(text)
	_, valid := dns.IsDomainName(name)
	return valid && dns.IsFqdn(name) && name != "."
}

// addressName returns the name of an address, without the domain.
func addressName(ip netip.Addr) string { return hex.EncodeToString(ip.AsSlice()) + labelAddress }

// parseAddress parses a name that addressName returned.
func parseAddress(name string) (netip.Addr, bool) {
	digits, ok := cutLabel(name, labelAddress)
	if !ok {
		return netip.Addr{}, false
	}
	b, err := hex.DecodeString(digits)
	if err != nil {
		return netip.Addr{}, false
	}
	return netip.AddrFromSlice(b)
}
