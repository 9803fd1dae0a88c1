package inspect

import (
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestClientHidesTheNamespaceOfItsConnection(t *testing.T) {
	onlyShop := visibility(func(key registry.ServiceKey) bool { return key.Namespace == "shop" })
	for named, want := range map[string]string{"shop": "shop", "secret": ""} {
		c := opsv1.Client{Namespace: named, Namespaces: []string{"secret", "shop"}}
		onlyShop.hideDetails(&c)
		if c.Namespace != want || !onlyShop.showsClient(&c) {
			t.Errorf("a connection to %s is shown as %+v", named, c)
		}
	}
}
