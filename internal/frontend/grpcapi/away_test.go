package grpcapi

import (
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// restore adds the instance of a connection from before a restart, which came from the rig's TCP peer.
func (r *rig) restore(sdk, ip string, port int32) registry.ClientID {
	r.t.Helper()
	who := identity{version: sdk, ip: ip, sdk: naming.ParseSDK(sdk).Traits()}
	owner := registry.Owner{Kind: registry.OwnerConnection, Client: registry.ClientID(fmt.Sprint("1_10.0.0.7_", port)), Fingerprint: who.fingerprint()}
	r.store.OpenDetachedClient(owner.Client)
	instance := registry.Instance{IP: ip, Port: port, Cluster: "DEFAULT", Weight: 1, Healthy: true, Enabled: true, Ephemeral: true}
	if err := r.store.Register(&registry.Register{Service: orders, Owner: owner, Instance: instance}); err != nil {
		r.t.Fatal(err)
	}
	r.waits.Begin(reconnect.End{Client: owner.Client, SDK: who.sdk.Kind, Cause: registry.WaitServerLost, At: time.Now()})
	return owner.Client
}

func TestOnlyTheSameProgramProlongsAWait(t *testing.T) {
	for name, tt := range map[string]struct{ awaited, arrives, from, want string }{
		"the same program":      {pythonSDK, pythonSDK, "10.1.0.1", "1"},
		"a stranger behind NAT": {pythonSDK, pythonSDK, "10.1.0.2", ""},
		"another SDK":           {pythonSDK, "Other:v1", "10.1.0.1", ""},
		"beside Java":           {javaSDK, pythonSDK, "10.1.0.1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(_ *testing.T, r *rig) {
				r.restore(tt.awaited, "10.1.0.1", 1)
				for _, want := range []string{"1", "1", tt.want, tt.want, ""} {
					r.program(tt.arrives, tt.from)
					r.expectAfter(20*time.Second, want)
				}
			})
		})
	}
}

// For a connection that v0.8.0 has stored, only the address is known.
func TestAwayWithoutAFingerprint(t *testing.T) {
	for _, tt := range []struct {
		name, version, module string
		age                   time.Duration
		registers, away       bool
	}{
		{"late SDK", pythonSDK, "naming", 14 * time.Second, false, false},
		{"unknown SDK", "Other:v1", "naming", 14 * time.Second, false, false},
		{"registered again", pythonSDK, "naming", time.Second, true, true},
		{"for configurations", pythonSDK, "config", time.Second, false, true},
		{"Java before it registers", javaSDK, "naming", 3 * time.Second, false, false},
		{"Java consumer", javaSDK, "naming", 14 * time.Second, false, true},
		{"Go provider", ownSDK + "v1", "naming", time.Second, true, true},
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
				if got := r.Away([]registry.ClientID{"1_10.0.0.8_40000", "1_fe80::1_40000", "odd"}); len(got) != 3 {
					t.Errorf("of the clients at other addresses, only %v are away", got)
				}
			})
		})
	}
}

func TestDeadlinesWaitForAGroupThatReturnsSlowly(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const providers = 12
		for port := range int32(providers) {
			r.restore(javaSDK, "10.0.0.7", port+1)
		}
		for port := 1; port < providers; port++ {
			time.Sleep(8 * time.Second)
			r.provider(javaSDK, "10.0.0.7", port)
		}
		time.Sleep(9 * time.Second)
		if n, last := r.history.count(registry.InstanceUnhealthy); n != 0 {
			t.Errorf("%d instances have become unhealthy, the last by %v", n, last.Cause)
		}
		const dead = "1_10.0.0.7_12"
		wasListed := r.store.HasInstances(dead)
		time.Sleep(3 * time.Second)
		if !wasListed || r.store.HasInstances(dead) {
			t.Error("the dead provider has not left 10 s after the last return")
		}
	})
}
