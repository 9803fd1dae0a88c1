package registry

import (
	"fmt"
	"testing"
)

// connectedStore returns a store in which each connection has one instance in each of its services.
func connectedStore(tb testing.TB, clients, services int) (s *Store, ids []ClientID) {
	s = NewStore(DefaultConfig(), discard{})
	for c := range clients {
		id := ClientID(fmt.Sprint("c", c))
		ids = append(ids, id)
		s.OpenClient(id)
		for n := range services {
			key := ServiceKey{Namespace: fmt.Sprint("n", n%2), Group: DefaultGroup, Name: fmt.Sprint(n, "-", c/10)}
			i := Instance{IP: "10.0.0.1", Port: int32(c % 10), Cluster: DefaultCluster}
			if _, err := s.Apply(&Publish{Service: key, Client: id, Instances: []Instance{i}}); err != nil {
				tb.Fatal(err)
			}
		}
	}
	return s, ids
}

func TestPagesOfSmallAndLargeClients(t *testing.T) {
	for _, services := range []int{1, smallClient, smallClient + 1} {
		s, _ := connectedStore(t, 11, services)
		checkClientPages(t, s)
	}
}

// BenchmarkSmallClientPages reads 200 of 100,000 connections with ten instances each.
func BenchmarkSmallClientPages(b *testing.B) {
	s, ids := connectedStore(b, 100_000, 10)
	for b.Loop() {
		s.ClientPages(ids[:200], 0, 10)
	}
}
