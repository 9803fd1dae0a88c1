package configs_test

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
)

func key(dataID string) catalog.Key { return catalog.Key{Group: "G", DataID: dataID} }

func held(k catalog.Key, content string) []configs.Known {
	if content == "" {
		return []configs.Known{{Key: k}}
	}
	return []configs.Known{{Key: k, MD5: catalog.Sum(content)}}
}

func codeOf(err error) command.Code {
	if refused, ok := errors.AsType[*command.Error](err); ok {
		return refused.Code
	}
	return 0
}

// rig is a running store in a synctest bubble.
type rig struct {
	*configs.Store
	t   *testing.T
	log *configstest.Log
}

func bubble(t *testing.T, tune func(*configs.Config), test func(r rig)) {
	synctest.Test(t, func(t *testing.T) {
		cfg := configs.DefaultConfig()
		if tune != nil {
			tune(&cfg)
		}
		store, log := configstest.Start(t, cfg, configs.Options{})
		test(rig{store, t, log})
	})
}

func (r rig) publish(k catalog.Key, content string) *catalog.Version {
	r.t.Helper()
	return configstest.Publish(r.t, r.Store, k, content)
}

func (r rig) write(c catalog.Change) {
	r.t.Helper()
	if _, err := r.WriteOne(r.t.Context(), c, catalog.Author{}); err != nil {
		r.t.Fatal(err)
	}
}

// applyDirectly changes the catalog as a command from the leader does, also while the log is cut.
func (r rig) applyDirectly(k catalog.Key, content string) {
	r.t.Helper()
	data, _ := catalog.Encode(&catalog.Write{Changes: []catalog.Change{{Key: k, Content: content}}})
	if result := r.Apply(data, 0, 0); result.Err != nil {
		r.t.Fatal(result.Err)
	}
}

// conn takes notices only after it was woken, as a front-end does.
type conn struct {
	*configs.Listener
	t     *testing.T
	woken atomic.Bool
}

func (r rig) connect(client catalog.Client) *conn {
	c := &conn{t: r.t}
	c.Listener = r.NewListener(client, 2*time.Second, func() {
		if c.woken.Swap(true) {
			r.t.Error("woken twice")
		}
	})
	return c
}

func (c *conn) listen(keys []configs.Known, want ...catalog.Key) {
	c.t.Helper()
	if got, err := c.Listen(c.t.Context(), keys); err != nil || !slices.Equal(got, want) {
		c.t.Fatalf("listen reported %v, %v; want %v", got, err, want)
	}
}

func (c *conn) take() []catalog.Key {
	synctest.Wait()
	if !c.woken.Swap(false) {
		return nil
	}
	return c.Take(nil, 100)
}

func (c *conn) notices(want ...catalog.Key) {
	c.t.Helper()
	if got := c.take(); !slices.Equal(got, want) {
		c.t.Fatalf("notices for %v, want %v", got, want)
	}
}

func TestNoticesKeepTheSpelling(t *testing.T) {
	bubble(t, nil, func(r rig) {
		empty := key("a")
		public := key("a").Canonical()
		one := r.connect(catalog.Client{})
		other := r.connect(catalog.Client{})
		one.listen(held(empty, ""))
		other.listen(held(public, "old"), public)
		r.publish(public, "1")
		one.notices(empty)
		other.notices(public)
		if n := len(r.ListenStatuses(configs.ListenQuery{Key: empty})); n != 2 {
			r.t.Errorf("%d holders, want 2", n)
		}
	})
}

func TestOnlyNewContentIsAnnounced(t *testing.T) {
	bubble(t, nil, func(r rig) {
		k := key("a")
		r.publish(k, "1")
		inside := r.connect(catalog.Client{Address: "10.0.0.2"})
		outside := r.connect(catalog.Client{Address: "10.0.0.20"})
		inside.listen(held(k, "1"))
		outside.listen(held(k, "1"))
		r.publish(k, "1")
		r.write(catalog.Change{Key: k, Content: "1", Patch: catalog.Patch{App: new("shop")}})
		inside.notices()

		r.write(catalog.Change{Key: k, Content: "2", Gray: &catalog.Rule{Addresses: "10.0.0.1, 10.0.0.2"}})
		inside.notices(k)
		outside.notices()
		inside.listen(held(k, "2"))

		r.write(catalog.Change{Key: k, Action: catalog.Promote})
		inside.notices()
		outside.notices(k)

		outside.Unlisten(k)
		r.write(catalog.Change{Key: k, Action: catalog.Delete})
		inside.notices(k)
		outside.notices()
	})
}

