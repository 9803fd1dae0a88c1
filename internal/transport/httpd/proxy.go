package httpd

import (
	"bytes"
	"net/netip"
	"slices"
)

// trusted reports whether addr belongs to a trusted proxy.
func (s *Server) trusted(addr netip.Addr) bool {
	for _, p := range s.cfg.TrustedProxies {
		if p.Contains(addr) {
			return true
		}
	}
	return false
}

// clientBehind returns the client behind a trusted proxy: the last address in
// X-Forwarded-For that is not a trusted proxy. lines are the values of all such
// headers, which form one list. The search stops at the first unreadable entry, because
// anything before it may be forged.
func (s *Server) clientBehind(proxy netip.Addr, lines [][]byte) netip.Addr {
	client := proxy
	for _, line := range slices.Backward(lines) {
		for line != nil {
			last := line
			if i := bytes.LastIndexByte(line, ','); i >= 0 {
				line, last = line[:i], line[i+1:]
			} else {
				line = nil
			}
			addr, ok := parseForwarded(alias(bytes.TrimSpace(last)))
			if !ok {
				return client
			}
			client = addr
			if !s.trusted(client) {
				return client
			}
		}
	}
	return client
}

// parseForwarded parses an address with or without a port.
func parseForwarded(s string) (netip.Addr, bool) {
	if addr, err := netip.ParseAddr(s); err == nil {
		return addr.Unmap().WithZone(""), true
	}
	if ap, err := netip.ParseAddrPort(s); err == nil {
		return ap.Addr().Unmap().WithZone(""), true
	}
	return netip.Addr{}, false
}
