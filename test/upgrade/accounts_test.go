//go:build integration

package upgrade

import (
	"archive/zip"
	"bytes"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"encoding/json"
	"io"
	"io/fs"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// adminPassword is the password of the user nacos in the archive.
const adminPassword = "the first administrator"

// TestReleasedStandaloneWithAccountsOpens opens the directory of a server with users, both after
// a clean stop and after a crash.
func TestReleasedStandaloneWithAccountsOpens(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"stopped", "killed"} {
		t.Run(name, func(t *testing.T) {
			forEachRelease(t, "standalone", func(t *testing.T, files release) {
				dir := extract(t, files, name)
				for range 2 { // the second start reads what this version has written
					s := servertest.New(t, servertest.WithDataDir(dir), withLogin)
					checkEphemeral(t, s.URL())
					checkDurable(t, s.URL(), files)
					checkDecisions(t, s.URL(), files)
					checkAnswers(t, s.URL(), []answer{
						{"the history", "/rollcall/v1/history?service=carts&kind=removed", []string{`"ip":"127.13.9.11"`}},
					})
					if files.format >= 6 {
						checkAnswers(t, s.URL(), []answer{
							{"the audit trail", "/rollcall/v1/history?kind=audit&dataId=leaked.yaml", []string{`"leaked.yaml"`}},
						})
					}
					if files.format >= 8 {
						checkAnswers(t, s.URL(), []answer{{"a past problem", "/rollcall/v1/history/problems?since=1", []string{`"coupons"`}}})
					}
					s.Stop(t)
				}
			})
		})
	}
}

func TestReleasedBackupRestores(t *testing.T) { forEachRelease(t, "standalone", restoreBackup) }

func restoreBackup(t *testing.T, files release) {
	dir := t.TempDir()
	backup, err := fs.ReadFile(files, "backup")
	if err != nil {
		t.Fatal(err)
	}
	s := servertest.New(t, servertest.WithDataDir(dir), withLogin, func(c *server.Config) { c.Auth.AdminPassword = adminPassword })
	resp, err := http.Post(s.URL()+"/rollcall/v1/restore?"+login(t, s.URL(), "nacos", adminPassword).Encode(), "application/octet-stream", bytes.NewReader(backup))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		t.Fatalf("restore: %s %s", resp.Status, body)
	}
	checkDurable(t, s.URL(), files)
	s.Stop(t)
	checkDurable(t, servertest.New(t, servertest.WithDataDir(dir), withLogin).URL(), files)
}

// TestReleasedMembersOpen starts two of three members at new addresses, and lets an empty server
// join them. One was killed, and the other was stopped.
func TestReleasedMembersOpen(t *testing.T) { forEachRelease(t, "cluster", openMembers) }

func openMembers(t *testing.T, files release) {
	for _, base := range startMembers(t, files, func(*server.Config) {}, checkEphemeral) {
		checkDurable(t, base, files)
		checkDecisions(t, base, files)
	}
}

// startMembers starts a cluster with the directories of two members, and returns the URLs of all
// three. It calls onReady as soon as a member is ready.
func startMembers(t *testing.T, files release, configure servertest.Option, onReady func(t *testing.T, base string)) []string {
	t.Helper()
	dirs := []string{extract(t, files, "killed"), extract(t, files, "stopped"), t.TempDir()}
	withNextDir := func(c *server.Config) {
		c.DataDir = dirs[0]
		dirs = dirs[1:]
		// The cluster exists, so the empty server only joins.
		c.Cluster.Join = c.Cluster.Join[:2]
		c.Cluster.Expect = 0
	}
	var bases []string
	for _, s := range servertest.StartCluster(t, len(dirs), withNextDir, withLogin, configure) {
		s.WaitReady(t)
		bases = append(bases, s.URL())
		onReady(t, s.URL())
	}
	return bases
}

// release is a folder in the archive of a released version.
type release struct {
	fs.FS
	format int
}

