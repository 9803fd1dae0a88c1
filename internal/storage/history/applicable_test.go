package history

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestInapplicable(t *testing.T) {
	trail := AuditKinds()
	for _, c := range []struct {
		filter Filter
		want   string
	}{
		{Filter{Kinds: trail, Service: "orders", Group: "G", IP: "10.0.0.7", Port: 80}, "service port"},
		{Filter{Kinds: trail, Group: "G", Cluster: "a", ClientID: "c"}, "group cluster client"},
		{Filter{Kinds: []Kind{LoggedIn}, IP: "web-1"}, "ip"},
		{Filter{Kinds: trail, Namespace: "dev", Group: "G", DataID: "db.yaml", IP: "10.0.0.7", Actor: "bob"}, ""},
		{Filter{Kinds: []Kind{ConfigChanged}, Group: "G"}, ""},
		{Filter{Kinds: []Kind{ConfigFetched}, Service: "orders", IP: "10.0.0.7", Port: 80}, ""},
		{Filter{Kinds: []Kind{registry.InstanceRemoved, AccessRefused}, Service: "orders"}, ""},
		{Filter{Service: "orders"}, ""},
	} {
		if got := strings.Join(c.filter.Inapplicable(), " "); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.filter, got, c.want)
		}
	}
}
