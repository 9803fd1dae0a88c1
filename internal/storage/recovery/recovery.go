// Package recovery restores ephemeral instances after a restart, from a snapshot
// that is written each minute and the history after it. A restarted server lists the
// same instances as before and gives their clients time to send a heartbeat or to
// reconnect. It does not answer before they are restored. [ListBound] keeps the time of lists
// from falling after a restart.
package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// Config sets how often a snapshot is written, and how long the server waits for gRPC
// clients after a start.
type Config struct {
	SnapshotInterval time.Duration `config:"recovery.snapshot-interval" scope:"member" help:"How often the ephemeral instances are saved to disk, if they have changed. Changes between snapshots are recovered from the history."`
	ReconnectTime    time.Duration `config:"recovery.reconnect-time" scope:"cluster" help:"How long a gRPC client's instances stay listed while the client reconnects. This applies after a fault of a server or a proxy, and after a redirect. Depending on the SDK, the instances become unhealthy earlier, from 15s on. The wait is longer while other clients are still returning."`
}

// DefaultConfig takes a snapshot each minute and waits 45 s, longer than the
// slowest SDK needs to register again (Python: about 30 s).
func DefaultConfig() Config {
	return Config{SnapshotInterval: time.Minute, ReconnectTime: 45 * time.Second}
}

// Validate reports all faults at once.
func (c Config) Validate() error {
	var errs []error
	if c.SnapshotInterval < time.Second {
		errs = append(errs, fmt.Errorf("recovery.snapshot-interval: %v is below 1s", c.SnapshotInterval))
	}
	if c.ReconnectTime < 0 {
		errs = append(errs, fmt.Errorf("recovery.reconnect-time: %v is negative", c.ReconnectTime))
	}
	return errors.Join(errs...)
}

var snapshotKind = datadir.Kind{Name: "ephemeral", Version: 1}

// head is the first frame of a snapshot.
type head struct {
	// Seq is the sequence number of the last record in the history that the snapshot contains.
	Seq uint64 `json:"seq"`
	// Revision is not lower than any revision that was assigned before.
	Revision int64 `json:"revision"`
}

// Snapshotter writes the snapshots and restores from them. Call New, [Snapshotter.Open],
// [State.Restore] and [Snapshotter.Run], in this order.
type Snapshotter struct {
	cfg     Config
	path    string
	store   *registry.Store
	history *history.Log
	clock   naming.Clock
	log     *slog.Logger
	clients []registry.ClientID // restored gRPC clients, until Run begins
	waits   *reconnect.Waits
	written atomic.Int64 // see SavedAt
	saved   progress     // at the latest snapshot of this run
}

// New returns a snapshotter whose snapshot is the file at path.
func New(cfg Config, path string, st *registry.Store, l *history.Log, clock naming.Clock, waits *reconnect.Waits, log *slog.Logger) *Snapshotter {
	return &Snapshotter{cfg: cfg, path: path, store: st, history: l, clock: clock, waits: waits, log: log.With("component", "recovery")}
}

// Open reads the snapshot and opens the history. Of a damaged snapshot, it uses the entries
// before the damage. It returns an error if a newer version wrote the snapshot, or if the disk
// cannot be read. Call it before the registry emits events.
func (k *Snapshotter) Open() (*State, error) {
	snap, err := k.read()
	if err != nil {
		return nil, err
	}
	if err := k.history.Open(snap.Seq); err != nil {
		return nil, err
	}
	k.store.RaiseFloor(snap.Revision)
	return &State{snapshotter: k, snap: snap}, nil
}

// State is the snapshot from before the start. [State.Restore] adds the history after it.
type State struct {
	snapshotter *Snapshotter
	snap        *snapshot
}

