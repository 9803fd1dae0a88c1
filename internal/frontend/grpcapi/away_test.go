package grpcapi

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// TestAway checks that an address counts as connected as soon as it has a connection, even
// before the client has registered.
func TestAway(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		before := []registry.ClientID{"1_10.0.0.7_40000", "1_10.0.0.8_40000", "1_fe80::1_40000", "odd"}
		if got := r.Away(before); !slices.Equal(got, before) {
			t.Errorf("with no connection %v are away, want all", got)
		}
		c := r.connect()
		if got := r.Away(before); !slices.Equal(got, before[1:]) {
			t.Errorf("with a connection of 10.0.0.7 %v are away, want all others", got)
		}
		c.session.Closed(false)
		if got := r.Away(before); !slices.Equal(got, before) {
			t.Errorf("after its end %v are away, want all", got)
		}
	})
}

// TestAwayOnSharedHost checks which connections from the address of a missing client may be
// that client.
func TestAwayOnSharedHost(t *testing.T) {
	const python, java = "Nacos-Python-Client:v3.2.0", "Nacos-Java-Client:v2.5.1"
	for _, tt := range []struct {
		name, version, module string
		age                   time.Duration
		registers, away       bool
	}{
		{"late SDK", python, "naming", 14 * time.Second, false, false},
		{"unknown SDK", "Other:v1", "naming", 14 * time.Second, false, false},
		{"registered again", python, "naming", time.Second, true, true},
		{"for configurations", python, "config", time.Second, false, true},
		{"Java before it registers", java, "naming", 3 * time.Second, false, false},
		{"Java consumer", java, "naming", 14 * time.Second, false, true},
		{"Go provider", ownSDK + "v1", "naming", time.Second, true, true},
		{"Go consumer", ownSDK + "v1", "naming", time.Second, false, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				c := r.connect()
				c.open().say(grpcv2.ConnectionSetup, `{"clientVersion":"`+tt.version+`","labels":{"module":"`+tt.module+`"}}`)
				if tt.registers {
					c.register(7001)
				}
				time.Sleep(tt.age)
				if away := len(r.Away([]registry.ClientID{"1_10.0.0.7_40000"})) == 1; away != tt.away {
					t.Errorf("away is %v, want %v", away, tt.away)
				}
			})
		})
	}
}
