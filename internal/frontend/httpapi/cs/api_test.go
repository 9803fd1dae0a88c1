package cs

import (
	"archive/zip"
	"bytes"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
)

const (
	getV1  = "GET /v1/cs/configs?group=G&dataId=a"
	postV1 = "POST /v1/cs/configs?group=G&dataId=a"
)

func TestContentIsKeptOrRefused(t *testing.T) {
	r := newRig(t, false)
	for _, content := range []string{"\uFEFFa=1\r\nb\r\n\n", " 名=🙂 \x00\uFFFD", "<script>"} {
		r.ask(200, postV1, "content="+url.QueryEscape(content))
		if got := r.ask(200, getV1+"&tenant=public", ""); got != content {
			t.Errorf("got %q, want %q", got, content)
		}
	}
	for _, form := range []string{"content=secret%0A%D6%D0", "content=secret\n\xd6\xd0"} {
		if got := r.ask(400, postV1, form); !strings.Contains(got, "line 2 of the content is not valid UTF-8") || strings.Contains(got, "secret") {
			t.Errorf("GBK content: got %q", got)
		}
	}
	r.expect(400, postV1, "content=x&desc=%D6%D0", "desc is not valid UTF-8")
	r.ask(200, postV1, "content=a")
	r.expect(200, "GET /v3/client/cs/config?groupName=G&dataId=a", "", `"md5":"0cc175b9c0f1b6a831c399e269772661"`)
}

func TestLargestContent(t *testing.T) {
	r := newRig(t, false)
	limit := int(r.store.Config().MaxContent)
	form := "content=" + strings.Repeat("%3C", limit)
	r.ask(200, "POST /v2/cs/config?group=G&dataId=a", form)
	if got := r.ask(200, getV1, ""); len(got) != limit {
		t.Errorf("read %d bytes, want %d", len(got), limit)
	}
	r.expect(400, postV1, form+"x", "10485761 bytes, and the limit is 10485760")
}

func TestPublishKeepsAttributes(t *testing.T) {
	r := newRig(t, false)
	r.ask(200, postV1, "content=a:+1&type=yaml&desc=d&config_tags=t&use=u&src_user=first")
	r.ask(200, postV1, "content=a:+[")
	for _, text := range []string{`"type":"yaml"`, `"desc":"d"`, `"configTags":"t"`, `"use":"u"`, `"createUser":null`} {
		r.expect(200, getV1+"&show=all", "", text)
	}
	r.ask(200, postV1, "content=a:+[&desc=")
	r.expect(200, getV1+"&show=all", "", `"desc":null`)
	r.ask(200, "DELETE /v1/cs/configs?group=G&dataId=a", "")

	versions := r.store.Peek(keyOf("/G/a")).Versions
	for i, want := range []string{`a: 1","`, `a: 1","`, `a: [","`, `a: [","`} { // I has the new state, U and D the old
		r.expect(200, fmt.Sprint("GET /v3/admin/cs/history?groupName=G&dataId=a&nid=", versions[i].ID), "", `"content":"`+want)
	}
	r.expect(200, fmt.Sprint("GET /v1/cs/history?group=G&dataId=a&nid=", versions[1].ID), "", `\"c_desc\":\"d\",\"c_use\":\"u\",\"config_tags\":\"t\",\"src_user\":\"first\"`)
}

func TestSearchHasOnlyOneWildcard(t *testing.T) {
	r := newRig(t, false)
	r.publish("/G/test_1", "1")
	r.publish("/G/test23", "1")
	r.expect(200, "GET /v1/cs/configs?search=blur&dataId=test_*", "", `"totalCount":1,`)
	r.expect(200, "GET /v1/cs/configs?search=blur&pageNo=2147483647&pageSize=2147483647", "", `"pageItems":[]`)
	r.ask(400, "GET /v1/cs/configs?search=blur&tenant=*", "")
}

// Clients delete their local copy when they are told that a configuration does not exist.
func TestMemberWithoutQuorum(t *testing.T) {
	r := newRig(t, false)
	r.publish("/G/a", "1")
	r.log.Clustered.Store(true)
	r.log.Cut.Store(true)
	r.expect(200, getV1, "", "1")
	for _, request := range []string{
		"GET /v1/cs/configs?group=G&dataId=b", "GET /v2/cs/config?group=G&dataId=b", "GET /v3/client/cs/config?groupName=G&dataId=b",
		"GET /v3/console/cs/config?groupName=G&dataId=b", "GET /v1/cs/configs?exportV2=true", postV1 + "&content=2",
	} {
		r.ask(503, request, "")
	}
	if got := r.polling().with("Long-Pulling-Timeout-No-Hangup", "true").ask(200, pollRequest, probe("/G/a", "2")); got != "" {
		t.Errorf("a client with newer content is told %q", got)
	}
}

