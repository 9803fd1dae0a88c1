package push

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestOnlyRenewalsOverHTTPArePushed(t *testing.T) {
	first := registry.Owner{Kind: registry.OwnerConnection, Client: "first"}
	second := registry.Owner{Kind: registry.OwnerConnection, Client: "second"}
	for name, tt := range map[string]struct {
		owners []registry.Owner // they register the same instance, one each second
		want   []time.Duration
	}{
		"HTTP":                {[]registry.Owner{{}, {}}, ms(1000)},
		"repeated request":    {[]registry.Owner{first, first, first}, nil},
		"return with a retry": {[]registry.Owner{first, second, second}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, h *rig, r *recorder) {
				key := service1(1)
				h.store.OpenClient(first.Client)
				h.store.OpenClient(second.Client)
				instance := registry.Instance{IP: "10.0.0.1", Port: 80, Weight: 1, Healthy: true, Enabled: true}
				for n, owner := range tt.owners {
					h.apply(&registry.Register{Meta: h.meta(), Service: key, Owner: owner, Instance: instance})
					if n == 0 {
						h.subscribe(key, addr(1), registry.ProtocolUDP)
					}
					time.Sleep(time.Second)
				}
				if got := r.times(); !slices.Equal(got, tt.want) {
					t.Errorf("pushed at %v, want %v", got, tt.want)
				}
			})
		})
	}
}
