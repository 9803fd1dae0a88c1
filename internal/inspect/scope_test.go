package inspect

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// publishCounter counts the publishes that a history returns. Look-ups of one entry are free.
type publishCounter struct {
	History
	read int
}

func (h *publishCounter) Query(ctx context.Context, f history.Filter) (history.Page, error) {
	page, err := h.History.Query(ctx, f)
	for i := range page.Records {
		h.read += btoi(f.Limit != 1 && page.Records[i].Event.Kind == history.ConfigChanged)
	}
	return page, err
}

func TestApplicationReadsOnlyItsOwnPublishes(t *testing.T) {
	r := newTimelineRig(t)
	r.set("orders", 1, true)
	r.set("stock", 2, true)
	counter := &publishCounter{History: r.history}
	cfg := r.cfg
	cfg.Changes = counter
	cfg.Configs, _ = configstest.Start(t, configs.DefaultConfig(), configs.Options{})
	own := catalog.Key{Namespace: "shared", Group: registry.DefaultGroup, DataID: "orders.yaml"}
	v := configstest.Publish(t, cfg.Configs, own, "a: 1")
	listener := cfg.Configs.NewListener(catalog.Client{Address: "10.0.0.1", App: "orders", GRPC: true}, 0, func() {})
	defer listener.Close()
	if _, err := listener.Listen(t.Context(), []configs.Known{{Key: own, MD5: v.MD5}}); err != nil {
		t.Fatal(err)
	}
	publish := func(namespace, dataID string) {
		version := history.ConfigVersion{Namespace: namespace, Group: own.Group, DataID: dataID, Version: 1}
		r.history.Note(history.Note{Kind: history.ConfigChanged, At: r.now.UnixMilli(), Config: version}, nil)
	}
	publish(own.Namespace, own.DataID)
	publish("other", own.DataID)
	for i := range 100 {
		publish(own.Namespace, fmt.Sprint(i, ".yaml"))
	}
	r.now = r.now.Add(time.Second)

	for name, want := range map[string]struct{ shown, read int }{"orders": {1, 2}, "stock": {0, 0}} {
		key := application.Key{Namespace: registry.DefaultNamespace, Group: registry.DefaultGroup, Name: name}
		counter.read = 0
		timeline, _, err := New(cfg).Timeline(t.Context(), key, r.now.Add(-time.Hour))
		if err != nil || len(timeline.Marks) != want.shown || counter.read != want.read {
			t.Errorf("the timeline of %s has %d publishes of %d read, with error %v; want %+v", name, len(timeline.Marks), counter.read, err, want)
		}
		counter.read = 0
		latest, _, err := New(cfg).LatestChanges(t.Context(), key, 10)
		const registrations = 1
		shown := len(latest.Changes) - registrations
		if err != nil || shown != want.shown || counter.read != want.read {
			t.Errorf("the changes of %s have %d publishes of %d read, with error %v; want %+v", name, shown, counter.read, err, want)
		}
	}
}

// A timeline notes the end of the history, which must not be searched for behind the latest publishes.
func TestTimelineReadsPublishesOnce(t *testing.T) {
	r := newTimelineRig(t)
	r.set("orders", 1, true)
	const publishes = 50
	for i := range publishes {
		version := history.ConfigVersion{Namespace: "other", Group: registry.DefaultGroup, DataID: fmt.Sprint(i, ".yaml"), Version: 1}
		r.history.Note(history.Note{Kind: history.ConfigChanged, At: r.now.UnixMilli(), Config: version}, nil)
	}
	r.now = r.now.Add(2 * timelineOverlap * time.Millisecond)
	counter := &publishCounter{History: r.history}
	cfg := r.cfg
	cfg.Changes = counter
	in := New(cfg)
	for call := 1; call <= 2; call++ {
		timeline, _, err := in.Timeline(t.Context(), application.Key{}, r.now.Add(-time.Hour))
		if err != nil || len(timeline.Marks) != publishes || counter.read != publishes {
			t.Errorf("call %d: got %d publishes of %d read, with error %v; want %d of each", call, len(timeline.Marks), counter.read, err, publishes)
		}
	}
}
