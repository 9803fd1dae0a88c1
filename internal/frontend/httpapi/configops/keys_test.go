package configops

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestContentKeys(t *testing.T) {
	r := newRigInMemory(t)
	keys := func(query string) opsv1.ContentKeys {
		return call[opsv1.ContentKeys](r, 200, "GET /config/keys?dataId="+query, "")
	}
	r.send(200, "PUT /config?dataId=a.yaml", "pool:\n  max-size: 1\nhosts: [a, b]\n")
	r.send(200, "PUT /config?dataId=a.yaml&force=true", "a: [")
	r.send(200, "PUT /config?dataId=cipher-a.properties&dataKey=key", "c2VjcmV0")
	r.send(200, "PUT /config?dataId=a.json", "{}")
	equal(t, "keys", keys("a.yaml&version=1").Keys,
		[]opsv1.ContentKey{{Name: "pool.max-size", ID: "pool.maxsize", StrictID: "pool.max-size", Line: 2}, {Name: "hosts", ID: "hosts", StrictID: "hosts", Line: 3}})
	equal(t, "a syntax error is unreadable", keys("a.yaml").Unreadable != "", true)
	equal(t, "encrypted", keys("cipher-a.properties").Unreadable, "the content is encrypted")
	equal(t, "JSON is another format", keys("a.json").OtherFormat, true)
	one := keys("a.yaml&version=1&key=pool.maxSize")
	equal(t, "a key and its value", []string{one.Key.Name, *one.Value}, []string{"pool.max-size", "1"})
	equal(t, "a list", keys("a.yaml&version=1&key=hosts").List, true)
	for query, status := range map[string]int{
		"a.yaml&version=1&key=": 400, "a.yaml&version=1&key=b": 404, "a.yaml&version=1&key=pool": 422,
		"a.yaml&key=a": 422, "cipher-a.properties&key=a": 422, "a.json&key=a": 422,
	} {
		r.send(status, "GET /config/keys?dataId="+query, "")
	}
	r.send(404, "GET /config/keys?dataId=a.yaml&version=9", "")
	r.send(200, "DELETE /config?dataId=a.yaml", "")
	r.send(404, "GET /config/keys?dataId=a.yaml", "")
}

func TestKeysBesideAGrayRelease(t *testing.T) {
	r := newRigInMemory(t)
	r.send(200, "PUT /config?dataId=a.yaml", "a: 1")
	r.send(200, "PUT /config/gray?dataId=a.yaml&tag=blue", "a: 2")
	equal(t, "the value of the release", *call[opsv1.ContentKeys](r, 200, "GET /config/keys?dataId=a.yaml&gray=tag_blue&key=a", "").Value, "2")
	r.send(404, "GET /config/keys?dataId=a.yaml&gray=beta", "")
	for _, tt := range []struct{ request, body, want string }{
		{"POST /config/keys?dataId=a.yaml&dryRun=true", setting("a", "3"), "this version: tag_blue"},
		{"PUT /config?dataId=a.yaml&force=true&dryRun=true", "broken", "not valid. Also: the clients of these gray releases"},
		{"PUT /config?dataId=a.yaml", "a: 1", ""},
		{"PUT /config/gray?dataId=a.yaml&tag=green&dryRun=true", "a: 4", ""},
		{"POST /config/promote?dataId=a.yaml&dryRun=true", "", ""},
	} {
		if got := call[opsv1.ConfigOutcome](r, 200, tt.request, tt.body).Warning; !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%s: got the warning %q, want %q", tt.request, got, tt.want)
		}
	}
	refusal := call[opsv1.Error](r, 409, "PUT /config/gray?dataId=a.yaml&tag=blue&ifVersion=0", "a: 5")
	equal(t, "a second start names the release", strings.Contains(refusal.Error, "already has the gray release tag_blue"), true)
}
