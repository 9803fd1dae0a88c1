package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// BenchmarkVerify compares 10,000 connections with the log. Each has five of 50,000 instances.
func BenchmarkVerify(b *testing.B) {
	r := NewState(registry.NewStore(registry.DefaultConfig(), noEvents{}), bubbleClock{time.Now()})
	for n := range 50_000 {
		id := registry.ClientID(fmt.Sprint(n / 5))
		c := &registry.Register{
			Service:  registry.ServiceKey{Namespace: "public", Group: "DEFAULT_GROUP", Name: fmt.Sprint("providers:org.example.Service", n%1000)},
			Owner:    registry.Owner{Kind: registry.OwnerConnection, Client: id, Run: registry.MemberRun{Member: "a"}},
			Instance: registry.Instance{IP: fmt.Sprint("10.0.0.", n/1000), Port: 20880, Cluster: registry.DefaultCluster},
		}
		if _, err := r.committed.Apply(c, 1000); err != nil {
			b.Fatal(err)
		}
		if r.connections[id] == nil {
			r.connections[id] = &connection{}
		}
		have, _ := r.committed.Registration(c.RegistrationKey())
		r.connections[id].desired.set(c.Service, batch{instances: []*registry.Instance{have.Stored()}})
	}
	for b.Loop() {
		for id := range r.connections {
			if len(r.differences(id)) > 0 {
				b.Fatalf("connection %s differs from the log", id)
			}
		}
	}
}
