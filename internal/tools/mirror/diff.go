package mirror

import (
	"context"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// Difference is an instance that a mirror would copy.
type Difference struct {
	Service  string `json:"service"`
	Instance string `json:"instance"`
	Cluster  string `json:"cluster"`
	To       string `json:"to"`
}

// lookups is how many services Diff compares at once.
const lookups = 32

// Diff returns what a mirror would copy now. It changes nothing.
func Diff(ctx context.Context, from, to Side, cfg Config) ([]Difference, error) {
	services := make(map[rollcall.Service]bool)
	for _, s := range []Side{from, to} {
		for _, pattern := range cfg.Patterns {
			watch, err := s.Client.WatchServices(ctx, pattern)
			if err != nil {
				return nil, err
			}
			for _, service := range watch.Services() {
				services[service] = true
			}
			if err := watch.Close(); err != nil {
				return nil, err
			}
		}
	}
	var mu sync.Mutex
	var found []Difference
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(lookups)
	for service := range services {
		group.Go(func() error {
			differences, err := diff(ctx, from, to, cfg, service)
			mu.Lock()
			found = append(found, differences...)
			mu.Unlock()
			return err
		})
	}
	err := group.Wait()
	slices.SortFunc(found, func(a, b Difference) int {
		return strings.Compare(a.To+a.Service+a.Instance, b.To+b.Service+b.Instance)
	})
	return found, err
}

func diff(ctx context.Context, from, to Side, cfg Config, service rollcall.Service) (found []Difference, err error) {
	var lists [2]map[address]*rollcall.Instance
	for i, s := range []Side{from, to} {
		snapshot, err := s.Client.Lookup(ctx, service)
		if err != nil {
			return nil, err
		}
		lists[i] = originalsIn(snapshot)
	}
	report := func(originals, here map[address]*rollcall.Instance, target string) {
		for _, instance := range wanted(originals, here, "", false) {
			found = append(found, Difference{service.String(), instance.Addr(), instance.Cluster, target})
		}
	}
	report(lists[0], lists[1], to.Name)
	if cfg.BothWays {
		report(lists[1], lists[0], from.Name)
	}
	return found, nil
}

// originalsIn returns the instances that clients have registered.
func originalsIn(snapshot *rollcall.Snapshot) map[address]*rollcall.Instance {
	list := make(map[address]*rollcall.Instance)
	for instance := range snapshot.All() {
		if instance.Metadata[rollcall.MirroredFrom] == "" {
			list[addressOf(instance)] = instance
		}
	}
	return list
}
