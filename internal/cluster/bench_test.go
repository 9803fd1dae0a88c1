package cluster

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// BenchmarkUpdateSilent measures one round of the leader after three members with 20,000 connections have restarted.
func BenchmarkUpdateSilent(b *testing.B) {
	store := registry.NewStore(registry.DefaultConfig(), nil)
	for n := range 20_000 {
		store.OpenClientAt(registry.ClientID(fmt.Sprint("1767323045000_10.0.0.1_", n)), registry.MemberRun{Member: fmt.Sprintf("%032d", n%3)})
	}
	tasks := NewLeaderTasks(store, nil, nil, reconnect.NewWaits(time.Minute), nil, slog.New(slog.DiscardHandler))
	b.ReportAllocs()
	for b.Loop() {
		tasks.updateSilent(nil, tasks.lastSeen)
	}
}
