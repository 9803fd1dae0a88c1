//go:build integration

package upgrade

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

var update = flag.Bool("update", false, "create the directory of the current format")

// at is the time of all changes in these directories: 2026-01-02 03:04:05 UTC.
var at = command.Instant{Wall: 1767323045000}

type fixedClock struct{}

func (fixedClock) Now() command.Instant { return at }

type noSink struct{}

func (noSink) Emit(*registry.Event) {}

// durable is the part of a server that keeps durable data.
type durable struct {
	*consensus.Log
	store   *registry.Store
	configs *configs.Store
	stop    func() // may be called again
}

// open opens the data directory at path like a server.
func open(t *testing.T, path string) *durable {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	dir, err := datadir.Open(path, logger)
	if err != nil {
		t.Fatal(err)
	}
	store := registry.NewStore(registry.DefaultConfig(), noSink{})
	configStore := configs.New(configs.NewState(configs.DefaultConfig()), nil, configs.Unlimited{}, configs.Options{}) // only read
	table := state.Table{{Section: "configs", Prefix: catalog.CommandPrefix, FSM: configStore.State}, {FSM: naming.NewStateMachine(store, fixedClock{})}}
	log, err := consensus.New(consensus.DefaultConfig(dir.Path("raft"), dir.ID()), table, logger)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- log.Run(ctx) }()
	select {
	case <-log.Ready():
	case err := <-ended:
		t.Fatal(err)
	}
	d := &durable{Log: log, store: store, configs: configStore, stop: sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if err := dir.Close(); err != nil {
			t.Error(err)
		}
	})}
	t.Cleanup(d.stop)
	return d
}

func (d *durable) export(t *testing.T) []byte {
	t.Helper()
	var out bytes.Buffer
	if write := d.configs.Backup(); write != nil {
		if err := write(&out); err != nil {
			t.Fatal(err)
		}
	}
	if err := d.store.Durable()(&out); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func (d *durable) apply(t *testing.T, cmds ...registry.Command) {
	t.Helper()
	for _, cmd := range cmds {
		data, err := registry.EncodeCommand(cmd)
		if err != nil {
			t.Fatal(err)
		}
		d.propose(t, data)
	}
}

func (d *durable) propose(t *testing.T, data []byte) {
	t.Helper()
	answer, err := d.Propose(t.Context(), data)
	if err != nil {
		t.Fatal(err)
	}
	if err := answer.(command.Result).Err; err != nil {
		t.Fatalf("%s: %v", data, err)
	}
}

func encode(t *testing.T, cmd catalog.Command) []byte {
	t.Helper()
	data, err := catalog.Encode(cmd)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// writeConfigs makes every kind of command for configurations. The returned function makes the
// second half of them, and commits a write whose first part is in the first half.
func (d *durable) writeConfigs(t *testing.T) (rest func()) {
	key := catalog.Key{Namespace: "staging", Group: "组", DataID: "orders.yaml"}
	other := catalog.Key{Group: "g1", DataID: "other"}
	write := func(changes ...catalog.Change) []byte {
		return encode(t, &catalog.Write{At: at.Wall, Author: catalog.Author{User: "ann", Source: "git"}, Message: "why", Changes: changes})
	}
	d.propose(t, write(
		catalog.Change{Key: key, Content: "a: 1\r\n", DataKey: "key", Patch: catalog.Patch{Type: new("yaml"), Description: new("商店")}},
		catalog.Change{Key: key, Content: "a: 2\n", Gray: &catalog.Rule{Percent: 10}},
		catalog.Change{Key: key, Content: "a: 3\n", Gray: &catalog.Rule{Addresses: "192.0.2.1"}},
	))
	staged := write(catalog.Change{Key: other, Content: "2", Past: []catalog.Change{{Content: "1", Original: &catalog.Original{At: 1000, By: "bob"}}}})
	d.propose(t, encode(t, &catalog.Part{Upload: "u", MaxStaged: 1000, Data: staged[:20]}))
	return func() {
		d.propose(t, encode(t, &catalog.Part{Upload: "u", Index: 1, MaxStaged: 1000, Data: staged[20:]}))
		d.propose(t, encode(t, &catalog.Commit{Upload: "u", Parts: 2}))
		d.propose(t, encode(t, &catalog.Discard{Upload: "u"}))
		d.propose(t, write(
			catalog.Change{Key: key, Action: catalog.Promote, GrayName: "percent"},
			catalog.Change{Key: key, Action: catalog.Rollback, ToVersion: 1},
			catalog.Change{Key: other, Action: catalog.Delete, IfVersion: new(int64(2))},
		))
		d.propose(t, encode(t, &catalog.Prune{Versions: 3}))
	}
}

func TestEveryFormatOpens(t *testing.T) {
	if *update {
		write(t)
	}
	dirs, err := filepath.Glob("testdata/format-*[0-9]")
	if err != nil || len(dirs) == 0 {
		t.Fatalf("no directories: %v", err)
	}
	for _, dir := range dirs {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			want, err := os.ReadFile(dir + ".ndjson")
			if err != nil {
				t.Fatal(err)
			}
			path := filepath.Join(t.TempDir(), "data")
			if err := os.CopyFS(path, os.DirFS(dir)); err != nil {
				t.Fatal(err)
			}
			for _, when := range []string{"at first", "after a change and a restart"} {
				d := open(t, path)
				if got := d.export(t); !slices.EqualFunc(lines(t, got), lines(t, want), contains) {
					t.Errorf("%s: the state is\n%s\nwant\n%s", when, got, want)
				}
				// the directory accepts changes; this one is undone at once
				extra := register("g1", "extra", "192.0.2.99", nil)
				d.apply(t, extra, &registry.Deregister{
					Meta: meta(), Service: extra.Service, Owner: extra.Owner,
					Instance: registry.InstanceKey{Cluster: extra.Instance.Cluster, IP: extra.Instance.IP, Port: extra.Instance.Port},
				}, &registry.DeleteService{Meta: meta(), Service: extra.Service})
				d.stop()
			}
		})
	}
}

