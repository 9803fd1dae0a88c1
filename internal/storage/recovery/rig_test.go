package recovery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// handClock is a clock that tests advance. Its lease time also advances with the fake time of
// synctest.
type handClock struct {
	began time.Time

	mu  sync.Mutex // the Snapshotter reads the clock while tests move it
	now command.Instant
}

func (c *handClock) Now() command.Instant {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now
	now.Lease += time.Since(c.began)
	return now
}

func (c *handClock) advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now.Lease += d
	c.now.Wall += d.Milliseconds()
}

// rig is a registry with its history and a Snapshotter, in one data directory. Use it within a
// synctest bubble.
type rig struct {
	*Snapshotter
	t     *testing.T
	dir   string
	clock *handClock
	logs  *strings.Builder // must not be read while a goroutine may log
	stop  func() error     // stops the snapshotter, then the history, as a server does
}

var startTime = command.Instant{Wall: 1795996800000} // 2026-11-30T00:00:00Z

// open restores a rig from dir. Its wall clock begins at wall, and its lease clock at 0.
// durable functions are called first, in place of the durable log.
func open(t *testing.T, dir string, wall int64, durable ...func(*rig)) *rig {
	t.Helper()
	h := &rig{t: t, dir: dir, clock: &handClock{now: command.Instant{Wall: wall}, began: time.Now()}, logs: &strings.Builder{}}
	log := slog.New(slog.NewTextHandler(h.logs, nil))
	history, err := history.New(history.DefaultConfig(filepath.Join(dir, "history")), log)
	if err != nil {
		t.Fatal(err)
	}
	relay := &naming.EventRelay{}
	waits := reconnect.NewWaits(DefaultConfig().ReconnectTime)
	h.Snapshotter = New(DefaultConfig(), filepath.Join(dir, "ephemeral"), registry.NewStore(registry.DefaultConfig(), relay), history, h.clock, waits, log)
	saved, err := h.Open()
	if err != nil {
		t.Fatal(err)
	}
	for _, restore := range durable {
		restore(h)
	}
	if err := saved.Restore(t.Context()); err != nil {
		t.Fatal(err)
	}
	relay.Open(history)
	return h
}

// run starts the history and the snapshotter.
func (h *rig) run() *rig {
	h.t.Helper()
	endHistory := start(h.history.Run)
	stopSnapshotter := start(h.Run)
	h.stop = sync.OnceValue(func() error {
		err := stopSnapshotter()
		return errors.Join(err, endHistory())
	})
	h.t.Cleanup(func() { _ = h.stop() })
	return h
}

// start calls run in a goroutine. end stops it and returns its error.
func start(run func(context.Context) error) (end func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()
	return func() error {
		cancel()
		return <-done
	}
}

// killed returns a copy of the data directory as a kill -9 leaves it, after the waiting
// records of the history were written.
func (h *rig) killed() string {
	h.t.Helper()
	time.Sleep(time.Second)
	synctest.Wait()
	dir := filepath.Join(h.t.TempDir(), "copy")
	if err := os.CopyFS(dir, os.DirFS(h.dir)); err != nil {
		h.t.Fatal(err)
	}
	return dir
}

var orders = registry.ServiceKey{Namespace: registry.DefaultNamespace, Group: registry.DefaultGroup, Name: "orders"}

// overHTTP is the owner of instances that were registered over HTTP.
var overHTTP = registry.Owner{Kind: registry.OwnerHTTP}

// connected returns the owner of instances that were registered over a gRPC connection.
func connected(id registry.ClientID) registry.Owner {
	return registry.Owner{Kind: registry.OwnerConnection, Client: id}
}

func (h *rig) apply(c registry.Command) {
	h.t.Helper()
	if _, err := h.store.Apply(c); err != nil {
		h.t.Fatal(err)
	}
}

func (h *rig) meta() registry.Meta {
	return registry.Meta{At: h.clock.Now(), Cause: command.Cause{Kind: command.CauseRequest, API: "test"}}
}

func (h *rig) register(owner registry.Owner, port int32, change ...func(*registry.Instance)) {
	h.t.Helper()
	if owner.Client != "" {
		h.store.OpenClient(owner.Client)
	}
	i := registry.Instance{IP: "10.0.0.1", Port: port, Cluster: "DEFAULT", Weight: 1, Healthy: true, Enabled: true, Ephemeral: true}
	for _, f := range change {
		f(&i)
	}
	h.apply(&registry.Register{Meta: h.meta(), Service: orders, Owner: owner, Instance: i})
}

func (h *rig) deregister(owner registry.Owner, port int32) {
	h.t.Helper()
	h.apply(&registry.Deregister{Meta: h.meta(), Service: orders, Owner: owner, Instance: instance(port)})
}

func instance(port int32) registry.InstanceKey {
	return registry.InstanceKey{IP: "10.0.0.1", Port: port, Cluster: "DEFAULT"}
}

// wait advances the clock and expires instances.
func (h *rig) wait(d time.Duration) {
	h.clock.advance(d)
	h.store.Expire(h.clock.Now())
}

// state returns a line for each instance, with its owners.
func (h *rig) state() string {
	view := h.store.View(orders)
	if view == nil {
		return ""
	}
	owners := map[registry.InstanceKey]string{}
	h.store.EachOwnership(func(o registry.Ownership) {
		owners[o.Instance.Key()] += fmt.Sprintf(" %v(%s)", o.Owner.Kind, o.Owner.Client)
	})
	var b strings.Builder
	for _, i := range view.Instances {
		fmt.Fprintf(&b, "%d healthy=%v weight=%v enabled=%v metadata=%s%s\n",
			i.Port, i.Healthy, i.Weight, i.Enabled, i.Metadata, owners[i.Key()])
	}
	return b.String()
}

func (h *rig) has(port int32) bool {
	view := h.store.View(orders)
	return view != nil && view.Find(instance(port)) != nil
}
