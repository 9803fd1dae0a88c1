package cs

import (
	"fmt"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/archive"
)

func TestCloneNeedsItsTargetAndKeepsAttributes(t *testing.T) {
	r := newRig(t, false)
	r.ask(200, "POST /v1/cs/configs", "tenant=prod&group=G&dataId=db&content=draft&config_tags=pci&use=u&effect=e&schema=s&encryptedDataKey=K")
	source := r.store.Peek(keyOf("prod/G/db")).Current
	body := fmt.Sprintf(`[{"cfgId":%d,"configId":%[1]d}]`, source.ConfigID)
	clone := r.with("Content-Type", "application/json")
	for request, param := range map[string]string{
		"POST /v1/cs/configs?clone=true&namespaceId=test":   "'tenant'",
		"POST /v3/admin/cs/config/clone?tenant=test":        "'namespaceId'",
		"POST /v3/console/cs/config/clone?namespaceId=test": "'targetNamespaceId'",
	} {
		clone.expect(400, request, body, param)
	}
	if r.store.Count("public") != 0 {
		t.Fatal("a clone without a target went to public")
	}
	clone.ask(200, "POST /v1/cs/configs?clone=true&tenant=", body)
	want := source.Attributes()
	want.Tags = "" // as recorded from Nacos
	if got := r.store.Peek(keyOf("public/G/db")).Current; got.Attributes() != want || got.DataKey != "K" {
		t.Errorf("the clone has %+v and the key %q, want %+v", got.Attributes(), got.DataKey, want)
	}
}

func TestExportLeavesOutDotNames(t *testing.T) {
	r := newRig(t, false)
	r.publish("public/G/..", "1")
	r.publish("public/G/a", "1")
	got, err := archive.Read([]byte(r.ask(200, "GET /v1/cs/configs?exportV2=true", "")), archive.Limits{})
	if err != nil || len(got.Configs) != 1 {
		t.Errorf("exported %+v, %v", got, err)
	}
}
