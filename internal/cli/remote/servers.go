package remote

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/cli/secretmask"
)

const (
	// DefaultServer is the default address of `rollcall serve`.
	DefaultServer = "http://127.0.0.1:8848"
	// defaultPort is the port for servers that are given without a scheme and a port.
	defaultPort = "8848"
)

// localServer returns the address of a server that has the environment of this command, as in a container.
func localServer(getenv func(name string) string) string {
	var addresses []string
	for entry := range strings.SplitSeq(getenv("ROLLCALL_LISTEN"), ",") {
		host, port, err := net.SplitHostPort(strings.TrimSpace(entry))
		if err != nil || port == "0" {
			continue
		}
		if host == "" || host == "localhost" || net.ParseIP(host).IsUnspecified() {
			host = "127.0.0.1"
		}
		addresses = append(addresses, "http://"+net.JoinHostPort(host, port))
	}
	if len(addresses) == 0 || slices.Contains(addresses, DefaultServer) {
		return DefaultServer
	}
	return addresses[0]
}

// ParseServers parses a comma-separated list of servers. They may differ only in host and
// port.
func ParseServers(text string) ([]*url.URL, error) { return parseServers(text, "http") }

// parseServers is [ParseServers] with the scheme for addresses that have none.
func parseServers(text, scheme string) ([]*url.URL, error) {
	var servers []*url.URL
	for entry := range strings.SplitSeq(text, ",") {
		entry = strings.TrimSpace(entry)
		if entry == "" {
			continue
		}
		u, err := ServerURL(entry)
		if err != nil {
			return nil, withoutPassword(text, err) // a password may have a comma
		}
		if !strings.Contains(entry, "://") {
			u.Scheme = scheme
		}
		if first := servers; len(first) > 0 && (u.Scheme != first[0].Scheme || u.Path != first[0].Path) {
			return nil, fmt.Errorf("server: cannot combine %s and %s; all servers must have the same scheme and path", first[0], u)
		}
		servers = append(servers, u)
	}
	if len(servers) == 0 {
		return nil, fmt.Errorf("server: %q is empty; use host:port, or several separated by commas", text)
	}
	return servers, nil
}

// nacosPath is the path prefix of the Nacos API.
const nacosPath = "/nacos"

// ServerURL parses host, host:port or a URL, and adds a missing port. A path is the prefix
// of all requests; a trailing /nacos, which addresses of Nacos servers often have, is
// removed.
func ServerURL(text string) (*url.URL, error) {
	whole := text
	port := ""
	if !strings.Contains(text, "://") {
		if ip, err := netip.ParseAddr(text); err == nil && ip.Is6() {
			whole = "[" + text + "]"
		}
		whole = "http://" + whole
		port = defaultPort
	}
	u, err := url.Parse(escapeZone(whole))
	if err != nil || u.Hostname() == "" || (u.Scheme != "http" && u.Scheme != "https") || u.User != nil || u.RawQuery != "" {
		return nil, withoutPassword(text, fmt.Errorf("server: %q is not a server address; use host:port, or a URL with http:// or https://", text))
	}
	if u.Port() == "" {
		u.Host = net.JoinHostPort(u.Hostname(), cmp.Or(port, map[string]string{"http": "80", "https": "443"}[u.Scheme]))
	}
	if n, err := strconv.ParseUint(u.Port(), 10, 16); err != nil || n == 0 {
		return nil, fmt.Errorf("server: %q: %s is not a valid port; use a number from 1 to 65535", text, u.Port())
	}
	u.Path = strings.TrimSuffix(strings.TrimSuffix(u.Path, "/"), nacosPath)
	return u, nil
}

// withoutPassword returns the error for an address, or one that does not repeat the address if that has a login.
func withoutPassword(text string, err error) error {
	at := strings.LastIndexByte(text, '@')
	if at < 0 {
		return err
	}
	return fmt.Errorf("server: %q has a login; leave it out, and use the flags for the user and the password file", secretmask.Mask+text[at:])
}

// escapeZone escapes the % before the zone of an IPv6 address, as URLs require. Users write
// [fe80::1%eth0].
func escapeZone(address string) string {
	before, zone, found := strings.Cut(address, "%")
	if !found || !strings.Contains(before, "[") || strings.Contains(before, "]") || strings.HasPrefix(zone, "25") {
		return address
	}
	return before + "%25" + zone
}