func pack(pairs ...string) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for pair := range slices.Chunk(pairs, 2) {
		w, _ := z.Create(pair[0])
		_, _ = w.Write([]byte(pair[1]))
	}
	_ = z.Close()
	return b.Bytes()
}

func TestImportOfRepackedExports(t *testing.T) {
	r := newRig(t, false)
	files, _ := filepath.Glob("../../../configs/archive/testdata/repacked/*.zip")
	if len(files) == 0 {
		t.Fatal("no archives")
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		namespace := filepath.Base(file)
		want := `"succCount":7`
		count := 7
		if namespace == "gbk-content.zip" {
			want = "save the file as UTF-8"
			count = 0
		}
		if got := r.upload(200, "POST /v3/console/cs/config/import?namespaceId="+namespace, data); !strings.Contains(got, want) || r.store.Count(namespace) != count {
			t.Errorf("%s: stored %d and answered %s", file, r.store.Count(namespace), got)
		}
	}
	got := r.upload(200, "POST /v1/cs/configs?import=true", pack("G/a", "1", "../x", "1", "G/zeros", string(make([]byte, 11<<20))))
	for _, want := range []string{`"succCount":1`, "../x (its path points outside", "G/zeros (it has 11534336 bytes"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %q in it", got, want)
		}
	}
}

func TestPermissionsApplyToEachKey(t *testing.T) {
	r := newRig(t, true)
	own := r.publish("prod/pay/a", "mine")
	other := r.publish("prod/hr/hidden", "secret")
	u := r.as("u", "rw prod:pay:config/*")
	ids := fmt.Sprint(own.ConfigID, ",", other.ConfigID)

	u.expect(200, "GET /v1/cs/configs?tenant=prod&group=pay&dataId=a", "", "mine")
	for request, status := range map[string]int{
		"GET /v1/cs/configs?tenant=prod&group=hr&dataId=hidden":                             403,
		"GET /v1/cs/configs?tenant=prod&group=hr&dataId=hidden&show=all":                    403,
		"GET /v1/cs/configs?tenant=prod&group=hr&dataId=hidden&beta=true":                   403,
		"GET /v1/cs/configs/listener?tenant=prod&group=hr&dataId=hidden":                    403,
		"GET /v2/cs/history/list?namespaceId=prod&group=hr&dataId=hidden":                   403,
		"GET /v1/cs/configs?tenant=prod&search=blur":                                        200,
		"GET /v1/cs/configs?tenant=dev&search=blur":                                         403,
		"GET /v3/admin/cs/history/configs?namespaceId=prod":                                 200,
		"GET /v3/admin/cs/config/export?namespaceId=prod&ids=" + ids:                        403,
		"DELETE /v3/admin/cs/config/batch?ids=" + ids:                                       403,
		"POST /v1/cs/configs?tenant=prod&group=hr&dataId=x&content=1":                       403,
		fmt.Sprint("GET /v2/cs/history?namespaceId=prod&group=pay&dataId=a&nid=", other.ID): 200,
	} {
		if got := u.ask(status, request, ""); strings.Contains(got, "secret") || strings.Contains(got, "hidden") {
			t.Errorf("%s reveals %s", request, got)
		}
	}
	clone := u.with("Content-Type", "application/json")
	clone.ask(403, "POST /v1/cs/configs?clone=true&tenant=prod", fmt.Sprintf(`[{"cfgId":%d,"group":"pay"}]`, other.ConfigID))
	clone.ask(403, "POST /v1/cs/configs?clone=true&tenant=prod", fmt.Sprintf(`[{"cfgId":"%d","group":"hr"}]`, own.ConfigID))
	u.upload(403, "POST /v1/cs/configs?import=true&namespace=prod", pack("pay/b", "1", "hr/b", "1"))
	if n := r.store.Count("prod"); n != 2 {
		t.Errorf("refused requests left %d configurations, want 2", n)
	}
	exported, err := archive.Read([]byte(u.ask(200, "GET /v1/cs/configs?exportV2=true&tenant=prod", "")), archive.Limits{})
	if err != nil || len(exported.Configs) != 1 || exported.Configs[0].Content != "mine" {
		t.Errorf("exported %+v, %v", exported, err)
	}
	if got := u.polling().ask(200, pollRequest, probe("prod/hr/hidden", "", "prod/pay/a", "")); got != "a%02pay%02prod%01\n" {
		t.Errorf("the poll got %q", got)
	}

	u.ask(200, "POST /v1/cs/configs?tenant=prod&group=pay&dataId=a&content=2&src_user=boss", "")
	if author := r.store.Peek(keyOf("prod/pay/a")).Current.Author(); author.User != "u" || author.Stated != "boss" {
		t.Errorf("the author is %+v", author)
	}
}

