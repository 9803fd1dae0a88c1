package history

import (
	"bytes"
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
