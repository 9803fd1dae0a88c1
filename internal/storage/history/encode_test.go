package history

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestRemovalKeepsOnlyTheNameOfTheApplication(t *testing.T) {
	longest := strings.Repeat("a", 512)
	for name, isKept := range map[string]bool{"orders": true, "订单\"\\\n<": true, longest: true, longest + "a": false, "": false} {
		removal := registry.Event{Kind: registry.InstanceRemoved, Instance: &registry.Instance{
			IP: "10.0.0.1", Metadata: registry.NewMetadata(map[string]string{registry.ApplicationKey: name, "application.version": "1"}),
		}}
		record, err := parseRecord(bytes.TrimSpace(appendRecord(nil, 1, &removal, 0)))
		must(t, err)
		var want registry.Metadata
		if isKept {
			want = registry.NewMetadata(map[string]string{registry.ApplicationKey: name})
		}
		if got := record.Event.Instance.Metadata; got != want {
			t.Errorf("name of %d bytes: got %.40q, want %.40q", len(name), got, want)
		}
	}
}

// A standalone server restores its ephemeral instances from these records.
func TestEveryFieldIsKept(t *testing.T) {
	want := &registry.Instance{
		IP: "10.0.0.7", Port: 8080, Cluster: "c", App: "a", Metadata: `{"k":"v"}`, Weight: 0.5, Serial: 3, Rare: &registry.Rare{ID: "own"},
		Healthy: true, Enabled: true, Ephemeral: true, Marked: true, HideID: true, Unclustered: registry.BlankCluster,
	}
	for field, value := range reflect.ValueOf(*want).Fields() {
		if value.IsZero() && field.Name != "Drained" { // which is derived from overrides and marks
			t.Errorf("give the field %s a value in this test, and keep it in appendInstance and parseInstance", field.Name)
		}
	}
	record, err := parseRecord(bytes.TrimSpace(appendRecord(nil, 1, &registry.Event{Kind: registry.InstanceRegistered, Instance: want, Base: want}, 0)))
	must(t, err)
	if !reflect.DeepEqual(record.Event.Base, want) {
		t.Errorf("decoded as %+v, want %+v", record.Event.Base, want)
	}
}
