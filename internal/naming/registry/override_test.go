package registry

import (
	"reflect"
	"testing"
)

func (w *world) changeOverride(c OverrideChange) {
	w.t.Helper()
	w.must(&ChangeOverride{Meta: w.meta(), Service: orders(), Entries: []OverrideChange{c}})
}

// expectOverride checks the override of an instance of orders. want is nil if it has none.
func (w *world) expectOverride(k InstanceKey, want *Override) {
	w.t.Helper()
	if got, ok := w.Override(orders(), k); ok != (want != nil) || ok && !reflect.DeepEqual(got, *want) {
		w.t.Errorf("the override of %v is %+v, want %+v", k, got, want)
	}
}

func TestFieldsOfAnOverrideAreIndependent(t *testing.T) {
	all := Override{Weight: new(3.0), Enabled: new(false), App: new("shop"), Extra: new(Metadata(`{"a":"1"}`)), Hidden: []string{"b"}}
	for field, split := range map[OverrideField]func(rest *Override) (part Override){
		FieldWeight:  func(o *Override) Override { o.Weight = nil; return Override{Weight: all.Weight} },
		FieldEnabled: func(o *Override) Override { o.Enabled = nil; return Override{Enabled: all.Enabled} },
		FieldApp:     func(o *Override) Override { o.App = nil; return Override{App: all.App} },
		FieldMetadata: func(o *Override) Override {
			o.Extra, o.Hidden = nil, nil
			return Override{Extra: all.Extra, Hidden: all.Hidden}
		},
	} {
		t.Run(string(field), func(t *testing.T) {
			w := newWorld(t)
			rest := all
			part := split(&rest)
			w.changeOverride(OverrideChange{Target: port(1), Set: rest})
			w.changeOverride(OverrideChange{Target: port(1), Set: part})
			w.expectOverride(port(1), &all)
			w.changeOverride(OverrideChange{Target: port(1), End: []OverrideField{field}})
			w.expectOverride(port(1), &rest)
		})
	}
}

func TestOverriddenKeyIsSetOrHidden(t *testing.T) {
	w := newWorld(t)
	extra := Override{Extra: new(Metadata(`{"a":"1"}`))}
	hidden := Override{Hidden: []string{"a"}}
	for _, o := range []Override{extra, hidden, extra} {
		w.changeOverride(OverrideChange{Target: port(1), Set: o})
		w.expectOverride(port(1), &o)
	}
	w.changeOverride(OverrideChange{Target: port(1), EndKeys: []string{"a"}})
	w.expectOverride(port(1), nil)
}

func TestOverridesEndSeparatelyOrWithTheirService(t *testing.T) {
	w := newWorld(t)
	drained := Override{Weight: new(0.0)}
	w.register(httpOwner, port(1), weight(5))
	w.changeOverride(OverrideChange{Target: port(1), Set: drained})
	w.changeOverride(OverrideChange{Target: port(2), Set: drained})
	w.must(&DropOverride{Meta: w.meta(), Service: orders(), Target: port(2)})
	w.expectOverride(port(1), &drained)
	if got := w.InstanceStatuses(orders(), w.now)[0]; got.RegisteredWeight != 5 || got.Instance.Weight != 0 {
		t.Errorf("got %+v", got)
	}
	w.empty(orders())
	w.expectOverride(port(1), nil)
}