// Restore restores the ephemeral instances in the store. Call it once, after the durable state
// was restored. Instances of HTTP clients get a new lease. Those of gRPC clients are awaited.
func (m *State) Restore(ctx context.Context) error {
	k := m.snapshotter
	at := registry.Meta{At: k.clock.Now(), Cause: command.Cause{Kind: command.CauseRestart}}
	r := replayer{store: k.store, meta: at, clients: map[registry.ClientID]bool{}}
	for _, id := range m.snap.instances.Clients() {
		r.open(id)
	}
	k.store.ReviveDurable(at)
	k.store.Merge(m.snap.instances, at)
	sum, err := k.history.Replay(ctx, m.snap.Seq, r.apply)
	if err != nil {
		return fmt.Errorf("restore ephemeral instances: %w", err)
	}
	k.store.RaiseFloor(sum.MaxRevision)
	for id := range r.clients {
		k.clients = append(k.clients, id)
	}
	counts := k.store.Counts()
	if sum.Lost+sum.Missing > 0 || sum.Damaged > 0 {
		k.log.Warn("part of the history since the last snapshot is missing. Any missing instance returns when its client sends a heartbeat or reconnects",
			"lost", sum.Lost, "missing", sum.Missing, "damaged", sum.Damaged)
	}
	if counts.Ephemeral > 0 {
		k.log.Info("remembered ephemeral instances", "instances", counts.Ephemeral, "connections", len(k.clients))
	}
	m.snap = nil
	return nil
}

// Run writes a snapshot every SnapshotInterval, when the history needs one, and when ctx ends.
// The waits for the restored gRPC clients count from its start.
func (k *Snapshotter) Run(ctx context.Context) error {
	ticker := time.NewTicker(k.cfg.SnapshotInterval)
	defer ticker.Stop()
	k.awaitClients()
	for {
		select {
		case <-ctx.Done():
			return k.save()
		case <-ticker.C:
			if k.confirmUnchanged() {
				continue
			}
		case <-k.history.SnapshotWanted():
		}
		if err := k.save(); err != nil {
			k.log.Error("cannot write the snapshot of ephemeral instances; the history still records them", "err", err)
		}
	}
}

// awaitClients begins the waits for the restored gRPC clients. They have lost their server like the clients of a lost member,
// and may likewise connect twice.
func (k *Snapshotter) awaitClients() {
	now := time.Now()
	if len(k.clients) > 0 {
		k.waits.NoteRestart(now)
	}
	for _, id := range k.clients {
		k.waits.Begin(reconnect.End{Client: id, SDK: k.store.FingerprintOf(id).SDK(), Cause: registry.WaitServerLost, At: now})
	}
	k.clients = nil
}

// progress changes with the ephemeral instances.
type progress struct {
	seq      uint64 // of the history
	revision int64
}

func (k *Snapshotter) progress() progress {
	return progress{seq: k.history.LastSeq(), revision: k.store.HighestRevision()}
}

// confirmUnchanged reports whether the snapshot on disk is still up to date, and notes the time if so.
// An idle server then writes nothing.
func (k *Snapshotter) confirmUnchanged() bool {
	if k.written.Load() == 0 || k.progress() != k.saved {
		return false
	}
	if _, err := os.Stat(k.path); err != nil {
		return false
	}
	k.written.Store(k.clock.Now().Wall)
	return true
}

// SavedAt returns when the latest snapshot of this run was written or found up to date, in
// milliseconds since the epoch; 0 before the first.
func (k *Snapshotter) SavedAt() int64 { return k.written.Load() }

// save writes a snapshot and syncs it. If that fails, the previous one stays. Then it
// allows the history to delete its files from before the snapshot.
func (k *Snapshotter) save() error {
	// Read the sequence number first: later changes may be in the snapshot, and are replayed
	// in any case.
	at := k.clock.Now()
	now := k.progress()
	h := head{Seq: now.seq, Revision: max(at.Wall, now.revision)}
	instances := k.store.Ephemeral()
	err := datadir.WriteFile(k.path, func(w io.Writer) error {
		return datadir.WriteStream(w, snapshotKind, h, instances)
	})
	if err != nil {
		return err
	}
	k.written.Store(at.Wall)
	k.saved = now
	k.history.SetRecoveryFloor(h.Seq)
	return nil
}
