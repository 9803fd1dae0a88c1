package legacy

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// variable matches what differs between a recording and a payload: times, checksums, and the
// fractions of doubles, which the recorder dropped.
var variable = regexp.MustCompile(`"checksum":"[^"]*"|"lastRefTime":\d+|\.0\b`)

// TestPayloadMatchesRecording compares the payload of a push with a recorded packet.
func TestPayloadMatchesRecording(t *testing.T) {
	text, err := os.ReadFile("../../../../test/golden/testdata/udp-0.9.0.json")
	if err != nil {
		t.Fatal(err)
	}
	var recorded struct {
		ByAgent []struct {
			Packets []struct{ Packet struct{ Data string } }
		} `json:"packets_by_agent"`
	}
	if err := json.Unmarshal(text, &recorded); err != nil {
		t.Fatal(err)
	}
	want := strings.ReplaceAll(recorded.ByAgent[0].Packets[0].Packet.Data, "{svc}", "svc")

	s := newTestServer(t)
	s.ok(t, "regService", "serviceName=svc&ip=1.1.1.1&port=1")
	s.ok(t, "regService", "serviceName=svc&ip=1.1.1.1&port=2")
	got := string(s.api.Payload(s.store.List(key("svc"), 0), key("svc"), &registry.Subscriber{}))
	if variable.ReplaceAllString(got, "") != variable.ReplaceAllString(want, "") {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestPayloadOfDeletedService(t *testing.T) {
	s := newTestServer(t)
	sub := &registry.Subscriber{SubscriberKey: registry.SubscriberKey{Clusters: "a,b"}}
	want := `{"dom":"svc","cacheMillis":10000,"clusters":"a,b","hosts":[]}`
	if got := string(s.api.Payload(registry.List{}, key("svc"), sub)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
