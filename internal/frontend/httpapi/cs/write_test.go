package cs

import (
	"fmt"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

const formType = "application/x-www-form-urlencoded"

func TestDeleteWithATagEndsOnlyThatRelease(t *testing.T) {
	const at = " /v1/cs/configs?tenant=dev&group=g&dataId=a"
	for _, tag := range []string{"blue", "tag_blue"} { // scripts for Nacos 2.5 send the name of the release
		r := newRig(t, false)
		r.publish("dev/g/a", "normal")
		r.ask(200, "POST"+at+"&content=blue&tag=blue", "")
		r.ask(200, "POST"+at+"&content=green&tag=green", "")
		r.ask(200, "DELETE"+at+"&tag="+tag, "")
		r.ask(404, "GET"+at+"&tag=blue", "")
		r.expect(200, "GET"+at+"&tag=green", "", "green")
		r.expect(200, "GET"+at, "", "normal")
	}
}

func TestEachChangeNamesItsAuthor(t *testing.T) {
	r := newRig(t, true).as("alice", "rw *")
	source := r.publish("dev/g/source", "x")
	changed := r.publish("dev/g/a", "0")
	const key = "?namespaceId=dev&groupName=g&dataId=a"
	for _, step := range []struct{ request, body, api string }{
		{"POST /v1/cs/configs?tenant=dev&group=g&dataId=a&content=1", "", "http-v1"},
		{"POST /v2/cs/config?namespaceId=dev&group=g&dataId=a&content=2", "", "http-v2"},
		{"PUT /v3/admin/cs/config/metadata" + key + "&desc=d", "", "http-v3"},
		{"POST /v3/admin/cs/config/gray" + key + "&content=3&grayName=n&grayType=beta&grayRuleExp=10.0.0.1", "", "http-v3"},
		{"DELETE /v3/admin/cs/config/gray" + key + "&grayName=n", "", "http-v3"},
		{fmt.Sprint("DELETE /v3/admin/cs/config/batch?ids=", changed.ConfigID), "", "http-v3"},
		{"POST /v1/cs/configs?clone=true&tenant=dev", fmt.Sprintf(`[{"cfgId":%d,"dataId":"a","group":"g"}]`, source.ConfigID), "http-v1"},
	} {
		before := len(r.store.Peek(keyOf("dev/g/a")).Versions)
		r.with("Content-Type", "application/json").ask(200, step.request, step.body)
		versions := r.store.Peek(keyOf("dev/g/a")).Versions
		if got := versions[len(versions)-1].Author(); len(versions) != before+1 || got.User != "alice" || got.API != step.api {
			t.Errorf("%s: %d new versions, the last by %+v", step.request, len(versions)-before, got)
		}
	}
}

func TestUpdateOfMetadataKeepsTheDataKey(t *testing.T) {
	r := newRig(t, false)
	key := keyOf("dev/g/cipher-a")
	if _, err := r.store.WriteOne(t.Context(), catalog.Change{Key: key, Content: "sealed", DataKey: "key"}, catalog.Author{}); err != nil {
		t.Fatal(err)
	}
	r.ask(200, "PUT /v3/admin/cs/config/metadata?namespaceId=dev&groupName=g&dataId=cipher-a&configTags=t", "")
	if v := r.store.Peek(key).Current; v.DataKey != "key" || v.Attributes().Tags != "t" {
		t.Errorf("got the key %q and %+v", v.DataKey, v.Attributes())
	}
}
