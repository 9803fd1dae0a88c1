package naming

import (
	"errors"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestDisabledServiceRefusesLookups(t *testing.T) {
	r := newRig(t)
	r.register(registration(key("10.0.0.1", 80, "a")))
	r.register(registration(key("10.0.0.2", 80, "b")))
	if _, got, err := r.Lookup(orders, registry.Query{Clusters: []string{"b"}}); err != nil || len(got.Instances) != 1 || got.Instances[0].Cluster != "b" {
		t.Errorf("got %+v, %v", got, err)
	}
	r.must(r.UpdateService(t.Context(), testCause, orders, registry.ServiceChange{Disabled: new(true)}))
	_, _, err := r.Lookup(orders, registry.Query{})
	r.refused("a look-up", err, command.ServiceDisabled)
}

func TestChangeOfAClusterKeepsItsOtherSettings(t *testing.T) {
	r := newRig(t)
	r.register(registration(key("10.0.0.1", 80, "DEFAULT")))
	for _, change := range []registry.ClusterChange{
		{CheckPort: new(int32(81)), UseInstancePort: new(false)},
		{UseInstancePort: new(true)},
	} {
		r.must(r.SetCluster(t.Context(), testCause, orders, "c1", change))
	}
	if got := r.Service(orders).Cluster("c1"); got.CheckPort != 81 || !got.UseInstancePort {
		t.Errorf("got %+v", got)
	}
}

// watchingHooks records look-ups, and protects the namespace "copied".
type watchingHooks struct {
	NoHooks
	lookups []string
}

var errCopied = errors.New("the namespace belongs to the primary site")

func (*watchingHooks) CheckNamespace(id string) error {
	if id == "copied" {
		return errCopied
	}
	return nil
}

func (h *watchingHooks) LookedUp(key registry.ServiceKey, clusters string, _ *registry.View) {
	h.lookups = append(h.lookups, key.Name+" "+clusters)
}

func TestHooksAreCalled(t *testing.T) {
	r := newRig(t)
	hooks := &watchingHooks{}
	r.hooks = hooks
	copied := registry.Namespace{ID: "copied"}
	r.must(r.CreateNamespace(t.Context(), testCause, copied))
	for _, err := range []error{r.UpdateNamespace(t.Context(), testCause, copied), r.DeleteNamespace(t.Context(), testCause, copied.ID)} {
		if !errors.Is(err, errCopied) {
			t.Errorf("got %v", err)
		}
	}
	_, _, err := r.Lookup(orders, registry.Query{Clusters: []string{"a", "b"}})
	if err != nil || !slices.Equal(hooks.lookups, []string{"orders a,b"}) {
		t.Errorf("the hooks have seen %q, %v", hooks.lookups, err)
	}
}

func TestNoLimitOfSubscriptions(t *testing.T) {
	r := newRig(t)
	r.cfg.SubscriptionLimit = 0
	r.subscribe("10.0.0.1:5000", "")
	if n := r.Counts().Subscribers; n != 1 {
		t.Errorf("%d subscribers", n)
	}
}
