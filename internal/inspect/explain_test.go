package inspect

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// fixedHistory has the newest record first.
type fixedHistory []history.Record

func (h fixedHistory) Query(_ context.Context, f history.Filter) (history.Page, error) {
	isOtherKind := func(r history.Record) bool { return len(f.Kinds) > 0 && !slices.Contains(f.Kinds, r.Event.Kind) }
	return history.Page{Records: slices.DeleteFunc(slices.Clone(h), isOtherKind)}, nil
}

// Subscribers are never told that an empty service has expired, so they are judged by the removal of its last instance.
func TestExpiryOfAnEmptyServiceIsNoChange(t *testing.T) {
	q := &Question{Service: registry.ServiceKey{Namespace: "public", Group: "g", Name: "orders"}}
	store := registry.NewStore(registry.DefaultConfig(), naming.Sinks{})
	in := &Inspector{cfg: Config{Naming: naming.New(naming.DefaultConfig(), store, nil, nil, naming.NoHooks{}, slog.New(slog.DiscardHandler)), Changes: fixedHistory{
		{Event: registry.Event{Kind: registry.ServiceRemoved, Service: q.Service, Revision: 3, Cause: command.Cause{Kind: command.CauseExpiry}}},
		{Event: registry.Event{Kind: registry.InstanceRemoved, Service: q.Service, Revision: 2, Instance: &registry.Instance{IP: "10.0.0.1", Port: 80}}},
	}}}
	// A service that is down is still listed.
	for isListed, want := range map[bool]string{true: "The latest change: 10.0.0.1:80 was removed", false: "Its last instance 10.0.0.1:80 was removed"} {
		e := &opsv1.Explanation{Exists: isListed}
		p, err := in.readPast(t.Context(), q, e)
		if err != nil || p.change.Event.Revision != 2 {
			t.Fatalf("got the change %+v, %v; want the removal of the instance", p.change, err)
		}
		e.Change = new(wireEvent(p.change))
		if got := summarize(q, e); !strings.Contains(got, want) || strings.Contains(got, "There is no service") == isListed {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// pagedHistory has the newest record first, and obeys the limit and the cursor of a filter.
type pagedHistory []history.Record

func (h pagedHistory) Query(_ context.Context, f history.Filter) (history.Page, error) {
	rest := slices.DeleteFunc(slices.Clone(h), func(r history.Record) bool { return f.Before != 0 && r.Seq >= f.Before })
	if len(rest) <= f.Limit {
		return history.Page{Records: rest}, nil
	}
	return history.Page{Records: rest[:f.Limit], Truncated: true, Cursor: rest[f.Limit-1].Seq}, nil
}

func TestLatestChangeBehindRecordsThatChangeNothing(t *testing.T) {
	for _, n := range []uint64{0, explainHistory, explainHistory + 1, 2*searchPage + 500} {
		records := pagedHistory{{Seq: 1, Event: registry.Event{Kind: registry.OverrideSet, Revision: 7}}}
		for i := range n {
			records = append(records, history.Record{Seq: i + 2, Event: registry.Event{Kind: registry.OverrideSet}})
		}
		slices.Reverse(records)
		in := &Inspector{cfg: Config{Changes: records}}
		p, err := in.readPast(t.Context(), &Question{}, &opsv1.Explanation{Exists: true})
		if err != nil || p.partial || p.change == nil || p.change.Event.Revision != 7 {
			t.Errorf("after %d records: got the change %+v, partial %t, %v; want revision 7", n, p.change, p.partial, err)
		}
	}
}

func TestSummaryNamesSubscribersThatGetNothing(t *testing.T) {
	e := &opsv1.Explanation{Exists: true, Candidates: make([]opsv1.Candidate, 1)}
	e.Candidates[0].Instance = opsv1.Instance{Cluster: "b", Healthy: true, Enabled: true, Weight: 1}
	for _, clusters := range []string{"", "a", "a", "a,b"} {
		e.Subscribers = append(e.Subscribers, opsv1.Subscriber{Subscription: opsv1.Subscription{Clusters: clusters}})
	}
	if got := summarize(&Question{}, e); !strings.HasSuffix(got, "healthy. 2 subscribers ask only for the cluster a, which has no available instance.") {
		t.Errorf("got %q", got)
	}
}

func TestOverrideOfAnAbsentInstanceHasNoState(t *testing.T) {
	absent := &registry.Instance{IP: "10.0.0.1", Port: 80, Cluster: "a"}
	if got := wireChanged(registry.OverrideDropped, absent); got.Weight != nil || got.Enabled != nil {
		t.Errorf("got %+v, want only the address", got)
	}
	present := &registry.Instance{IP: "10.0.0.1", Port: 80, Cluster: "a", Healthy: true}
	if got := wireChanged(registry.OverrideSet, present); got.Weight == nil || *got.Enabled {
		t.Errorf("got %+v, want a disabled instance", got)
	}
}
