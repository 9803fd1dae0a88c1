package configs_test

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/client/configs/configstest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type limits struct{ Workers int }

func (l *limits) Validate() error {
	if l.Workers == 13 {
		panic("unlucky")
	}
	if l.Workers < 1 {
		return errors.New("no workers")
	}
	return nil
}

func TestTypedWatchKeepsTheLastGoodValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := new(configstest.Server).Client(t)
		key := configs.Key{DataID: "limits"}
		if _, err := configs.WatchAs[limits](t.Context(), c, key, json.Unmarshal); !errors.Is(err, rollcall.ErrNotFound) {
			t.Fatalf("a watch of a missing configuration began with %v", err)
		}
		must(t, c.Publish(t.Context(), key, "\ufeff"+`{"workers":1}`))
		w, err := configs.WatchAs[limits](t.Context(), c, key, json.Unmarshal)
		must(t, err)
		for _, step := range []struct {
			content string // empty to delete
			workers int
			err     string
		}{
			{`{"workers":`, 1, "unexpected end"},
			{`{"workers":0}`, 1, "no workers"},
			{`{"workers":13}`, 1, "panic"},
			{`{"workers":2}`, 2, ""},
			{"", 2, "not found"},
			{`{"workers":3}`, 3, ""},
		} {
			if step.content == "" {
				must(t, c.Delete(t.Context(), key))
			} else {
				must(t, c.Publish(t.Context(), key, step.content))
			}
			synctest.Wait()
			err := w.Err()
			if w.Value().Workers != step.workers || (err == nil) != (step.err == "") || err != nil && !strings.Contains(err.Error(), step.err) {
				t.Errorf("after %q: %+v, %v; want %d, %q", step.content, w.Value(), err, step.workers, step.err)
			}
		}
		c.Close()
		w.Close()
		if last, open := <-w.Changes(), len(w.Changes()) > 0; last.Workers != 3 || open {
			t.Errorf("a slow receiver got %+v, want only the latest value", last)
		}
		if _, err := c.Get(t.Context(), key); !errors.Is(err, rollcall.ErrClosed) {
			t.Errorf("Get after Close returned %v", err)
		}
	})
}

// TestWatchesEndWithTheLastVersion starts and closes watches during changes and outages. No watch
// may go back to an older version.
func TestWatchesEndWithTheLastVersion(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			var server configstest.Server
			var receivers sync.WaitGroup
			defer receivers.Wait()
			c := server.Client(t)
			defer c.Close()
			watches := map[*configs.Watch[configs.Config]]configs.Key{}
			last := map[configs.Key]string{}
			for n := range 300 {
				key := configs.Key{DataID: strconv.Itoa(random.IntN(3))}
				switch random.IntN(10) {
				case 0:
					server.SetDown(random.IntN(3) == 0)
				case 1:
					if w, err := c.Watch(t.Context(), key); err == nil {
						watches[w] = key
						receivers.Go(func() { checkOrder(t, seed, w) })
					}
				case 2:
					if w, err := c.Watch(t.Context(), key); err == nil {
						w.Close()
					}
				case 3:
					time.Sleep(time.Second)
				default:
					if c.Publish(t.Context(), key, strconv.Itoa(n)) == nil {
						last[key] = strconv.Itoa(n)
					}
				}
			}
			server.SetDown(false)
			time.Sleep(time.Minute)
			for w, key := range watches {
				if got := w.Value().Content; got != last[key] {
					t.Errorf("seed %d: a watch of %v has %q, want %q", seed, key, got, last[key])
				}
			}
		})
	}
}

func checkOrder(t *testing.T, seed uint64, w *configs.Watch[configs.Config]) {
	before := -1
	for config := range w.Changes() {
		n, _ := strconv.Atoi(config.Content)
		if n <= before {
			t.Errorf("seed %d: version %d followed %d", seed, n, before)
		}
		before = n
	}
}

func TestDiskCache(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var server configstest.Server
		key := configs.Key{Group: "..", DataID: strings.Repeat("a:", 128)}
		missing := configs.Key{DataID: "missing"}
		first := server.Client(t, rollcall.WithDiskCache(dir, 0))
		must(t, first.Publish(t.Context(), key, "a: 1\r\n", configs.WithType("yaml")))
		stored, err := first.Get(t.Context(), key)
		must(t, err)
		_, _ = first.Get(t.Context(), missing)

		server.SetDown(true)
		c := server.Client(t, rollcall.WithDiskCache(dir, 0))
		w, err := c.Watch(t.Context(), key)
		must(t, err)
		if want := (configs.Config{Content: stored.Content, Type: "yaml", MD5: stored.MD5, FromDisk: true}); w.Value() != want {
			t.Errorf("without a server the watch has %+v, want %+v", w.Value(), want)
		}
		if _, err := c.Get(t.Context(), missing); !errors.Is(err, rollcall.ErrNotFound) {
			t.Errorf("a key that was missing gives %v", err)
		}
		if _, err := c.Get(t.Context(), configs.Key{DataID: "never-read"}); !errors.Is(err, rollcall.ErrNotConnected) {
			t.Errorf("a key that was never read gives %v", err)
		}
		server.SetDown(false)
		if got := <-w.Changes(); got != stored {
			t.Errorf("with a server the watch has %+v, want %+v", got, stored)
		}

		server.SetDown(true)
		files, _ := filepath.Glob(filepath.Join(dir, "configs", "*"))
		for _, file := range files {
			must(t, os.Chtimes(file, time.Time{}, time.Now().Add(-2*time.Hour)))
		}
		if _, err := server.Client(t, rollcall.WithDiskCache(dir, time.Hour)).Get(t.Context(), key); !errors.Is(err, rollcall.ErrNotConnected) {
			t.Errorf("an old file gives %v", err)
		}
		for _, file := range files {
			must(t, os.Truncate(file, 10))
		}
		if _, err := c.Get(t.Context(), key); !errors.Is(err, rollcall.ErrNotConnected) {
			t.Errorf("a damaged file gives %v", err)
		}
	})
}

func TestInvalidArguments(t *testing.T) {
	c := new(configstest.Server).Client(t)
	for dataID, content := range map[string]string{"": "x", "a\x02b": "x", "blank": " \n", "gbk": "\xc5\xe4"} {
		if err := c.Publish(t.Context(), configs.Key{DataID: dataID}, content); !errors.Is(err, rollcall.ErrInvalidArgument) {
			t.Errorf("Publish(%q, %q) returned %v", dataID, content, err)
		}
	}
}
