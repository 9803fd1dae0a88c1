// Package configstest runs a [configs.Store] without a server, for tests.
package configstest

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Log applies commands at once, in memory.
type Log struct {
	// Clustered makes the store sync. Cut makes sync and proposals fail.
	Clustered, Cut atomic.Bool
	// SyncFails makes only sync fail.
	SyncFails atomic.Bool

	mu    sync.Mutex
	state *configs.State
	// SyncTime is the [time.Duration] that a successful Sync takes.
	SyncTime atomic.Int64
}

// New returns a store that does not run, and its log. It has no timers, so simulated months pass quickly.
func New(room configs.Room, cfg configs.Config, opts configs.Options) (*configs.Store, *Log) {
	log := &Log{state: configs.NewState(cfg)}
	return configs.New(log.state, log, room, opts), log
}

// Start returns a store that runs until the test ends, and its log.
func Start(t testing.TB, cfg configs.Config, opts configs.Options) (*configs.Store, *Log) {
	return StartIn(t, configs.Unlimited{}, cfg, opts)
}

// StartIn is [Start] for a server that may be full.
func StartIn(t testing.TB, room configs.Room, cfg configs.Config, opts configs.Options) (*configs.Store, *Log) {
	store, log := New(room, cfg, opts)
	var wg sync.WaitGroup
	wg.Go(func() { _ = store.Run(t.Context()) })
	t.Cleanup(wg.Wait)
	return store, log
}

// Propose implements [configs.Log].
func (l *Log) Propose(_ context.Context, data []byte) (any, error) {
	if l.Cut.Load() {
		return nil, command.Refuse(command.Unavailable, "", "", "the cluster has no leader")
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	apply := l.state.Apply
	if command.Name(data) == configs.AddKeysCommand {
		apply = l.state.Keyring().Apply
	}
	result := apply(data, 0, 0)
	return result.Value, result.Err
}

// Sync implements [configs.Log].
func (l *Log) Sync(context.Context) error {
	if l.Cut.Load() || l.SyncFails.Load() {
		return errors.New("no leader")
	}
	time.Sleep(time.Duration(l.SyncTime.Load()))
	return nil
}

// IsLeader implements [configs.Log].
func (l *Log) IsLeader() bool { return !l.Cut.Load() }

// IsClustered implements [configs.Log].
func (l *Log) IsClustered() bool { return l.Clustered.Load() }

// Publish stores a content and returns its version.
func Publish(t testing.TB, store *configs.Store, key catalog.Key, content string) *catalog.Version {
	t.Helper()
	outcome, err := store.WriteOne(t.Context(), catalog.Change{Key: key, Content: content}, catalog.Author{})
	if err != nil {
		t.Fatalf("publish %s: %v", key, err)
	}
	return outcome.Version
}