func TestChangeBackAfterAReport(t *testing.T) {
	bubble(t, nil, func(r rig) {
		k := key("a")
		c := r.connect(catalog.Client{})
		r.publish(k, "2")
		c.listen(held(k, "1"), k) // the client now reads "2" without telling
		c.notices()
		r.publish(k, "1")
		c.notices(k)
	})
}

func TestSlowListenerHasOneNotice(t *testing.T) {
	bubble(t, nil, func(r rig) {
		k := key("a")
		c := r.connect(catalog.Client{})
		c.listen(held(k, ""))
		for i := range 500 {
			r.publish(k, fmt.Sprint(i))
			synctest.Wait()
		}
		c.notices(k)
		c.notices()
	})
}

func TestBusyKeyMerges(t *testing.T) {
	bubble(t, nil, func(r rig) {
		k := key("a")
		var c *conn
		for range 1000 {
			c = r.connect(catalog.Client{})
			c.listen(held(k, ""))
		}
		c.Fetched(k, nil)
		first := r.publish(k, "1")
		c.notices(k)
		c.Fetched(k, first)
		r.publish(k, "2")
		c.notices()
		time.Sleep(20 * time.Millisecond)
		c.notices(k)
	})
}

func TestRepeats(t *testing.T) {
	bubble(t, nil, func(r rig) {
		k := key("a")
		deaf := r.connect(catalog.Client{})
		listens := r.connect(catalog.Client{})
		fetches := r.connect(catalog.Client{})
		for _, c := range []*conn{deaf, listens, fetches} {
			c.listen(held(k, ""))
		}
		v := r.publish(k, "1")
		listens.notices(k)
		listens.listen(held(k, "1"))
		fetches.notices(k)
		fetches.Fetched(k, v)

		var seconds []int
		for second := range 300 {
			if len(deaf.take()) > 0 {
				seconds = append(seconds, second)
			}
			listens.notices()
			fetches.notices()
			time.Sleep(time.Second)
		}
		if want := []int{0, 2, 6, 14, 30}; !slices.Equal(seconds, want) {
			r.t.Errorf("notices at seconds %v, want %v", seconds, want)
		}
		r.publish(k, "2")
		deaf.notices(k)
	})
}

func TestMemberThatCannotSync(t *testing.T) {
	bubble(t, nil, func(r rig) {
		t := r.t
		k := key("a")
		anyone := &catalog.Client{}
		r.log.Clustered.Store(true)
		r.publish(k, "1")
		stays := r.connect(catalog.Client{})
		moved := r.connect(catalog.Client{})
		stays.listen(held(k, "1"))
		r.log.Cut.Store(true)

		start := time.Now()
		moved.listen(held(k, "3")) // it has this from another member
		if took := time.Since(start); took != 2500*time.Millisecond {
			t.Errorf("the first attempt to sync took %v", took)
		}
		start = time.Now()
		if answer, err := r.Read(t.Context(), k, anyone); err != nil || answer.Version.Content != "1" || time.Since(start) > 0 {
			t.Errorf("read %v, %v after %v; want the stored content at once", answer, err, time.Since(start))
		}
		if _, err := r.Read(t.Context(), key("missing"), anyone); codeOf(err) != command.Unavailable {
			t.Errorf("a missing key gave %v, want Unavailable", err)
		}
		if changed, err := r.Poll(t.Context(), catalog.Client{}, held(k, "3"), 10*time.Second); changed != nil || err != nil {
			t.Errorf("the poll gave %v, %v", changed, err)
		}
		r.applyDirectly(k, "2")
		moved.notices()
		stays.notices()

		r.applyDirectly(k, "3")
		r.log.Cut.Store(false)
		time.Sleep(time.Second)
		moved.notices()
		stays.notices(k)
		if answer, err := r.Read(t.Context(), key("missing"), anyone); err != nil || answer.Version != nil {
			t.Errorf("a missing key gave %v, %v", answer, err)
		}
	})
}

func TestRestoreComparesListeners(t *testing.T) {
	bubble(t, nil, func(r rig) {
		r.publish(key("same"), "1")
		r.publish(key("a"), "1")
		var backup bytes.Buffer
		if err := r.Backup()(&backup); err != nil {
			r.t.Fatal(err)
		}
		r.publish(key("a"), "2")
		c := r.connect(catalog.Client{})
		resets := 0
		c.listen(append(held(key("a"), "2"), held(key("same"), "1")...))
		defer r.Subscribe(configs.Subscriber{Reset: func() { resets++ }})()
		install, err := r.Restore(&backup)
		if err != nil {
			r.t.Fatal(err)
		}
		install()
		c.notices(key("a"))
		if resets != 1 {
			r.t.Errorf("%d resets, want 1", resets)
		}
	})
}

