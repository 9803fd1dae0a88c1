package cs

import (
	"fmt"
	"strings"
	"testing"
)

func TestIDsOutsideTheNamedSourceAreMissing(t *testing.T) {
	for _, request := range []string{
		"DELETE /v1/cs/configs?delType=ids&tenant=",
		"DELETE /v1/cs/configs?delType=ids&namespaceId=",
		"DELETE /v3/admin/cs/config/batch?namespaceId=",
		"DELETE /v3/console/cs/config/batchDelete?namespaceId=",
		"GET /v1/cs/configs?exportV2=true&tenant=",
		"GET /v3/admin/cs/config/export?namespaceId=",
		"GET /v3/console/cs/config/export2?namespaceId=",
		"POST /v1/cs/configs?clone=true&tenant=dev&namespaceId=",
		"POST /v3/admin/cs/config/clone?namespaceId=dev&sourceNamespaceId=",
		"POST /v3/console/cs/config/clone?targetNamespaceId=dev&namespaceId=",
	} {
		for source, want := range map[string]bool{"prod": true, "": true, "test": false, "public": false} {
			r := newRig(t, false).with("Content-Type", "application/json")
			id := r.publish("prod/g/orders", "x").ConfigID
			answer := r.ask(200, fmt.Sprint(request, source, "&ids=", id), fmt.Sprintf(`[{"cfgId":%d}]`, id))
			isDeleted := !r.store.Peek(keyOf("prod/g/orders")).Exists()
			isCloned := r.store.Peek(keyOf("dev/g/orders")).Exists()
			if got := isDeleted || isCloned || strings.Contains(answer, "g/orders"); got != want {
				t.Errorf("%s%s: found the configuration of prod: %t, want %t", request, source, got, want)
			}
		}
	}
}
