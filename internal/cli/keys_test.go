package cli

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
	"github.com/rollcall-registry/rollcall/internal/base/textfile/textfiletest"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// keyAdmin runs `rollcall keys` as the administrator.
type keyAdmin struct {
	t      *testing.T
	server *servertest.Server
}

const keyAdminPassword = "the-first-password"

func withKeyAdmin(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, keyAdminPassword }

func (a keyAdmin) environ() []string {
	password := textfiletest.Save(a.t, keyAdminPassword)
	return []string{"ROLLCALL_SERVER=" + a.server.URL(), "ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE=" + password}
}

func (a keyAdmin) keys(args ...string) result {
	a.t.Helper()
	out := run(a.t, Process{Environ: a.environ()}, append([]string{"keys"}, args...)...)
	if out.code != 0 {
		a.t.Fatalf("keys %v: %+v", args, out)
	}
	return out
}

func (a keyAdmin) add() (key opsv1.AccessKey) {
	a.t.Helper()
	if err := json.Unmarshal([]byte(a.keys("add", "nacos", "--json").stdout), &key); err != nil {
		a.t.Fatal(err)
	}
	return key
}

// useOf returns the use of a key, which has no state if the key does not exist.
func (a keyAdmin) useOf(key opsv1.AccessKey) opsv1.KeyUse {
	a.t.Helper()
	var list opsv1.AccessKeys
	if err := json.Unmarshal([]byte(a.keys("--json").stdout), &list); err != nil {
		a.t.Fatal(err)
	}
	for _, k := range list.AccessKeys {
		if k.ID == key.ID {
			return *k.Use
		}
	}
	return opsv1.KeyUse{}
}

// signOverHTTP sends requests of the application billing until the member knows the key.
func signOverHTTP(t *testing.T, s *servertest.Server, key opsv1.AccessKey) {
	t.Helper()
	waittest.Until(t, "a signed request is accepted", func() bool {
		return fetchStatus(t, s, "a", authtest.ConfigHeaders(key.ID, key.Secret, "dev+g+")) == http.StatusNotFound
	})
}

