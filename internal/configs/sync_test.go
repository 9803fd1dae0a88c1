package configs_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
)

// silentOthers is a cluster whose other members stop answering when cut is set.
type silentOthers struct{ cut atomic.Pointer[time.Time] }

func (o *silentOthers) IsLate() bool { return o.cut.Load() != nil }

func (o *silentOthers) WhyBehind() string { return "the others are silent" }

func (o *silentOthers) OthersMayBeCurrent(patience time.Duration) bool {
	cut := o.cut.Load()
	return cut == nil || time.Since(*cut) < patience
}

func TestMemberThatIsBehindSendsClientsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		others := &silentOthers{}
		k := key("a")
		store, log := configstest.Start(t, configs.DefaultConfig(), configs.Options{Cluster: others})
		log.Clustered.Store(true)
		configstest.Publish(t, store, k, "1")
		poll := func(content string) (time.Duration, error) {
			start := time.Now()
			_, err := store.Poll(t.Context(), catalog.Client{}, held(k, content), 30*time.Second)
			return time.Since(start), err
		}
		read := func() []error {
			_, errRead := store.Read(t.Context(), k, &catalog.Client{})
			_, errGet := store.Get(t.Context(), k)
			_, errSearch := store.Search(t.Context(), configs.Query{})
			_, errByID := store.ByIDs(t.Context(), []int64{store.Peek(k).ID})
			return []error{errRead, errGet, errSearch, errByID}
		}

		// No request makes the member sync, and the waiting poll ends all the same.
		time.AfterFunc(time.Second, func() {
			log.Cut.Store(true)
			others.cut.Store(new(time.Now()))
		})
		if took, err := poll("1"); codeOf(err) != command.Unavailable || took > 5*time.Second || !store.IsBehind() {
			t.Errorf("the waiting poll ended with %v after %v, want Unavailable within 5 s", err, took)
		}
		for _, content := range []string{"1", "2"} {
			if took, err := poll(content); codeOf(err) != command.Unavailable || took != time.Second {
				t.Errorf("a poll with content %s ended with %v after %v, want Unavailable after 1 s", content, err, took)
			}
		}
		for n, err := range read() {
			if codeOf(err) != command.Unavailable {
				t.Errorf("read %d while others may be current: %v, want Unavailable", n, err)
			}
		}

		time.Sleep(time.Minute)
		for n, err := range read() {
			if err != nil {
				t.Errorf("read %d after a minute of silence: %v", n, err)
			}
		}
		if _, err := poll("1"); codeOf(err) != command.Unavailable {
			t.Errorf("a poll after a minute of silence: %v, want Unavailable", err)
		}

		log.Cut.Store(false)
		others.cut.Store(nil)
		time.Sleep(time.Second)
		if took, err := poll("1"); err != nil || took != 30*time.Second || store.IsBehind() {
			t.Errorf("a poll at the current member ended with %v after %v", err, took)
		}
	})
}

func TestMemberThatIsBehindCallsNoNamespaceEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, log := configstest.Start(t, configs.DefaultConfig(), configs.Options{Cluster: &silentOthers{}})
		log.Clustered.Store(true)
		configstest.Publish(t, store, catalog.Key{Namespace: "dev", Group: "G", DataID: "a"}, "1")
		if err := store.CheckNamespaceDeletion(t.Context(), "empty"); err != nil {
			t.Errorf("an empty namespace on a current member: %v", err)
		}
		log.Cut.Store(true)
		for _, namespace := range []string{"dev", "empty"} {
			if err := store.CheckNamespaceDeletion(t.Context(), namespace); codeOf(err) != command.Unavailable {
				t.Errorf("namespace %s on a member that is behind: %v, want Unavailable", namespace, err)
			}
		}
	})
}

// The sync with which a member catches up does not cover a content that a client has got elsewhere since it began.
func TestCatchingUpSendsNoListenerBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := key("a")
		store, log := configstest.Start(t, configs.DefaultConfig(), configs.Options{})
		log.Clustered.Store(true)
		configstest.Publish(t, store, k, "1")
		log.SyncFails.Store(true)
		store.Sync(t.Context())
		log.SyncTime.Store(int64(time.Second))
		log.SyncFails.Store(false)
		time.Sleep(500 * time.Millisecond)

		var outdated []catalog.Key
		var polling sync.WaitGroup
		polling.Go(func() { outdated, _ = store.Poll(t.Context(), catalog.Client{}, held(k, "0"), 5*time.Second) })
		polling.Go(func() {
			if changed, err := store.Poll(t.Context(), catalog.Client{}, held(k, "2"), 5*time.Second); len(changed) > 0 || err != nil {
				t.Errorf("the client with the latest content is told of %v, with the error %v", changed, err)
			}
		})
		time.Sleep(time.Second)
		configstest.Publish(t, store, k, "2") // the entry reaches this member
		polling.Wait()
		if len(outdated) != 1 {
			t.Errorf("the client with an outdated content is told of %v, want its key", outdated)
		}
	})
}
