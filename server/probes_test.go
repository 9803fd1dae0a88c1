package server

import (
	"fmt"
	"net"
	"net/netip"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// provide listens on a port of 127.0.0.1 until the test ends. Servers that are started later
// end before the listener.
func provide(t *testing.T) (port int) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { // ends with the listener
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_ = conn.Close()
		}
	}()
	t.Cleanup(func() { _ = l.Close() })
	return l.Addr().(*net.TCPAddr).Port
}

// TestMembersTakeOverProbes drains one member and stops another. The third one takes over
// their probes.
func TestMembersTakeOverProbes(t *testing.T) {
	t.Parallel()
	const instances = 24
	// Members connect to persistent instances, so all of them are at a listener of this test,
	// which must outlive the members.
	port := provide(t)
	m := newTeam(t, 3, func(c *Config) { c.Health.ProbeAllow = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")} })
	for n := range instances {
		m.call(n%3, "POST", fmt.Sprintf("/nacos/v1/ns/instance?serviceName=orders%d&ephemeral=false&ip=127.0.0.1&port=%d", n, port))
	}
	shares := func() (list []int64) {
		for _, s := range m.members {
			list = append(list, s.components.Load().checker.Stats().Targets)
		}
		return list
	}
	waittest.Until(t, "all members probe a share", func() bool {
		s := shares()
		return s[0]+s[1]+s[2] == instances && min(s[0], s[1], s[2]) > 0
	})
	id := m.members[0].components.Load().dir.ID()
	m.call(1, "POST", "/rollcall/v1/members/"+id+"/drain")
	waittest.Until(t, "the drained member probes nothing", func() bool {
		s := shares()
		return s[0] == 0 && s[1]+s[2] == instances
	})
	for _, one := range read[opsv1.Members](m, 2, "/rollcall/v1/members").Members {
		if one.Drained != (one.ID == id) {
			t.Errorf("member %s: drained is %v, want that of %s alone", one.ID, one.Drained, id)
		}
	}
	m.stops[1]()
	waittest.Until(t, "the last member probes all instances", func() bool { return shares()[2] == instances })
}
