//go:build integration

package upgrade

import (
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// TestReleasedDirectoriesOpen starts a server with a copy of the data directory of a released
// server, and checks that all data is there.
func TestReleasedDirectoriesOpen(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data")
	if err := os.CopyFS(path, os.DirFS("testdata/released-1")); err != nil {
		t.Fatal(err)
	}
	unprobed := func(c *server.Config) {
		c.Health.ProbeDeny = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
	}
	for _, when := range []string{"at first", "after a restart"} {
		s := servertest.New(t, servertest.WithDataDir(path), unprobed)
		for _, test := range []struct {
			what, path string
			want       []string
		}{
			{"persistent instances", "/nacos/v1/ns/instance/list?serviceName=shop@@orders", []string{
				`"ip":"127.0.0.1","port":8080`, `"weight":0.0`, `"metadata":{"zone":"a"}`, // the weight is an operator's override
				`"ip":"127.0.0.2","port":8080`, `"clusterName":"east"`,
			}},
			{"service settings", "/nacos/v1/ns/service?serviceName=shop@@orders", []string{`"protectThreshold":0.6`, `"metadata":{"team":"a"}`}},
			{"cluster settings", "/nacos/v1/ns/catalog/service?serviceName=shop@@orders", []string{
				`"type":"HTTP","path":"/health","headers":"X-Probe:1","expectedResponseCode":204`, `"defCkport":8081`, `"metadata":{"region":"east"}`,
			}},
			{"an instance in a namespace", "/nacos/v1/ns/instance/list?serviceName=db&namespaceId=staging", []string{`"ip":"::1","port":3306`, `"metadata":{"名":"值"}`}},
			{"a cluster that is not probed", "/nacos/v1/ns/catalog/service?serviceName=db&namespaceId=staging", []string{`"type":"NONE"`}},
			{"an instance from the end of the durable log", "/nacos/v1/ns/instance/list?serviceName=late", []string{`"ip":"127.0.0.20","port":1`}},
			{"namespaces", "/nacos/v1/console/namespaces", []string{`"namespace":"staging","namespaceShowName":"Staging"`}},
			{"switches", "/nacos/v1/ns/operator/switches", []string{`"checkTimes":5`}},
			{"an ephemeral instance from the history", "/nacos/v1/ns/instance/list?serviceName=carts", []string{`"ip":"127.0.0.12","port":9000`}},
			{"an ephemeral instance that an operator disabled", "/nacos/v1/ns/catalog/instances?serviceName=carts&clusterName=DEFAULT&pageNo=1&pageSize=10", []string{
				`"ip":"127.0.0.10","port":9000`, `"enabled":false`, `"count":2`, // the third was deregistered
			}},
			{"an instance of a gRPC client", "/nacos/v1/ns/instance/list?serviceName=mail", []string{`"ip":"127.0.0.1","port":7001`, `"healthy":true`}},
			{"the history", "/rollcall/v1/history?service=carts&kind=removed", []string{`"ip":"127.0.0.11","port":9000`, `"http-v1 deregister from 127.0.0.1"`}},
		} {
			got := get(t, s.URL()+test.path)
			for _, want := range test.want {
				if !strings.Contains(got, want) {
					t.Errorf("%s, %s: no %s in %s", when, test.what, want, got)
				}
			}
		}
		s.Stop(t)
	}
}

func get(t *testing.T, url string) string {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: %d %s, %v", url, resp.StatusCode, body, err)
	}
	return string(body)
}

// TestTurnAuthenticationOn turns authentication on for a data directory of a version without it.
// The password of the first start stays in force after a restart with another one.
func TestTurnAuthenticationOn(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data")
	if err := os.CopyFS(path, os.DirFS("testdata/released-1")); err != nil {
		t.Fatal(err)
	}
	for _, password := range []string{"the first administrator", "ignored, since there is an administrator"} {
		s := servertest.New(t, servertest.WithDataDir(path), func(c *server.Config) {
			c.Health.ProbeDeny = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
			c.Auth.Enabled = true
			c.Auth.AdminPassword = password
		})
		const list = "/nacos/v1/ns/instance/list?serviceName=shop@@orders"
		got := get(t, s.URL()+list+"&username=nacos&password=the+first+administrator")
		if !strings.Contains(got, `"ip":"127.0.0.1","port":8080`) {
			t.Errorf("the administrator gets %s", got)
		}
		resp, err := http.Get(s.URL() + list)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusForbidden {
			t.Errorf("without a login: %s, want 403", resp.Status)
		}
		s.Stop(t)
	}
}
