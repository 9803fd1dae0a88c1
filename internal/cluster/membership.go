package cluster

import (
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// memberSilent is how long after its last report a member counts as down. Its clients may then take
// over their instances with new connections to other members.
const memberSilent = 5 * time.Second

// Membership lists the servers of the registry, and sends calls to them. On a standalone server
// it lists only that server. It is safe for concurrent use.
type Membership struct {
	self      *naming.Standalone
	log       *state.Log
	started   time.Time
	drainedAt atomic.Pointer[time.Time] // nil if this member is not drained
	monitor   monitor                   // filled by the [Node]
}

// NewMembership returns the members of log. This server has no address for clients before
// [Membership.SetAddress].
func NewMembership(log *state.Log, clock Clock) *Membership {
	return &Membership{self: naming.NewStandalone(clock), log: log, started: time.Now()}
}

// memberInfo is the data that a member publishes to the others.
type memberInfo struct {
	Host string `json:"host"` // the host at which clients reach its HTTP port
	Port int    `json:"port"`
	// Drained is true for a member that hands its clients and probes over to others.
	Drained bool `json:"drained,omitempty"`
	// PrunesAnonymous is always true. Without it, a leader of v1.4 would not prune the versions of clients without a login first.
	PrunesAnonymous bool `json:"prunesAnonymous,omitempty"`
}

// publish sends the data of this member to the others.
func (m *Membership) publish() {
	if !m.log.IsClustered() {
		return
	}
	self := m.Self()
	info := memberInfo{Host: self.Host, Port: self.Port, Drained: m.drainedAt.Load() != nil, PrunesAnonymous: true}
	if text, err := json.Marshal(info); err == nil {
		m.log.SetInfo(text)
	}
}

// SetAddress sets the address at which clients reach this server.
func (m *Membership) SetAddress(host string, port int) {
	m.self.SetAddress(host, port)
	m.publish()
}

// markDrained tells the other members whether this one is drained.
func (m *Membership) markDrained(drained bool) {
	if drained {
		m.drainedAt.Store(new(time.Now()))
	} else {
		m.drainedAt.Store(nil)
	}
	m.publish()
}

// Self returns this server.
func (m *Membership) Self() naming.Member { return m.self.Self() }

// Members returns all members with their addresses for clients, sorted by address.
func (m *Membership) Members() []naming.Member {
	list := []naming.Member{m.Self()}
	for _, status := range m.log.Members() {
		var info memberInfo
		if status.Self || json.Unmarshal(status.Info, &info) != nil {
			continue
		}
		other := naming.Member{Host: info.Host, Port: info.Port, State: naming.MemberUp, Seen: status.Seen.UnixMilli()}
		if time.Since(status.Seen) > memberSilent {
			other.State = naming.MemberDown
		}
		list = append(list, other)
	}
	slices.SortFunc(list, func(a, b naming.Member) int { return strings.Compare(a.Address(), b.Address()) })
	return list
}

// Addresses returns the addresses of [Membership.Members] as host:port.
func (m *Membership) Addresses() (list []string) {
	for _, member := range m.Members() {
		list = append(list, member.Address())
	}
	return list
}

// clientAddress returns the address at which clients reach a member. ok is false if the
// member has not published it.
func clientAddress(m *consensus.MemberStatus) (address string, ok bool) {
	var info memberInfo
	if json.Unmarshal(m.Info, &info) != nil || info.Host == "" {
		return "", false
	}
	return naming.Member{Host: info.Host, Port: info.Port}.Address(), true
}

// isDrained reports whether a member hands its clients and probes over to others.
func isDrained(m *consensus.MemberStatus) bool {
	var info memberInfo
	return json.Unmarshal(m.Info, &info) == nil && info.Drained
}
