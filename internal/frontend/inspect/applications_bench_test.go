//go:build unix

package inspect

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/command/commandtest"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

type wallClock struct{}

func (wallClock) Now() command.Instant { return command.Instant{Wall: time.Now().UnixMilli()} }

// nameless is a list of connections whose clients state nothing.
type nameless struct{}

func (nameless) Connections() []naming.Connection { return nil }

func (nameless) Connection(id registry.ClientID) (naming.Connection, bool) {
	return naming.Connection{ID: id, App: "unknown"}, true
}

// newFleet returns an inspector of 2,000 processes of 100 applications. They have 20,000 instances in 1,000
// services, and 60,000 subscriptions.
func newFleet(b *testing.B) *Inspector {
	const apps, copies, interfaces, subscriptions = 100, 20, 10, 30
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	log := slog.New(slog.DiscardHandler)
	changes, err := history.New(history.DefaultConfig(b.TempDir()), log)
	must(err)
	must(changes.Open(0))
	var writer sync.WaitGroup
	writer.Go(func() { _ = changes.Run(b.Context()) })
	b.Cleanup(writer.Wait)
	store := registry.NewStore(registry.DefaultConfig(), changes)
	core := naming.New(naming.DefaultConfig(), store, commandtest.Log(naming.NewStateMachine(store, wallClock{}).Apply), wallClock{}, naming.NoHooks{}, log)
	service := func(app, n int) registry.ServiceKey {
		name := fmt.Sprintf("providers:com.example.shop.app%d.api.Facade%dService:1.0.0:", app%apps, n%interfaces)
		return registry.ServiceKey{Namespace: registry.DefaultNamespace, Group: registry.DefaultGroup, Name: name}
	}
	cause := command.Cause{Kind: command.CauseRequest, API: "grpc"}
	for n := range apps * copies {
		client := registry.ClientID(fmt.Sprintf("1790000000000_10.0.%d.%d_50000", n/250, n%250))
		core.Open(client)
		instance := registry.Instance{
			IP: fmt.Sprintf("10.0.%d.%d", n/250, n%250), Port: 20880, Cluster: registry.DefaultCluster, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true,
			Metadata: registry.NewMetadata(map[string]string{
				"anyhost": "true", "application": fmt.Sprint("app", n%apps), "dubbo": "2.0.2", "methods": fmt.Sprintf("%0800d", 0), "side": "provider",
			}),
		}
		for i := range interfaces {
			_, err := core.Publish(b.Context(), cause, naming.Slot{Service: service(n, i), Client: client, Instances: []registry.Instance{instance}})
			must(err)
		}
		for i := range subscriptions {
			must(core.Subscribe(b.Context(), cause, &registry.Subscriber{
				SubscriberKey: registry.SubscriberKey{Client: client}, Service: service(n+1+i/5*7, i), Protocol: registry.ProtocolGRPC,
			}))
		}
	}
	if counts := core.Counts(); counts.Ephemeral != 20_000 || counts.Subscribers != 60_000 {
		b.Fatalf("the fleet has %+v", counts)
	}
	return New(Config{Naming: core, Roster: naming.NewRoster(core, nameless{}, nil), Changes: changes})
}

func processorTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkApplications measures the answers about applications with their JSON. Other programs on the machine
// do not distort cpu-ms/op.
func BenchmarkApplications(b *testing.B) {
	in := newFleet(b)
	one := application.Key{Namespace: registry.DefaultNamespace, Name: "app7"}
	hourAgo := time.Now().Add(-time.Hour)
	for _, bench := range []struct {
		name   string
		answer func(context.Context) (any, error)
	}{
		{"list", func(ctx context.Context) (any, error) { return in.Applications(ctx, ApplicationQuery{Limit: 100}) }},
		{"map", func(ctx context.Context) (any, error) { return in.Map(ctx, MapQuery{Limit: 40}) }},
		{"one", func(ctx context.Context) (any, error) { return mustExist(in.Application(ctx, one, 500)) }},
		{"changes", func(ctx context.Context) (any, error) { return mustExist(in.LatestChanges(ctx, application.Key{}, 6)) }},
		{"changes of one", func(ctx context.Context) (any, error) { return mustExist(in.LatestChanges(ctx, one, 8)) }},
		{"timeline", func(ctx context.Context) (any, error) { return mustExist(in.Timeline(ctx, application.Key{}, hourAgo)) }},
		{"timeline of one", func(ctx context.Context) (any, error) { return mustExist(in.Timeline(ctx, one, hourAgo)) }},
	} {
		b.Run(bench.name, func(b *testing.B) {
			b.ReportAllocs()
			before := processorTime(b)
			var text []byte
			for b.Loop() {
				answer, err := bench.answer(b.Context())
				if err != nil {
					b.Fatal(err)
				}
				text, _ = json.Marshal(answer)
			}
			b.ReportMetric(float64(processorTime(b)-before)/1e6/float64(b.N), "cpu-ms/op")
			b.ReportMetric(float64(len(text)), "B/answer")
		})
	}
}

func mustExist(answer any, ok bool, err error) (any, error) {
	if !ok {
		return nil, fmt.Errorf("there is no such application: %w", err)
	}
	return answer, err
}
