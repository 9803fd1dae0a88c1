package services

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestEntriesHaveTheirClients(t *testing.T) {
	var out strings.Builder
	instanceEntryRows(&out, []opsv1.Candidate{{InstanceState: opsv1.InstanceState{
		Instance: opsv1.Instance{IP: "10.0.0.7", Port: 1},
		Owners:   []opsv1.Owner{{Kind: "connection", Client: "b"}, {Kind: "http"}, {Kind: "connection", Client: "a"}},
		Entries: []opsv1.InstanceEntry{
			{Weight: 1, Enabled: true, Clients: []string{"a"}, Metadata: map[string]string{"protocol": "tri", "zone": "x"}},
			{Weight: 2, Clients: []string{"b"}, Metadata: map[string]string{"protocol": "web", "zone": "x"}},
		},
	}}})
	const want = "10.0.0.7:1 1 true connection a protocol=tri 10.0.0.7:1 2 false connection b protocol=web"
	if got := strings.Join(strings.Fields(out.String()), " "); !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want the rows %q", got, want)
	}
}
