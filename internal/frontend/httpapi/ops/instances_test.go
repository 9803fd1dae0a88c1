package ops_test

import (
	"fmt"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// TestFindAndSort checks the searches, orders and counts that the console uses.
func TestFindAndSort(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	add := func(service, ip string, params ...string) {
		r.register(append(params, "serviceName="+service, "ip="+ip, "port=80", "namespaceId=prod", "groupName=shop", "ephemeral=false")...)
	}
	add("cart", "10.0.0.1", "weight=0", "metadata=version=1")
	add("cart", "10.0.0.2", "weight=0", "metadata=version=2")
	add("cart", "10.0.0.3", "weight=5", "metadata=version=2,zone=a")
	add("mail", "2001:db8::7", "healthy=false")
	add("users", "10.0.1.1")
	r.register("serviceName=web", "ip=10.9.0.1", "port=80", "metadata=preserved.ip.delete.timeout=600000")

	services := func(params ...string) (names []string) {
		for _, s := range ask[opsv1.Services](r, "services", append(params, "namespace=prod")...).Services {
			names = append(names, s.Service.Service)
		}
		return names
	}
	instances := func(params ...string) (ips []string) {
		for _, i := range ask[opsv1.Instances](r, "instances", append(params, "namespace=prod", "service=shop@@cart")...).Instances {
			ips = append(ips, i.IP)
		}
		return ips
	}
	addresses := func(text string) string {
		found := ask[opsv1.Addresses](r, "addresses", "namespace=*", "limit=1", "search="+text)
		return fmt.Sprint(found.Total, found.Instances)
	}
	counts := func(key string) opsv1.InstanceCounts {
		return ask[opsv1.InstanceCounts](r, "instances/counts", "namespace=prod", "service=shop@@cart", "key="+key)
	}
	for _, tt := range []struct {
		got  any
		want string
	}{
		{services("order=problems"), "[mail cart users]"},
		{services("order=problems", "reverse=true"), "[users cart mail]"},
		{services("reverse=true", "limit=2"), "[users mail]"},
		{instances("order=weight", "limit=1"), "[10.0.0.3]"},
		{instances("reverse=true"), "[10.0.0.3 10.0.0.2 10.0.0.1]"},
		{addresses("10.0.0."), "3 [{{prod shop cart} 10.0.0.1 80 DEFAULT}]"},
		{addresses("DB8::7]:80"), "1 [{{prod shop mail} 2001:db8::7 80 DEFAULT}]"},
		{addresses("10.0.0.1:81"), "0 []"},
		{counts(""), "{version [version zone] [{2 2 1} {1 1 1}]}"},
		{counts("zone"), "{zone [version zone] [{ 2 2} {a 1 0}]}"},
		{len(ask[opsv1.History](r, "history", "service=cart", "namespace=*", "group=*", "kind=registered").Events), "3"},
		{ask[opsv1.Clients](r, "clients", "search=10.9.").Total, "1"},
		{ask[opsv1.Clients](r, "clients", "search=10.8.").Total, "0"},
		{len(ask[opsv1.About](r, "about").Namespaces), "2"},
	} {
		if got := fmt.Sprint(tt.got); got != tt.want {
			t.Errorf("got %s, want %s", got, tt.want)
		}
	}
}