// forEachRelease runs a test with a folder of each archive, in parallel.
func forEachRelease(t *testing.T, folder string, test func(*testing.T, release)) {
	t.Parallel()
	releases := []release{
		{archive(t, "released-1-accounts.zip", folder), 1},
		{archive(t, "released-2-accounts.zip", folder), 2},
	}
	for format := 3; format <= lastRecorded; format++ {
		releases = append(releases, recorded(t, format, strings.Replace(folder, "standalone", "primary", 1)))
	}
	for _, files := range releases {
		t.Run("format "+strconv.Itoa(files.format), func(t *testing.T) {
			t.Parallel()
			test(t, files)
		})
	}
}

// archive returns a folder of an archive in testdata.
func archive(t *testing.T, name, folder string) fs.FS {
	t.Helper()
	r, err := zip.OpenReader(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	files, err := fs.Sub(r, folder)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// extract copies a data directory out of the archive and returns its path.
func extract(t *testing.T, files fs.FS, name string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	data, err := fs.Sub(files, name)
	if err == nil {
		err = os.CopyFS(dir, data)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// withLogin turns authentication on, and probes and expiry off. Under the race detector, the logins
// with the stored hashes can take longer than an instance without heartbeats lasts.
func withLogin(c *server.Config) {
	c.Auth.Enabled = true
	c.Expiry.Expire = false
	c.Recovery.ReconnectTime = time.Hour
	c.Health.ProbeDeny = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
}

// login returns the parameter with a user's access token.
func login(t *testing.T, base, user, password string) url.Values {
	t.Helper()
	resp, err := http.PostForm(base+"/nacos/v1/auth/login", url.Values{"username": {user}, "password": {password}})
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var session struct{ AccessToken string }
	if err := json.NewDecoder(resp.Body).Decode(&session); err != nil || session.AccessToken == "" {
		t.Fatalf("log in as %s: %s, %v", user, resp.Status, err)
	}
	return url.Values{"accessToken": {session.AccessToken}}
}

// answer is a request of the administrator and the texts that its answer must contain.
type answer struct {
	what, path string
	want       []string
}

func checkAnswers(t *testing.T, base string, answers []answer) {
	t.Helper()
	admin := login(t, base, "nacos", adminPassword).Encode()
	for _, a := range answers {
		separator := "?"
		if strings.Contains(a.path, "?") {
			separator = "&"
		}
		got := get(t, base+a.path+separator+admin)
		for _, want := range a.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s: no %.200s in %.2000s", a.what, want, got)
			}
		}
	}
}

func checkEphemeral(t *testing.T, base string) {
	t.Helper()
	checkAnswers(t, base, []answer{
		{"an instance that an operator labelled", "/nacos/v1/ns/instance/list?serviceName=carts", []string{`"ip":"127.13.9.12"`, `"canary":"yes"`}},
		{"an instance that an operator disabled", "/nacos/v1/ns/catalog/instances?serviceName=carts&clusterName=DEFAULT&pageNo=1&pageSize=10", []string{
			`"ip":"127.13.9.10"`, `"enabled":false`, `"count":2`, // the third was deregistered
		}},
		{"an instance of a gRPC client", "/nacos/v1/ns/instance/list?serviceName=mail", []string{`"ip":"127.13.9.13","port":7001`}},
	})
}

// checkDecisions checks what a directory of format 3 has and its backup lacks. The server was started
// without the name of its site, so only the record of the settings has that.
func checkDecisions(t *testing.T, base string, files release) {
	t.Helper()
	if files.format < 3 {
		return
	}
	checkAnswers(t, base, []answer{
		{"a daily silence", "/rollcall/v1/silences", []string{`"namespace":"staging"`, `"daily":"22:00-06:00","zone":"Asia/Shanghai"`, `stopped at night`}},
		{"the settings in force", "/rollcall/v1/settings", []string{`"recorded":true`, `"name":"site","inForce":"east"`}},
		{"the weight of an instance of a gRPC client", "/nacos/v1/ns/instance/list?serviceName=mail", []string{`"weight":7.0`}},
	})
	if files.format >= 6 {
		checkAnswers(t, base, []answer{
			{"the entries of a port", "/nacos/v1/ns/instance/list?serviceName=stock", []string{`"protocol":"dubbo"`, `"protocol":"tri"`}},
		})
	}
	if files.format >= 8 {
		checkSessions(t, base, files)
	}
	if list := get(t, base+"/rollcall/v1/silences?"+login(t, base, "nacos", adminPassword).Encode()); strings.Contains(list, "ended early") {
		t.Errorf("a silence that was ended is back: %s", list)
	}
}

// checkSessions checks that a logout has ended its session, and no other.
func checkSessions(t *testing.T, base string, files release) {
	t.Helper()
	if info, err := fs.Stat(files, "session-open"); err == nil && time.Since(info.ModTime()) > 364*24*time.Hour {
		t.Log("the sessions are not checked, because they expire after a year; record.sh renews them")
		return
	}
	for name, want := range map[string]int{"session-open": http.StatusOK, "session-ended": http.StatusForbidden} {
		token, err := fs.ReadFile(files, name)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.Get(base + "/nacos/v1/ns/instance/list?serviceName=ledger&accessToken=" + string(token))
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s gets status %d, want %d", name, resp.StatusCode, want)
		}
	}
}

// checkConfigurations checks contents, attributes, versions and gray releases. Old versions of
// deleted keys are left out, because they expire.
func checkConfigurations(t *testing.T, base string) {
	t.Helper()
	const (
		read   = "/nacos/v1/cs/configs?"
		orders = "tenant=staging&group=shop&dataId=orders.yaml"
	)
	checkAnswers(t, base, []answer{
		{"a configuration after a rollback", read + "show=all&" + orders, []string{`"content":"pool: 10\n"`, `"appName":"shop"`, `"desc":"订单"`, `"configTags":"a,b"`}},
		{"a gray release for addresses", read + "beta=true&" + orders, []string{`"content":"pool: 30\n"`, `"betaIps":"127.13.9.30"`}},
		{"an old version", "/rollcall/v1/config?namespace=staging&group=shop&dataId=orders.yaml&version=2", []string{`pool: 20`, `second`}},
		{"an encrypted configuration", read + "show=all&group=G&dataId=cipher-aes-db", []string{`"content":"c2VjcmV0"`, `"encryptedDataKey":"a2V5"`}},
		{"a configuration from git with a gray release", "/rollcall/v1/config?group=G&dataId=a.properties", []string{`a=1`, `"source":"repo"`, `"percent":25`}},
		{"a configuration that was stored in parts", read + "group=DEFAULT_GROUP&dataId=large.txt", []string{strings.Repeat("key = value\n", 100_000)}},
	})
}

// checkDurable checks the durable data, and that each credential has the rights that it had.
func checkDurable(t *testing.T, base string, files release) {
	t.Helper()
	if state := get(t, base+"/nacos/v1/console/server/state"); !strings.Contains(state, `"version":"1.4.8"`) {
		t.Errorf("data of a release before v0.6.0 must keep nacos-generation 1: %s", state)
	}
	if files.format >= 2 {
		checkConfigurations(t, base)
	}
	if files.format >= 3 {
		const instance = "/nacos/v1/ns/instance?serviceName=ledger&port=5432&ephemeral=false&ip="
		checkAnswers(t, base, []answer{
			{"an instance of a drained host", instance + "127.13.9.21", []string{`"weight":0.0`}},
			{"an instance with an operator's weight", instance + "127.13.9.22", []string{`"weight":3.0`}},
		})
	}
	if files.format >= 4 {
		checkAnswers(t, base, []answer{
			{"a machine in maintenance", "/rollcall/v1/maintenance", []string{`127.13.9.23`, `new disk`}},
			{"an application that must run", "/rollcall/v1/must-run", []string{`"ledger"`}},
		})
	}
	if files.format >= 6 {
		checkAnswers(t, base, []answer{
			{"an erased version", "/rollcall/v1/config/versions?group=DEFAULT_GROUP&dataId=leaked.yaml", []string{`"erased"`}},
		})
	}
	if files.format >= 8 {
		checkAnswers(t, base, []answer{{"a network in maintenance", "/rollcall/v1/maintenance", []string{`127.13.8.0/24`, `laptops`}}})
	}
	if files.format >= 9 {
		checkAnswers(t, base, []answer{
			{"a sealed value", "/rollcall/v1/config?dataId=sealed.yaml", []string{`password: SEALED(v1.`}},
			{"the key that opens it", configPath + "sealed.yaml", []string{`password: hunter2`}},
			{"the base of a hotfix", "/rollcall/v1/export", []string{`"source":"shop","last":2,"versions":2,"bases":{"list":[{"origin":"apply","version":1}]}`}},
		})
	}
	const (
		list   = "/nacos/v1/ns/instance/list?serviceName="
		orders = list + "shop@@orders"
		db     = list + "db&namespaceId=staging"
	)
	checkAnswers(t, base, []answer{
		{"a drained instance", orders, []string{`"ip":"127.13.9.1","port":8080`, `"weight":0.0`, `"metadata":{"zone":"a"}`}},
		{"a deregistered instance", "/nacos/v1/ns/catalog/instances?serviceName=shop@@orders&clusterName=DEFAULT&pageNo=1&pageSize=10", []string{`"count":1`}},
		{"an instance in a namespace", db, []string{`"ip":"::1","port":3306`, `"metadata":{"名":"值"}`}},
		{"an instance after the snapshot", list + "providers:org.example.shop.OrderService:1.0.0:blue&namespaceId=staging", []string{`"port":20880`}},
		{"service settings", "/nacos/v1/ns/service?serviceName=shop@@orders", []string{`"protectThreshold":0.6`, `"metadata":{"team":"a"}`}},
		{"probe settings", "/nacos/v1/ns/catalog/service?serviceName=shop@@orders", []string{`"type":"HTTP","path":"/health"`, `"expectedResponseCode":204`}},
		{"namespaces", "/nacos/v1/console/namespaces", []string{`"namespace":"staging","namespaceShowName":"Staging"`}},
		{"switches", "/nacos/v1/ns/operator/switches", []string{`"checkTimes":5`}},
		{"certificates", "/rollcall/v1/certificates", []string{`CN=billing`, `"alice"`}},
	})
	var secrets struct{ Token, DeletedToken, KeyID, KeySecret string }
	text, err := fs.ReadFile(files, "credentials.json")
	if err == nil {
		err = json.Unmarshal(text, &secrets)
	}
	if err != nil {
		t.Fatal(err)
	}
	signed := strconv.FormatInt(time.Now().UnixMilli(), 10) + "@@DEFAULT_GROUP@@db"
	mac := hmac.New(sha1.New, []byte(secrets.KeySecret))
	mac.Write([]byte(signed))
	for _, c := range []struct {
		who         string
		credentials url.Values
		orders, db  int // the status of each look-up
	}{
		{"nobody", nil, 403, 403},
		{"a user in the snapshot", login(t, base, "alice", "password of alice"), 403, 200},
		{"a user after the snapshot", login(t, base, "bob", "password of bob 1"), 200, 403},
		{"a token", url.Values{"accessToken": {secrets.Token}}, 200, 403},
		{"a deleted token", url.Values{"accessToken": {secrets.DeletedToken}}, 403, 403},
		{"an access key", url.Values{"ak": {secrets.KeyID}, "data": {signed}, "signature": {base64.StdEncoding.EncodeToString(mac.Sum(nil))}}, 403, 200},
	} {
		for path, want := range map[string]int{orders: c.orders, db: c.db} {
			resp, err := http.Get(base + path + "&" + c.credentials.Encode())
			if err != nil {
				t.Fatal(err)
			}
			_ = resp.Body.Close()
			if resp.StatusCode != want {
				t.Errorf("%s gets status %d for %s, want %d", c.who, resp.StatusCode, path, want)
			}
		}
	}
}
