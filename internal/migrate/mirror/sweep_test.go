package mirror

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// countingStore counts its calls. It has five namespaces, of which only public has configurations.
type countingStore struct {
	*memoryStore
	refusesTotal, refusesWrites bool
	reads, counts, writes       atomic.Int64
}

func (s *countingStore) Namespaces(context.Context) ([]admin.Namespace, error) {
	return []admin.Namespace{{ID: admin.Public}, {ID: "dev"}, {ID: "test"}, {ID: "staging"}, {ID: "prod"}}, nil
}

func (s *countingStore) CountConfigs(ctx context.Context, namespace string) (int, error) {
	s.counts.Add(1)
	switch {
	case namespace == admin.AllNamespaces && s.refusesTotal:
		return 0, &admin.RequestError{Err: errors.New("illegal namespace")}
	case namespace == admin.AllNamespaces, namespace == admin.Public:
		return s.memoryStore.CountConfigs(ctx, namespace)
	default:
		return 0, nil
	}
}

func (s *countingStore) Config(ctx context.Context, key admin.Listed, hint admin.Config) (admin.Config, error) {
	s.reads.Add(1)
	return s.memoryStore.Config(ctx, key, hint)
}

func (s *countingStore) Write(ctx context.Context, changes ...admin.Change) error {
	s.writes.Add(1)
	if s.refusesWrites {
		return &admin.RequestError{Err: errors.New("too large")}
	}
	return s.memoryStore.Write(ctx, changes...)
}

// startIdle starts a mirror, and returns when it has settled.
func startIdle(t *testing.T, source, receiver *countingStore) {
	from := ConfigSide{Name: "old", Store: source, Watch: source.watch}
	go NewConfigs(from, ConfigSide{Name: "new", Store: receiver}, nil, configGrace, slog.New(slog.DiscardHandler)).Run(t.Context())
	time.Sleep(2*sweepPeriod + countPeriod/2)
	for _, s := range []*countingStore{source, receiver} {
		s.reads.Store(0)
		s.counts.Store(0)
		s.writes.Store(0)
	}
}

func TestIdleMirrorIsQuiet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all strings.Builder
		for n := range 15 {
			fmt.Fprintf(&all, " k%d=x", n)
		}
		source, receiver := &countingStore{memoryStore: newStore(all.String())}, &countingStore{memoryStore: newStore("")}
		startIdle(t, source, receiver)
		time.Sleep(time.Minute)
		for _, s := range []*countingStore{source, receiver} {
			if reads, counts := s.reads.Load(), s.counts.Load(); reads != 30 || counts > 120 {
				t.Errorf("%d reads and %d counts in a minute, want 30 and at most 120", reads, counts)
			}
		}
	})
}

func TestNewConfigIsFoundAtTheNextCount(t *testing.T) {
	for _, refusesTotal := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			source, receiver := &countingStore{memoryStore: newStore("a=1"), refusesTotal: refusesTotal}, &countingStore{memoryStore: newStore("")}
			startIdle(t, source, receiver)
			for n := range 20 {
				name := fmt.Sprint("new", n)
				source.set(name + "=1")
				time.Sleep(countPeriod)
				if got, _ := receiver.read(); got[name] == "" {
					t.Fatalf("the server refuses the total: %t; %s has not arrived", refusesTotal, name)
				}
			}
		})
	}
}

func TestLastingRefusalIsRetriedRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		receiver := &countingStore{memoryStore: newStore(""), refusesWrites: true}
		startIdle(t, &countingStore{memoryStore: newStore("a=1")}, receiver)
		time.Sleep(time.Minute)
		if got := receiver.writes.Load(); got < 2 || got > 4 {
			t.Errorf("%d writes in a minute, want 2 to 4", got)
		}
	})
}

func TestSweepRounds(t *testing.T) {
	for size, round := range map[int]time.Duration{1: sweepPeriod, 15: sweepPeriod, 600: sweepPeriod, 5000: 250 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			var keys []admin.Key
			for n := range size {
				keys = append(keys, keyOf(fmt.Sprint(n)))
			}
			var s sweep
			q := newQueue[admin.Key]()
			turns := map[admin.Key][]time.Time{}
			for range 2 * round / countPeriod {
				slices.Reverse(keys)
				s.advance(q, func() []admin.Key { return slices.Clone(keys) })
				for q.length() > 0 {
					key, _ := q.next(t.Context())
					turns[key] = append(turns[key], time.Now())
					q.done(key)
				}
				time.Sleep(countPeriod)
			}
			for _, key := range keys {
				if times := turns[key]; len(times) != 2 || times[1].Sub(times[0]) != round {
					t.Fatalf("of %d keys, %s was compared at %v; want twice, %v apart", size, key, times, round)
				}
			}
		})
	}
}
