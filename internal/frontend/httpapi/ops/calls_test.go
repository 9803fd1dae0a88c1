package ops_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// TestCalls lists the callers and callees of three applications: a gRPC client that provides
// orders and subscribes to stock and pay, a client of 1.x that provides stock and subscribes to
// pay, and a client that provides nothing and subscribes to orders.
func TestCalls(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	orders, _ := r.connect(javaSetup)
	r.ordersCall(orders, "InstanceRequest", `,"type":"registerInstance","instance":{"ip":"10.0.0.5","port":8080,"ephemeral":true}`)
	for _, service := range []string{"stock", "pay"} {
		orders.Call(t, "SubscribeServiceRequest", `{"namespace":"public","serviceName":"`+service+`","groupName":"DEFAULT_GROUP","subscribe":true}`)
	}
	r.register("serviceName=stock", "ip=127.0.0.1", "port=80")
	r.subscribe("pay", "udpPort="+newUDPClient(t, true).port())
	browser, _ := r.connect(strings.Replace(javaSetup, `"shop"`, `"browser"`, 1))
	r.ordersCall(browser, "SubscribeServiceRequest", `,"subscribe":true`)

	for _, tt := range []struct{ query, want string }{
		{"", "pay 2/0|orders 1/2|stock 1/1"},
		{"search=ORD", "orders 1/2"},
		{"limit=1 offset=1", "orders 1/2"},
		{"namespace=dev", ""},
		{"service=orders", "browser [] 1>|>pay 1 0|>stock 1 1"},
		{"service=stock", "orders [orders] 1>|>pay 1 0"},
		{"service=pay", "orders [orders] 1>|stock [stock] 1>"},
		{"service=nothing", ""},
	} {
		got := ask[opsv1.Calls](r, "calls", strings.Fields(tt.query)...)
		var lines []string
		for _, s := range got.Services {
			lines = append(lines, fmt.Sprintf("%s %d/%d", s.Service.Service, s.Callers, s.Callees))
		}
		for _, c := range got.Callers {
			var names []string
			for _, s := range c.Services {
				names = append(names, s.Service)
			}
			lines = append(lines, fmt.Sprintf("%s %v %d>", c.Name, names, c.Clients))
		}
		for _, c := range got.Callees {
			lines = append(lines, fmt.Sprintf(">%s %d %d", c.Service.Service, c.Clients, c.Instances))
		}
		if text := strings.Join(lines, "|"); text != tt.want {
			t.Errorf("%s: got %s, want %s", tt.query, text, tt.want)
		}
	}
}
