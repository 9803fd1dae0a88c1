package registry

import (
	"fmt"
	"slices"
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

func TestRegistrants(t *testing.T) {
	w := newWorld(t)
	for _, key := range []ServiceKey{{"dev", "g", "a"}, {"dev", "g", "b"}, {"dev", "h", "a"}, {"prod", "g", "a"}} {
		id := ClientID(key.Namespace + key.Group + key.Name)
		w.OpenClient(id)
		w.registerIn(key, connection(id), port(1))
	}
	for in, want := range map[ServiceKey][]ClientID{
		{"dev", "g", "a"}: {"devga"},
		{"dev", "", "a"}:  {"devga", "devha"},
		{"", "h", ""}:     {"devha"},
		{"prod", "", ""}:  {"prodga"},
	} {
		if got := slices.Sorted(slices.Values(w.Registrants(in))); !slices.Equal(got, want) {
			t.Errorf("%+v: got %v, want %v", in, got, want)
		}
	}
}

func TestPageOfAClientWithManyServices(t *testing.T) {
	w := newWorld(t)
	w.OpenClient("c")
	const services = 2*listChunk + 1
	name := func(n int) ServiceKey { return named(fmt.Sprintf("s%05d", n)) }
	for n := range services {
		w.registerIn(name(n), connection("c"), port(1))
	}
	pages := w.ClientPages([]ClientID{"c", "unknown"}, 1, services)
	if len(pages[0].Instances) != services-1 || pages[1].Total != 0 {
		t.Fatalf("got %d and %d instances", len(pages[0].Instances), pages[1].Total)
	}
	for n, got := range pages[0].Instances {
		if got.Service != name(n+1) {
			t.Fatalf("instance %d is in %v", n, got.Service)
		}
	}
}