// lines decodes an export.
func lines(t *testing.T, export []byte) (all []any) {
	t.Helper()
	decoder := json.NewDecoder(bytes.NewReader(export))
	for decoder.More() {
		var line any
		if err := decoder.Decode(&line); err != nil {
			t.Fatal(err)
		}
		all = append(all, line)
	}
	return all
}

// contains reports whether got has all members of want with the same values. Later versions may
// export additional members.
func contains(got, want any) bool {
	wanted, ok := want.(map[string]any)
	if !ok {
		return reflect.DeepEqual(got, want)
	}
	object, ok := got.(map[string]any)
	for key, value := range wanted {
		ok = ok && contains(object[key], value)
	}
	return ok
}

func meta() registry.Meta {
	return registry.Meta{At: at, Cause: command.Cause{Kind: command.CauseRequest, API: "http-v1", Op: "register"}}
}

// register returns the registration of a persistent instance.
func register(group, service, ip string, metadata map[string]string) *registry.Register {
	return &registry.Register{
		Meta:    meta(),
		Service: registry.ServiceKey{Namespace: "public", Group: group, Name: service},
		Owner:   registry.Owner{Kind: registry.OwnerDurable},
		Instance: registry.Instance{
			IP: ip, Port: 8080, Cluster: "DEFAULT", Weight: 1.5, Healthy: true, Enabled: true,
			Metadata: registry.NewMetadata(metadata),
		},
	}
}

// write creates the directory of the current format. A part of its data is in a snapshot, the rest
// in the log.
func write(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data")
	d := open(t, path)
	description := "for the upgrade test"
	d.apply(t,
		&registry.CreateNamespace{Meta: meta(), Namespace: registry.Namespace{ID: "staging", Name: "Staging", Description: &description}},
		&registry.CreateService{
			Meta: meta(), Service: registry.ServiceKey{Namespace: "staging", Group: "g.3", Name: "empty"},
			Info: registry.ServiceInfo{ProtectThreshold: 0.5, Metadata: registry.NewMetadata(map[string]string{"team": "a"})},
		},
		register("g1", "orders", "192.0.2.1", nil),
		register("g2", "orders", "2001:db8::2", map[string]string{"zone": "b", "名": "值"}),
	)
	rest := d.writeConfigs(t)
	if err := d.Compact(); err != nil {
		t.Fatal(err)
	}
	rest()
	off := false
	weight := 0.0
	orders := register("g1", "orders", "192.0.2.3", nil)
	d.apply(t,
		orders,
		&registry.SetOverride{Meta: meta(), Service: orders.Service, Entries: []registry.TargetOverride{{
			Target:   registry.InstanceKey{Cluster: "DEFAULT", IP: "192.0.2.3", Port: 8080},
			Override: registry.Override{Enabled: &off, Weight: &weight},
		}}},
		&registry.SetSwitch{Meta: meta(), Entry: "pushEnabled", Value: "false"},
	)
	format := filepath.Join("testdata", fmt.Sprint("format-", currentFormat(t, path)))
	export := regexp.MustCompile(`,?"revision":\d+`).ReplaceAll(d.export(t), nil) // revisions grow with each start
	if err := os.WriteFile(format+".ndjson", export, 0o644); err != nil {
		t.Fatal(err)
	}
	d.stop()
	for _, err := range []error{os.RemoveAll(format), os.Remove(filepath.Join(path, "lock")), os.CopyFS(format, os.DirFS(path))} {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func currentFormat(t *testing.T, path string) int {
	t.Helper()
	report, err := datadir.Check(path)
	if err != nil {
		t.Fatal(err)
	}
	return report.Format
}
