package push

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A provider withdraws registrations at 1000 ms, and is back at 1200 ms. Each word is a port and a protocol.
func TestLastProviderMayRegisterAgain(t *testing.T) {
	for _, tt := range []struct {
		name, service, all, between string
		cause                       command.CauseKind
		want                        []time.Duration
	}{
		{"last provider", "providers:Stock::", "1dubbo", "", command.CauseRequest, ms(1500)},
		{"last of a protocol", "providers:Stock::", "1dubbo 2tri", "2tri", command.CauseRequest, ms(1500)},
		{"entry of a port", "providers:Stock::", "1dubbo 1tri", "1tri", command.CauseRequest, ms(1500)},
		{"another provider stays", "providers:Stock::", "1dubbo 2dubbo", "2dubbo", command.CauseRequest, ms(1000, 1200)},
		{"crash", "providers:Stock::", "1dubbo", "", command.CauseDisconnect, ms(1000, 1200)},
		{"last instance of an application", "stock", "1", "", command.CauseRequest, ms(1500)},
		{"another instance stays", "stock", "1 2", "2", command.CauseRequest, ms(1000, 1200)},
		{"crash of an application", "stock", "1", "", command.CauseDisconnect, ms(1000, 1200)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, h *rig, r *recorder) {
				key := service1(1)
				key.Name = tt.service
				h.store.OpenClient("provider")
				publish := func(words string) {
					var batch []registry.Instance
					for _, word := range strings.Fields(words) {
						batch = append(batch, registry.Instance{
							IP: "10.0.0.1", Port: int32(word[0]), Weight: 1, Healthy: true, Enabled: true,
							Metadata: registry.NewMetadata(map[string]string{"protocol": word[1:]}),
						})
					}
					m := h.meta()
					m.Cause.Kind = tt.cause
					h.apply(&registry.Publish{Meta: m, Service: key, Client: "provider", Instances: registry.GroupEntries(batch)})
				}
				publish(tt.all)
				h.subscribe(key, addr(1), registry.ProtocolUDP)
				time.Sleep(time.Second)
				publish(tt.between)
				time.Sleep(200 * time.Millisecond)
				publish(tt.all)
				time.Sleep(time.Second)
				if got := r.times(); !slices.Equal(got, tt.want) {
					t.Errorf("pushed at %v, want %v", got, tt.want)
				}
			})
		})
	}
}
