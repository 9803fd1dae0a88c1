package naming

import (
	"strconv"
	"strings"
	"sync/atomic"
)

// Member is one server of the registry.
type Member struct {
	Host string // an address or a host name
	Port int    // of HTTP
	// State is a word of Nacos: STARTING, UP, SUSPICIOUS, DOWN or ISOLATION.
	State string
	// Seen is when the member last answered, in milliseconds since the epoch.
	Seen int64
	// Failures is the number of consecutive failed calls.
	Failures int
}

// The states of a member that serves and of one that does not answer.
const (
	MemberUp   = "UP"
	MemberDown = "DOWN"
)

// Address returns host:port, an IPv6 address in brackets.
func (m Member) Address() string {
	if strings.Contains(m.Host, ":") {
		return "[" + m.Host + "]:" + strconv.Itoa(m.Port)
	}
	return m.Host + ":" + strconv.Itoa(m.Port)
}

// Standalone is the list of members of a standalone server. It is safe for concurrent use.
type Standalone struct {
	clock   Clock
	address atomic.Pointer[Member]
}

// NewStandalone returns a list with one member that has no address yet; see
// [Standalone.SetAddress].
func NewStandalone(clock Clock) *Standalone {
	s := &Standalone{clock: clock}
	s.address.Store(&Member{})
	return s
}

// SetAddress sets the address for clients, which may be known only when the listener is
// open.
func (s *Standalone) SetAddress(host string, port int) {
	s.address.Store(&Member{Host: host, Port: port})
}

// Self returns this server. Its state is always UP.
func (s *Standalone) Self() Member {
	m := *s.address.Load()
	m.State = MemberUp
	m.Seen = s.clock.Now().Wall
	return m
}

// Members returns this server.
func (s *Standalone) Members() []Member { return []Member{s.Self()} }