// fetchStatus asks for a configuration of dev/g as the application billing.
func fetchStatus(t *testing.T, s *servertest.Server, dataID string, headers map[string]string) int {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL()+"/nacos/v1/cs/configs?tenant=dev&group=g&dataId="+dataID, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Client-AppName", "billing")
	for name, value := range headers {
		req.Header.Set(name, value)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

// signOverGRPC connects the application shop, which signs with each key in turn.
func signOverGRPC(t *testing.T, s *servertest.Server, keys ...opsv1.AccessKey) *grpctest.Client {
	t.Helper()
	c := grpctest.Dial(t, s.Addr())
	stream := c.Open(t)
	stream.Say(t, grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"module":"config","AppName":"shop"},"abilityTable":{}}`)
	stream.Expect(t, grpcv2.SetupAck)
	for _, key := range keys {
		waittest.Until(t, "a signed call is accepted", func() bool {
			answer, err := c.Try(grpctest.Message{
				Head: grpcv2.Head{Type: "ConfigQueryRequest", Headers: authtest.ConfigHeaders(key.ID, key.Secret, "dev+g+")},
				Body: `{"tenant":"dev","group":"g","dataId":"a"}`,
			})
			return err == nil && answer.Members(t)["errorCode"] == float64(300) // no such configuration
		})
	}
	return c
}

func TestKeysShowTheirUseOnAllMembers(t *testing.T) {
	t.Parallel()
	members := servertest.NewCluster(t, 3, withKeyAdmin)
	admin := keyAdmin{t, members[0]}
	idle, overHTTP, first, second := admin.add(), admin.add(), admin.add(), admin.add()
	signOverHTTP(t, members[1], overHTTP)
	signOverHTTP(t, members[2], overHTTP)
	connection := signOverGRPC(t, members[2], first, second)

	billing := opsv1.KeyClient{Address: "127.0.0.1", Application: "billing", Protocol: "http"}
	shop := opsv1.KeyClient{Address: "127.0.0.1", Application: "shop", Protocol: "grpc"}
	for key, want := range map[opsv1.AccessKey]opsv1.KeyClient{overHTTP: billing, first: shop, second: shop} {
		waittest.Until(t, want.Application+" is the only client of its key", func() bool {
			use := admin.useOf(key)
			return use.State == opsv1.KeyInUse && use.Last > 0 && slices.Equal(use.Clients, []opsv1.KeyClient{want})
		})
	}
	if out := admin.keys(); !strings.Contains(out.stdout, "billing at 127.0.0.1") || !strings.Contains(out.stdout, "none") ||
		!strings.Contains(out.stderr, "uses are known since") {
		t.Errorf("keys: %+v", out)
	}
	if out := admin.keys("delete", first.ID); !strings.Contains(out.stderr, "warning: "+first.ID+" is in use") || admin.useOf(first).State != "" {
		t.Errorf("a script deletes a key in use: %+v", out)
	}

	connection.Close()
	waittest.Until(t, "the key of a closed connection is unused, and has a last use", func() bool {
		use := admin.useOf(second)
		return use.State == opsv1.KeyUnused && use.Last > 0
	})
	if out := admin.keys("delete", second.ID); strings.Contains(out.stderr, "in use") || !strings.Contains(out.stderr, "uses are known since") {
		t.Errorf("delete an unused key: %+v", out)
	}

	members[2].Stop(t)
	waittest.Until(t, "a key of the other members is in use", func() bool { return admin.useOf(overHTTP).State == opsv1.KeyInUse })
	if out := admin.keys(); !strings.Contains(out.stdout, "unknown") || strings.Contains(out.stdout, "none") || !strings.Contains(out.stderr, members[2].Addr()) {
		t.Errorf("keys with a member down: %+v", out)
	}
	if out := run(t, Process{Environ: admin.environ()}, "keys", "delete", idle.ID); !strings.Contains(out.stderr, "warning: the clients of member") {
		t.Errorf("delete a key with a member down: %+v", out)
	}
}

func TestUseOfAKeyIsUnknownAfterARestart(t *testing.T) {
	t.Parallel()
	dir := servertest.WithDataDir(t.TempDir())
	admin := keyAdmin{t, servertest.New(t, withKeyAdmin, dir)}
	key := admin.add()
	signOverHTTP(t, admin.server, key)
	admin.server.Stop(t)

	admin.server = servertest.New(t, withKeyAdmin, dir)
	if use := admin.useOf(key); use.State != opsv1.KeyUseUnknown {
		t.Errorf("got %+v, want an unknown use", use)
	}
	if out := admin.keys("delete", key.ID); !strings.Contains(out.stderr, "warning: a server started less than two minutes ago") {
		t.Errorf("delete: %+v", out)
	}
}

func TestUseOfAKeyAtAFollowerIsUnknown(t *testing.T) {
	t.Parallel()
	for copiesAccounts, want := range map[bool]string{true: opsv1.KeyUseUnknown, false: opsv1.KeyUnused} {
		admin := keyAdmin{t, servertest.New(t, withKeyAdmin)}
		key := admin.add()
		token := run(t, Process{Environ: admin.environ()}, "tokens", "add", "west", "--allow", "r follow").stdout
		servertest.New(t, withKeyAdmin, func(c *server.Config) {
			c.Sites.Name = "west"
			c.Sites.Follow = []string{admin.server.URL()}
			c.Sites.TokenFile = textfiletest.Save(t, token)
			c.Sites.FollowAccounts = copiesAccounts
		})
		waittest.Until(t, "west follows", func() bool {
			return strings.Contains(run(t, Process{Environ: admin.environ()}, "sites").stdout, "current")
		})
		runSteps(t, admin.environ(), step{"history --config db.yaml", exitOK, "also ask at: west"})
		if use := admin.useOf(key); use.State != want {
			t.Errorf("got %+v, want %s", use, want)
		}
		if out := admin.keys("delete", key.ID); strings.Contains(out.stderr, "warning: the clients at the follower site west") != copiesAccounts {
			t.Errorf("delete a key that is %s: %+v", want, out)
		}
	}
}
