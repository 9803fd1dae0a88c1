//go:build integration

package upgrade

import (
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// TestFactsOfFormat8GetTheirFields opens what record-facts.sh has made v1.4.0 write.
func TestFactsOfFormat8GetTheirFields(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"killed", "snapshot", "backup"} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(extract(t, archive(t, "released-8-facts.zip", "."), "."), source)
			dir, backup := path, ""
			if source == "backup" {
				dir, backup = t.TempDir(), path
			}
			for range 2 { // the second start reads what this version has written
				s := servertest.New(t, servertest.WithDataDir(dir), withLogin, func(c *server.Config) { c.Restore = backup })
				checkFacts(t, s.URL())
				s.Stop(t)
			}
			checkInheritance(t, servertest.New(t, servertest.WithDataDir(dir), withLogin).URL())
		})
	}
}

func checkFacts(t *testing.T, base string) {
	t.Helper()
	admin := login(t, base, "nacos", adminPassword).Encode()
	var export string
	waittest.Until(t, "the configurations are converted", func() bool {
		export = get(t, base+"/rollcall/v1/export?"+admin)
		return strings.Contains(export, `{"catalog":{"format":3,`)
	})
	for _, sentence := range []string{"(rollout: ", "released as off"} {
		if strings.Contains(export, sentence) {
			t.Errorf("the data still has %q: %s", sentence, export)
		}
	}
	const versions = "/rollcall/v1/config/versions?dataId="
	checkAnswers(t, base, []answer{
		{"a finished rollout", versions + "promoted", []string{
			`"message":"larger pool","messageCode":{"code":"rollout-step","values":{"hold":"1s","steps":"25,50"}}`,
		}},
		{"an aborted rollout", "/rollcall/v1/config/rollout?dataId=stopped", []string{`"state":"aborted"`, `"reason":"2 of 2 clients failed`, `"steps":[50]`}},
		{"an unfinished rollout", "/rollcall/v1/config/rollout?dataId=unfinished", []string{
			`"state":"unfinished"`, `"steps":[25,75]`, `"holdMillis":3600000`, `"message":"slowly"`,
		}},
		{"a named gray release", "/nacos/v3/admin/cs/config/gray?dataId=named&groupName=DEFAULT_GROUP&grayName=canary", []string{`"content":"new"`}},
		{"an MCP server", "/rollcall/v1/configs?group=mcp-tools", []string{
			`"releasedOff":"[\"drop\"]"`, `"code":"mcp-change","values":{"action":"switched off","server":"greeter","tool":"bye","version":"1.0"}`,
		}},
		{"the creator of a token", "/rollcall/v1/tokens", []string{`"creator":"nacos"`}},
	})
	resp, err := http.Post(base+"/rollcall/v1/namespaces?id=retired&"+admin, "", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusConflict {
		t.Errorf("a namespace that would inherit left-over permissions: got %s, want 409", resp.Status)
	}
}

// checkInheritance releases a further version of the MCP server. It must inherit the operator's switch, but not the provider's.
func checkInheritance(t *testing.T, base string) {
	t.Helper()
	form := login(t, base, "nacos", adminPassword)
	admin := form.Encode()
	form.Set("mcpName", "greeter")
	form.Set("serverSpecification", `{"name":"greeter","protocol":"stdio","versionDetail":{"version":"2.0"}}`)
	form.Set("toolSpecification", `{"tools":[{"name":"bye"},{"name":"drop"}]}`)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, base+"/nacos/v3/admin/ai/mcp?"+form.Encode(), http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	query := url.Values{"mcpName": {"greeter"}, "version": {"2.0"}}
	if got := get(t, base+"/nacos/v3/admin/ai/mcp?"+query.Encode()+"&"+admin); !strings.Contains(got, `"bye":{`) || strings.Contains(got, `"drop":{`) {
		t.Errorf("after %s, want a switch only for bye: %s", resp.Status, got)
	}
}
