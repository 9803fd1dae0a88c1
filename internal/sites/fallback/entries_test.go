package fallback

import (
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestOtherSitesGetAllEntries(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		east := startSite(t, "east")
		west := startSite(t, "west", east)
		slot := naming.Slot{Service: serviceKey("orders"), Client: "provider"}
		for _, protocol := range []string{"dubbo", "off", "tri"} {
			slot.Instances = append(slot.Instances, registry.Instance{
				IP: "10.0.0.1", Port: 1, Cluster: "a", Weight: 1, Healthy: true, Enabled: protocol != "off",
				Metadata: registry.NewMetadata(map[string]string{"protocol": protocol}),
			})
		}
		east.core.Open(slot.Client)
		_, err := east.core.Publish(t.Context(), command.Cause{}, slot)
		east.must(err)
		_, err = west.core.View(slot.Service) // asks for the copies
		west.must(err)
		time.Sleep(heartbeatInterval)
		_, selection, err := west.core.Lookup(slot.Service, registry.Query{WithDisabled: true})
		var got []string
		for _, entry := range selection.Instances {
			protocol, _ := entry.Metadata.Get("protocol")
			got = append(got, protocol+"@"+entry.Site())
		}
		if want := "dubbo@east tri@east"; strings.Join(got, " ") != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	})
}
