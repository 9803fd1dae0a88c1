package configops

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

const (
	inProd, inTest = "?namespace=prod&dataId=a.yaml", "?namespace=test&dataId=a.yaml"
	editProd       = "POST /config/keys" + inProd
	copyTTL        = `{"edits": [{"op": "copy", "key": "cache.ttl"}], "from": {"namespace": "test"}}`
)

func setting(key, value string) string {
	return fmt.Sprintf(`{"edits": [{"op": "set", "key": %q, "value": %q}]}`, key, value)
}

func newKeysRig(t *testing.T) rig {
	r := newRigInMemory(t)
	r.send(200, "PUT /config"+inTest, "cache:\n  ttl: 30s\npassword: hush-test\n")
	r.send(200, "PUT /config"+inProd+"&app=shop", "pool: 10 # why\npassword: hush\nmock: true\nhosts: [hush]\n")
	return r
}

func TestEditKeys(t *testing.T) {
	r := newKeysRig(t)
	r.send(200, "PUT /config"+inTest, "cache:\n  ttl: 60s\n")
	const edits = `{"from": {"namespace": "test", "version": 1}, "edits": [{"op": "set", "key": "pool", "value": "040"}, {"op": "copy", "key": "cache.ttl"},
		{"op": "delete", "key": "mock"}, {"op": "add", "key": "name", "value": ""}, {"op": "set", "key": "hosts[0]", "value": "a"}]}`
	if diff := call[opsv1.ConfigOutcome](r, 200, editProd+"&dryRun=true&diff=true", edits).Diff; !strings.Contains(diff, "\n-mock: true\n") {
		t.Errorf("the difference is %q", diff)
	}
	equal(t, "version", call[opsv1.ConfigOutcome](r, 200, editProd+"&ifVersion=1", "\ufeff"+edits).Version, 2)
	c := call[opsv1.Config](r, 200, "GET /config"+inProd, "")
	equal(t, "content", c.Content, "pool: \"040\" # why\npassword: hush\nhosts: [a]\ncache:\n  ttl: 30s\nname: \"\"\n")
	equal(t, "message", c.Message, "set pool, name, hosts[0]; deleted mock; copied cache.ttl from test/DEFAULT_GROUP/a.yaml, version 1 by ann")
	equal(t, "application", c.App, "shop")
	equal(t, "a repetition", call[opsv1.ConfigOutcome](r, 200, editProd, setting("pool", "040")).Change, "unchanged")
	equal(t, "the other change", call[opsv1.Error](r, 409, editProd+"&ifVersion=1", edits).Config.Current.Version, 2)
	r.send(200, editProd+"&message=mine", setting("pool", "1"))
	equal(t, "own message", call[opsv1.Config](r, 200, "GET /config"+inProd, "").Message, "mine")
}

