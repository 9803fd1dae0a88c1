// Package servers manages the list of servers that a client may use, and the order in which
// it tries them. A [List] is safe for concurrent use and starts no goroutine.
package servers

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
)

// Server is the address of a server. If Host is a name, it is resolved at each connection
// attempt.
type Server struct {
	// Secure is set for entries that begin with https://.
	Secure bool
	Host   string
	// Port is the HTTP port and GRPCPort the gRPC port.
	Port, GRPCPort uint16
}

// HTTP returns host:port for HTTP.
func (s Server) HTTP() string { return net.JoinHostPort(s.Host, strconv.Itoa(int(s.Port))) }

// GRPC returns host:port for gRPC.
func (s Server) GRPC() string { return net.JoinHostPort(s.Host, strconv.Itoa(int(s.GRPCPort))) }

// DefaultPort is the HTTP port of entries without one.
const DefaultPort = 8848

// Ports determines the gRPC port of servers.
type Ports struct {
	// GRPC is the port of all servers, if it is not 0.
	GRPC uint16
	// Offset is added to the HTTP port if GRPC is 0.
	Offset int
}

// Parse reads a server address: host, host:port, [v6]:port, an IPv6 address without
// brackets, or an http or https URL. The path of a URL is ignored.
func Parse(entry string, ports Ports) (Server, error) {
	rest := strings.TrimSpace(entry)
	s := Server{Port: DefaultPort}
	if scheme, _, ok := strings.Cut(rest, "://"); ok {
		u, err := url.Parse(rest)
		if err != nil || u.User != nil || (scheme != "http" && scheme != "https") {
			return Server{}, fmt.Errorf("server %q is not an http or https URL", entry)
		}
		s.Secure = scheme == "https"
		rest = u.Host
	}
	host, port, err := net.SplitHostPort(rest)
	switch {
	case err == nil:
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return Server{}, fmt.Errorf("server %q: invalid port %q", entry, port)
		}
		s.Host, s.Port = host, uint16(n)
	case strings.HasPrefix(rest, "[") && strings.HasSuffix(rest, "]"):
		s.Host = rest[1 : len(rest)-1]
	default:
		s.Host = rest
	}
	if err := checkHost(s.Host); err != nil {
		return Server{}, fmt.Errorf("server %q: %w", entry, err)
	}
	grpc := int(ports.GRPC)
	if grpc == 0 {
		grpc = int(s.Port) + ports.Offset
	}
	if grpc < 1 || grpc > 65535 {
		return Server{}, fmt.Errorf("server %q: the gRPC port would be %d; set it, or use only HTTP", entry, grpc)
	}
	s.GRPCPort = uint16(grpc)
	return s, nil
}

var errHost = errors.New("invalid host name or address")

func checkHost(host string) error {
	if strings.Contains(host, ":") {
		if _, err := netip.ParseAddr(host); err != nil {
			return errHost
		}
		return nil
	}
	if host == "" || strings.ContainsFunc(host, notInNames) {
		return errHost
	}
	return nil
}

// notInNames reports whether a character cannot be part of a host name. This detects HTML
// pages, which a proxy may send instead of a list.
func notInNames(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-._", r)
}

// Source returns the current entries of the list. It may block until ctx ends.
type Source func(ctx context.Context) ([]string, error)

// List is the list of servers of a client.
type List struct {
	source Source
	ports  Ports

	mu      sync.Mutex
	servers []Server // never changed in place
	// members are the servers outside the list that servers have named, oldest first. A change of
	// the list removes them.
	members []Server
	changed chan struct{} // closed when servers changes
}

// New returns an empty list. [List.Refresh] fills it from source.
func New(source Source, ports Ports) *List {
	return &List{source: source, ports: ports, changed: make(chan struct{})}
}

// Static returns a source with fixed entries.
func Static(entries []string) Source {
	return func(context.Context) ([]string, error) { return entries, nil }
}

// Refresh reads the list from the source. If that fails, or the result is empty or invalid, the
// list stays as it is.
func (l *List) Refresh(ctx context.Context) error {
	entries, err := l.source(ctx)
	if err != nil {
		return fmt.Errorf("list of servers: %w", err)
	}
	var fresh []Server
	for _, entry := range entries {
		s, err := Parse(entry, l.ports)
		if err != nil {
			return err
		}
		if !slices.Contains(fresh, s) {
			fresh = append(fresh, s)
		}
	}
	if len(fresh) == 0 {
		return errors.New("the list of servers is empty")
	}
	l.set(fresh)
	return nil
}

func (l *List) set(fresh []Server) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(fresh) == len(l.servers) && !slices.ContainsFunc(fresh, func(s Server) bool { return !slices.Contains(l.servers, s) }) {
		return
	}
	l.servers = fresh
	l.members = nil
	close(l.changed)
	l.changed = make(chan struct{})
}

// maxMembers is the maximum number of servers outside the list.
const maxMembers = 16

// AddMember adds a server that another one has named: a member of its cluster. The
// entry is host:port, with the HTTP port. Invalid entries are ignored.
func (l *List) AddMember(entry string, secure bool) {
	s, err := Parse(entry, l.ports)
	if err != nil {
		return
	}
	s.Secure = secure
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.Contains(l.servers, s) || slices.Contains(l.members, s) {
		return
	}
	if len(l.members) == maxMembers {
		l.members = l.members[1:]
	}
	l.members = append(slices.Clip(l.members), s)
}

// Round returns the servers of the list in random order, so that clients spread over them, and
// then those outside the list, the latest first. The caller owns the slice.
func (l *List) Round() []Server {
	l.mu.Lock()
	round := slices.Clone(l.servers)
	members := slices.Clone(l.members)
	l.mu.Unlock()
	rand.Shuffle(len(round), func(i, j int) { round[i], round[j] = round[j], round[i] })
	slices.Reverse(members)
	return append(round, members...)
}

// Len returns the number of servers.
func (l *List) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.servers)
}

// Has reports whether a server is in the list, or was added by [List.AddMember].
func (l *List) Has(s Server) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Contains(l.servers, s) || slices.Contains(l.members, s)
}

// Changed returns a channel that is closed at the next change of the list.
func (l *List) Changed() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed
}

// LocalIP returns the local address of the route to a server. It sends nothing but DNS queries,
// since connecting a UDP socket sends no packet.
func LocalIP(ctx context.Context, s Server) (string, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "udp", s.HTTP())
	if err != nil {
		return "", err
	}
	defer conn.Close()
	host, _, err := net.SplitHostPort(conn.LocalAddr().String())
	return host, err
}