func TestUserOfNamingKeepsWorking(t *testing.T) {
	r := newRig(t, true)
	r.publish("dev/G/a", "1")
	u := r.as("u", "rw dev:*:naming/*")
	u.ask(404, "GET /v1/cs/configs?tenant=dev&group=G&dataId=absent", "")
	u.ask(403, getV1+"&tenant=dev", "")
	if got := u.polling().with("Long-Pulling-Timeout-No-Hangup", "true").ask(200, pollRequest, probe("dev/G/a", "")); got != "" {
		t.Errorf("the poll got %q", got)
	}
	if refusals := r.store.Refusals(); len(refusals) != 1 || refusals[0].Count != 2 || refusals[0].User != "u" {
		t.Errorf("refusals: %+v", refusals)
	}
	r.ask(403, "GET /v1/cs/configs?tenant=dev&group=G&dataId=absent", "")
}

func TestSignatures(t *testing.T) {
	r := newRig(t, true)
	r.accounts.AddUser("u", "rw dev:*:config/*")
	r.accounts.Apply(&auth.AddAccessKey{AccessKey: auth.AccessKey{ID: "key", Secret: "secret", User: "u"}})
	signed := func(secret, prefix string) rig {
		s := r
		for name, value := range authtest.ConfigHeaders("key", secret, prefix) {
			s = s.with(name, value)
		}
		return s
	}
	signed("secret", "dev+G+").ask(200, postV1, "tenant=dev&content=1")
	signed("secret", "dev+G+").ask(200, "GET /v3/client/cs/config?namespaceId=dev&groupName=G&dataId=a", "")
	signed("secret", "dev+").polling().expect(200, pollRequest, "tenant=dev&"+probe("dev/G/a", ""), "a%02G%02dev%01")
	signed("secret", "dev+other+").ask(403, getV1+"&tenant=dev", "")
	signed("wrong", "dev+G+").ask(403, getV1+"&tenant=dev", "")
}

func BenchmarkRead(b *testing.B) {
	r := newRig(b, false)
	r.publish("/G/a", strings.Repeat("x", 1<<10))
	b.ReportAllocs()
	b.ResetTimer()
	httpapitest.Replay(r.server, []byte("GET /nacos/v1/cs/configs?dataId=a&group=G HTTP/1.1\r\nHost: h\r\n\r\n"), b.N)
}

func TestOperatorCalls(t *testing.T) {
	r := newRig(t, false)
	r.expect(200, "POST /v1/cs/ops/localCache", "", "200")
	r.expect(200, "POST /v3/admin/cs/ops/localCache", "", `"code":0`)
	r.expect(200, "PUT /v3/admin/cs/ops/log?logName=config-server&logLevel=WARN", "", `"code":0`)
	r.expect(400, "PUT /v1/cs/ops/log?logName=config-server", "", "logLevel")
	r.expect(400, "GET /v1/cs/metrics/current?dataId=a&group=g", "", "ip")

	// The reports of clients have contents of any namespace.
	user := newRig(t, true).as("ann", "rw public:*:*")
	for _, root := range []string{"/v1/cs", "/v3/admin/cs"} {
		user.ask(403, "POST "+root+"/ops/localCache", "")
		user.ask(403, "PUT "+root+"/ops/log?logName=config-server&logLevel=WARN", "")
	}
	user.ask(403, "GET /v1/cs/metrics/current?ip=10.0.0.1", "")
	user.ask(403, "GET /v3/admin/cs/metrics/ip?ip=10.0.0.1", "")
}

func TestImportChangesOnlyTypesThatItKnows(t *testing.T) {
	r := newRig(t, false)
	const overwrite = "POST /v1/cs/configs?import=true&policy=OVERWRITE"
	r.upload(200, overwrite, pack("G/app", "a: 1", ".metadata.yml", "metadata:\n- {group: G, dataId: app, type: yml}"))
	r.upload(200, overwrite, pack("G/app", "a: 2", "G/new", "x"))
	for name, want := range map[string]string{"app": "yaml", "new": "text"} {
		r.expect(200, "GET /v1/cs/configs?show=all&group=G&dataId="+name, "", `"type":"`+want+`"`)
	}
}
