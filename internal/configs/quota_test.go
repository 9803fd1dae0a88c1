package configs_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
)

func publishIn(namespace, dataID string, size int) catalog.Change {
	return catalog.Change{Key: catalog.Key{Namespace: namespace, Group: "g", DataID: dataID}, Content: strings.Repeat("x", size)}
}

func wantWrite(t *testing.T, store *configs.Store, change catalog.Change, refusal string) {
	t.Helper()
	_, err := store.WriteOne(t.Context(), change, catalog.Author{})
	if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
		t.Errorf("%.40s: got %v, want the refusal %q", change.Key, err, refusal)
	}
}

func TestFullNamespaceDoesNotStopSmallOnes(t *testing.T) {
	cfg := configs.DefaultConfig()
	cfg.MaxTotal = 1000
	store, _ := configstest.Start(t, cfg, configs.Options{})
	wantWrite(t, store, publishIn("dev", "a", 1000), "")
	wantWrite(t, store, publishIn("dev", "b", 1), "namespace dev uses 1000 bytes")
	wantWrite(t, store, publishIn("prod", "a", 50), "")
	wantWrite(t, store, publishIn("prod", "b", 1), "configs.max-total")
	wantWrite(t, store, publishIn("test", "a", 50), "")
	wantWrite(t, store, publishIn("more", "a", 1), "configs.max-total")
	wantWrite(t, store, publishIn("dev", "a", 999), "")
	if got := store.LargestNamespaces(1); len(got) != 1 || got[0].Namespace != "dev" || got[0].Total() != 999 {
		t.Errorf("got the largest namespaces %+v, want dev with 999 bytes", got)
	}
}

func TestLongNamesAndAttributesCount(t *testing.T) {
	cfg := configs.DefaultConfig()
	cfg.MaxTotal = 3000
	store, _ := configstest.Start(t, cfg, configs.Options{})
	long := func(n int) catalog.Change {
		c := publishIn("dev", fmt.Sprint(n, strings.Repeat("𝒜", 255)), 1)
		c.Patch.Description = new(strings.Repeat("𝒜", 128))
		return c
	}
	wantWrite(t, store, long(1), "")
	wantWrite(t, store, long(2), "")
	wantWrite(t, store, long(3), "configs.max-total")
	wantWrite(t, store, catalog.Change{Action: catalog.Delete, Key: long(1).Key}, "")
	wantWrite(t, store, long(3), "")
}

// room has an error for each resource that is full.
type room map[string]error

func (r room) CheckMemory() error         { return r["memory"] }
func (r room) CheckDisk(_, _ int64) error { return r["disk"] }

func TestFullServerKeepsAWayOut(t *testing.T) {
	for _, resource := range []string{"memory", "disk"} {
		full := room{}
		store, _ := configstest.StartIn(t, full, configs.DefaultConfig(), configs.Options{})
		key := publishIn("dev", "a", 1).Key
		wantWrite(t, store, publishIn("dev", "a", 1), "")
		full[resource] = errors.New(resource + " is full")
		wantWrite(t, store, publishIn("dev", "b", 1), "is full")
		wantWrite(t, store, publishIn("dev", "a", 100_000), "is full")
		wantWrite(t, store, publishIn("dev", "a", 2), "")
		wantWrite(t, store, catalog.Change{Action: catalog.Rollback, Key: key}, "")
		wantWrite(t, store, catalog.Change{Action: catalog.Delete, Key: key}, "")
	}
}

// TestWriteSizeIsCheckedBeforeEncoding repeats one data key until it would encode to 320 MB.
func TestWriteSizeIsCheckedBeforeEncoding(t *testing.T) {
	store, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{})
	changes := make([]catalog.Change, 10_000)
	dataKey := strings.Repeat("0", 32_000)
	for i := range changes {
		changes[i] = publishIn("dev", fmt.Sprint(i), 1)
		changes[i].DataKey = dataKey
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := store.Write(t.Context(), configs.Request{Changes: changes})
	runtime.ReadMemStats(&after)
	if refusal, ok := errors.AsType[*command.Error](err); !ok || refusal.Code != command.LimitExceeded {
		t.Errorf("got %v, want LimitExceeded", err)
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 64<<20 {
		t.Errorf("the refusal allocated %d bytes", allocated)
	}
}