func TestRefusedKeyEdits(t *testing.T) {
	r := newKeysRig(t)
	r.send(200, "PUT /config?dataId=a.json", "{}")
	r.send(200, "PUT /config?dataId=cipher-a.properties&dataKey=key", "a=hush")
	r.send(200, "PUT /config/gray?dataId=gray.yaml&tag=a", "a: 1")
	const good = `{"op": "set", "key": "pool", "value": "1"}`
	after := func(edit string) string { return `{"edits": [` + good + "," + edit + "]}" }
	for _, c := range []struct {
		status              int
		request, body, want string
	}{
		{400, editProd, `{"edits": []}`, "no edits"},
		{400, editProd, `{"dryRun": true, "edits": [` + good + "]}", "belong in the URL"},
		{400, editProd + "&percent=10", setting("pool", "1"), "for all clients"},
		{400, editProd + "&gray=beta", setting("pool", "1"), "for all clients"},
		{400, editProd + "&version=1", setting("pool", "1"), "use ifVersion"},
		{400, editProd + "&dry-run=true", setting("pool", "1"), "write dryRun"},
		{400, editProd, after(`{"op": "set", "key": "mock", "value": false}`), "must be a string"},
		{400, editProd, after(`{"op": "set", "key": "mock", "value": null}`), "edits[1].value is missing"},
		{400, editProd, after(`{"op": "delete", "key": "mock", "value": "hush"}`), "takes no value"},
		{400, editProd, after(`{"op": "remove", "key": "mock"}`), "not an operation"},
		{400, editProd, after(`{"op": "delete"}`), "key is missing"},
		{400, editProd, after(`{"op": "delete", "key": "POOL"}`), "twice"},
		{400, editProd, after(`{"op": "copy", "key": "cache.ttl"}`), "need each other"},
		{400, editProd, after(strings.Repeat(good+",", maxEdits-1) + good), "201 edits"},
		{400, editProd, strings.Replace(copyTTL, "test", "*", 1), "from"},
		{413, editProd, setting("pool", strings.Repeat("x", maxEditsBody)), "limit"},
		{404, editProd, strings.Replace(copyTTL, "test", "dev", 1), "namespace dev"},
		{404, editProd, strings.Replace(copyTTL, `"test"`, `"test", "version": 9`, 1), "no version 9"},
		{404, "POST /config/keys?dataId=gray.yaml", setting("a", "2"), "no configuration"},
		{422, editProd, after(`{"op": "set", "key": "idle", "value": "hush"}`), `operation "add"`},
		{422, editProd, after(`{"op": "set", "key": "hosts", "value": "hush"}`), "in line 4 is a list"},
		{422, editProd, strings.Replace(copyTTL, "cache.ttl", "password", 1), "another value"},
		{422, "POST /config/keys?dataId=a.json", setting("a", "1"), "only in YAML and properties"},
		{422, "POST /config/keys?dataId=cipher-a.properties", setting("a", "1"), "encrypted"},
	} {
		got := call[opsv1.Error](r, c.status, c.request, c.body)
		if !strings.Contains(got.Error, c.want) || strings.Contains(got.Error, "hush") || c.status == 422 && got.ErrorCode.Code != "key-edit-refused" {
			t.Errorf("%.200s: got %q with the code %+v, want %q and no value", c.body, got.Error, got.ErrorCode, c.want)
		}
	}
	equal(t, "version", call[opsv1.Config](r, 200, "GET /config"+inProd, "").Version, 1)
}

func TestKeyEditsRevealNothing(t *testing.T) {
	r := newKeysRig(t)
	writer, stranger := r.as("bob", "w prod:*:*", "r test:*:*"), r.as("carol", "rw prod:*:*")
	for _, guess := range []string{"hush", "wrong"} {
		equal(t, "code", call[opsv1.Error](writer, 403, editProd, setting("password", guess)).ErrorCode.Code, "no-permission")
	}
	writer.send(403, "POST /config/keys?namespace=prod&dataId=missing.yaml", setting("a", "1"))
	writer.send(403, "GET /config/keys"+inProd+"&key=password", "")
	stranger.send(403, editProd+"&dryRun=true&diff=true", copyTTL)
	stranger.send(403, editProd, strings.Replace(copyTTL, "test", "missing", 1))
	r.as("dave", "r *:*:*").send(403, editProd, copyTTL)
	r.as("eve", "rw prod:*:config/a.yaml", "r test:*:config/a.yaml").send(200, editProd, copyTTL)
}

func TestKeyEditsWarnOfPlaceholders(t *testing.T) {
	r := newKeysRig(t)
	r.send(200, "PUT /config"+inTest, "host: hush\ncache:\n  ttl: ${host}\n")
	preview := call[opsv1.ConfigOutcome](r, 200, editProd+"&dryRun=true", copyTTL)
	equal(t, "code", preview.WarningCode.Code, "keys-left-behind")
	equal(t, "keys", preview.WarningCode.Values["keys"], "host")
	equal(t, "warning of the publish", call[opsv1.ConfigOutcome](r, 200, editProd, copyTTL).Warning, preview.Warning)
}

func TestKeyEditsBelowListMeetAnObjection(t *testing.T) {
	r := newKeysRig(t)
	r.send(200, "PUT /config?dataId=r.properties", "routes[0].uri=x\n")
	const edit, body = "POST /config/keys?dataId=r.properties", `{"edits": [{"op": "add", "key": "routes.0.uri", "value": "y"}]}`
	if got := call[opsv1.Error](r, 422, edit, body).Error; !strings.Contains(got, "routes[0].uri") || !strings.Contains(got, "accept the objection") {
		t.Errorf("got %q, want the name of the item, and the way out", got)
	}
	r.send(200, edit+"&force=true&dryRun=true", body)
	r.send(200, edit+"&accept=below-list+public/DEFAULT_GROUP/r.properties:routes.0.uri", body)
}
