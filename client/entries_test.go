package rollcall

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

// Nacos lists the entries of an address in any order, and beside their copies.
func TestUpdatesOfEntries(t *testing.T) {
	protocols := func(list []*Instance) (text string) {
		for _, in := range list {
			text += in.Metadata["p"]
		}
		return text
	}
	var before listed
	for _, step := range []struct{ hosts, want string }{
		{"y@old x@old", "xy +xy ~ -"},
		{"y z@old x y", "xy + ~xy -"},
		{"x y", "xy + ~ -"},
		{"y", "y + ~y -"},
		{"z y", "yz + ~yz -"},
		{"", " + ~ -yz"},
	} {
		var hosts []string
		for _, host := range strings.Fields(step.hosts) {
			protocol, origin, _ := strings.Cut(host, "@")
			hosts = append(hosts, fmt.Sprintf(`{"ip":"a","port":1,"metadata":{"p":%q,%q:%q}}`, protocol, MirroredFrom, origin))
		}
		now, err := readInstances([]byte(`{"hosts":[`+strings.Join(hosts, ",")+`]}`), &grpcv2.ServiceInfo{}, before)
		if err != nil {
			t.Fatal(err)
		}
		u := newUpdate(&Snapshot{instances: before.instances}, &Snapshot{instances: now.instances})
		got := fmt.Sprintf("%s +%s ~%s -%s", protocols(now.instances), protocols(u.Added), protocols(u.Changed), protocols(u.Removed))
		if got != step.want {
			t.Errorf("%q: got %q, want %q", step.hosts, got, step.want)
		}
		before = now
	}
}
