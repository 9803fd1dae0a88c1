package grpcapi

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

func TestConfigConnectionThatReplacesAListenerMustListen(t *testing.T) {
	const ip = "10.1.1.1"
	for _, tt := range []struct {
		name, language, secondIP string
		firstListens             bool
		secondListens            bool
		want                     bool // whether the second connection is redirected
	}{
		{"the listens are lost", "Go", ip, true, false, true},
		{"the SDK listens again", "Go", ip, true, true, false},
		{"the client has no listeners", "Go", ip, false, false, false},
		{"another program", "Go", "10.1.1.2", true, false, false},
		{"another SDK", "Java", ip, true, false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			bubble(t, func(_ *testing.T, r *rig) {
				connect := func(ip string) *configClient {
					time.Sleep(100 * time.Millisecond)
					return r.configClient(tt.language, ip, "")
				}
				earlier := connect(ip)
				first := connect(ip)
				if tt.firstListens {
					first.listen("n/g/d")
				}
				second := connect(tt.secondIP)
				time.Sleep(100 * time.Millisecond)
				closeAll(first.connection)
				later := connect(ip)

				time.Sleep(5 * time.Second)
				second.none("while the SDK may still listen")
				if tt.secondListens {
					second.listen("n/g/d")
				}
				time.Sleep(2 * time.Second)
				if tt.want {
					reset := second.one(grpcv2.ConnectReset)
					second.ack(reset)
					if reset.body["serverIp"] != "next-server.invalid" {
						r.t.Errorf("the SDK would keep its connection after %s", reset.text)
					}
				}
				time.Sleep(3 * time.Second)
				second.none("afterwards")
				earlier.none("a connection from before the listener")
				later.none("a connection from after the listener")
			})
		})
	}
}
