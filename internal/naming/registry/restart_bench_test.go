package registry

import (
	"fmt"
	"strings"
	"testing"
)

// dubboFleet returns a store with 50,000 instances in 1,000 services, and their registrations. Each connection has five.
func dubboFleet(b *testing.B) (*Store, []Register) {
	s := NewStore(DefaultConfig(), discard{})
	metadata := NewMetadata(map[string]string{"methods": strings.Repeat("createOrder,", 40), "side": "provider"})
	commands := make([]Register, 50_000)
	for n := range commands {
		c := registration(n%1000, n/1000)
		c.Instance.Metadata = metadata
		c.Owner = Owner{Kind: OwnerConnection, Client: ClientID(fmt.Sprint(n / 5)), Run: MemberRun{Member: fmt.Sprint("m", n/5%3)}}
		if err := s.Register(&c); err != nil {
			b.Fatal(err)
		}
		commands[n] = c
	}
	return s, commands
}

// BenchmarkReturn registers the instances of lost members again, as their clients do after a restart.
func BenchmarkReturn(b *testing.B) {
	for b.Loop() {
		b.StopTimer()
		s, commands := dubboFleet(b)
		b.StartTimer()
		for _, run := range s.MemberRuns() {
			_, _ = s.Apply(&MemberLost{Run: run, State: RunDetached})
		}
		for _, c := range commands {
			c.Owner.Client += "-again"
			s.Predecessors(c.Service, &c.Instance, c.Owner.Client)
			if err := s.Register(&c); err != nil {
				b.Fatal(err)
			}
		}
	}
}