func TestPollsOfOneClient(t *testing.T) {
	bubble(t, nil, func(r rig) {
		t := r.t
		k := key("a")
		client := catalog.Client{Address: "10.0.0.1", App: "shop"}
		r.publish(k, "1")
		poll := func(content string, want time.Duration, changed ...catalog.Key) {
			t.Helper()
			start := time.Now()
			if got, err := r.Poll(t.Context(), client, held(k, content), 30*time.Second); err != nil || !slices.Equal(got, changed) || time.Since(start) != want {
				t.Fatalf("poll gave %v, %v after %v; want %v after %v", got, err, time.Since(start), changed, want)
			}
		}
		poll("", 0, k)
		since := time.Now().UnixMilli()
		poll("1", 30*time.Second)
		time.AfterFunc(5*time.Second, func() { r.publish(k, "2") })
		poll("1", 5*time.Second, k)

		want := configs.ListenStatus{
			Key: k.Canonical(), Listener: 1, Address: "10.0.0.1", App: "shop", MD5: catalog.Sum("1").String(), Since: since,
			Version: 1, Wanted: 2, Idle: true, Paused: time.Now().UnixMilli(),
		}
		if got := r.ListenStatuses(configs.ListenQuery{Address: "10.0.0.1"}); !slices.Equal(got, []configs.ListenStatus{want}) {
			t.Errorf("between polls: %+v\nwant %+v", got, want)
		}
		time.Sleep(6 * time.Second)
		if stats := r.Stats(); stats.Listeners != 0 || stats.Listens != 0 {
			t.Errorf("after the client stopped: %+v", stats)
		}
	})
}

func TestLoopingClientIsSlowed(t *testing.T) {
	bubble(t, nil, func(r rig) {
		k := key("a")
		c := r.connect(catalog.Client{})
		v := r.publish(k, "1")
		start := time.Now()
		for range 19 {
			c.listen(held(k, "1\r\n"), k)
			c.Fetched(k, v)
		}
		if took := time.Since(start); took != 10*time.Second {
			r.t.Errorf("19 rounds took %v, want 10s", took)
		}
		if n := len(r.ListenStatuses(configs.ListenQuery{Looping: true})); n != 1 || r.Stats().Looping != 1 {
			r.t.Errorf("%d looping holders, and %+v", n, r.Stats())
		}
		c.listen(held(k, "1"))
		if stats := r.Stats(); stats.Looping != 0 {
			r.t.Errorf("after the loop: %+v", stats)
		}
	})
}

func TestListenLimits(t *testing.T) {
	bubble(t, func(c *configs.Config) { c.MaxClientListens, c.MaxListens = 2, 3 }, func(r rig) {
		three := slices.Concat(held(key("a"), ""), held(key("b"), ""), held(key("c"), ""))
		first, second := r.connect(catalog.Client{}), r.connect(catalog.Client{})
		for _, c := range []*conn{first, second} {
			if _, err := c.Listen(r.t.Context(), three); codeOf(err) != command.LimitExceeded {
				r.t.Errorf("got %v, want LimitExceeded", err)
			}
		}
		if len(first.Keys()) != 2 || len(second.Keys()) != 1 {
			r.t.Errorf("keys %v and %v", first.Keys(), second.Keys())
		}
		first.listen(three[:2])
		first.listen(held(key("not/valid"), "x"), key("not/valid"))
		first.Close()
		second.listen(three[:2])
	})
}

func heapInUse() int64 {
	runtime.GC()
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestMemoryOfAListen(t *testing.T) {
	store, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{})
	var keys []configs.Known
	for i := range 120 {
		keys = append(keys, held(key(fmt.Sprint("org.example.shop.OrderService:1.0:", i, ".configurators")), "")...)
	}
	before := heapInUse()
	for range 500 {
		if _, err := store.NewListener(catalog.Client{}, 0, func() {}).Listen(t.Context(), keys); err != nil {
			t.Fatal(err)
		}
	}
	if each := (heapInUse() - before) / int64(store.Stats().Listens); each > 150 {
		t.Errorf("a listened key uses %d bytes, want at most 150", each)
	} else {
		t.Logf("%d bytes", each)
	}
}

// Processes on one host have the same poll ID. Each listener ends 5 s after its own poll.
func TestIdlePollsExpireInOrder(t *testing.T) {
	bubble(t, nil, func(r rig) {
		for _, hold := range []time.Duration{3 * time.Second, time.Second, 5 * time.Second} {
			go func() { _, _ = r.Poll(r.t.Context(), catalog.Client{Address: "10.0.0.1"}, held(key("a"), ""), hold) }()
		}
		time.Sleep(5 * time.Second)
		for want := 3; want >= 0; want-- {
			if got := r.Stats().Listeners; got != want {
				r.t.Errorf("%d listeners, want %d", got, want)
			}
			time.Sleep(2 * time.Second)
		}
	})
}
