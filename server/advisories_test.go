package server_test

import (
	"encoding/base64"
	"io"
	"net"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/rollcall-registry/rollcall/servertest"
)

// forged returns a token for the administrator that is signed with a key.
func forged(t *testing.T, method jwt.SigningMethod, key any) string {
	t.Helper()
	token, err := jwt.NewWithClaims(method, jwt.MapClaims{"sub": "nacos", "exp": time.Now().Add(time.Hour).Unix(), "gen": 1}).SignedString(key)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// TestPublishedAdvisories sends what published reports about the authentication of Nacos
// describe, and checks that Rollcall refuses each request with the expected answer. The names
// begin with the number of the advisory, or of the issue in alibaba/nacos.
func TestPublishedAdvisories(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAuth)
	admin := loginAs(t, s, "nacos", adminPassword)
	status, body := as(t, s, admin, "POST", "/rollcall/v1/users", url.Values{"name": {"eve"}, "password": {"eve-has-a-password"}})
	want(t, "create a user", status, body, 200)
	eve := loginAs(t, s, "eve", "eve-has-a-password")

	// bystander stands for an internal server that a request tries to reach through Rollcall.
	bystander, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer bystander.Close()
	address := bystander.Addr().String()
	_, port, _ := net.SplitHostPort(address)

	// The key that Nacos shipped until 2.2.0. Its decoder ignores the last of the 69 characters.
	shipped, err := base64.StdEncoding.DecodeString("SecretKey01234567890123456789012345678901234567890123456789012345678")
	if err != nil {
		t.Fatal(err)
	}
	const users, newUser = "/nacos/v1/auth/users?pageNo=1&pageSize=9", "?username=mallory&password=mallory-has-one"
	for _, tt := range []struct {
		name, method, target, header string
		status                       int
		text                         string // part of the body
	}{
		{"CVE-2021-29441: user agent of a server, users", "GET", users, "User-Agent: Nacos-Server", 403, "unknown user!"},
		{"CVE-2021-29441: user agent of a server, new user", "POST", "/nacos/v1/auth/users" + newUser, "User-Agent: Nacos-Server", 403, "unknown user!"},
		{"#4701: trailing slash", "POST", "/nacos/v1/auth/users/" + newUser, "serverIdentity: x", 403, "unknown user!"},
		{"#4701: two slashes", "POST", "/nacos/v1/auth//users" + newUser, "serverIdentity: x", 500, "malicious String"},
		{"#4701: path parameter", "POST", "/nacos/v1/auth/users;x=1" + newUser, "serverIdentity: x", 500, "malicious String"},
		{"#4701: encoded dot", "POST", "/nacos/v1/auth/%2e/users" + newUser, "serverIdentity: x", 500, "not normalized"},
		{"#4701: parent folder", "POST", "/nacos/v1/auth/login/../users" + newUser, "serverIdentity: x", 500, "not normalized"},
		{"#4701: other letter case", "POST", "/nacos/v1/auth/Users" + newUser, "serverIdentity: x", 404, ""},
		{"#14103: shipped server identity", "GET", users + "&accessToken=", "serverIdentity: security", 403, "unknown user!"},
		{"NVDB-CNVDB-2023674205: shipped signing key", "GET", users + "&accessToken=" + forged(t, jwt.SigningMethodHS256, shipped), "X: y", 403, "token invalid!"},
		{"#13697: empty signing key", "GET", users + "&accessToken=" + forged(t, jwt.SigningMethodHS256, []byte{}), "X: y", 403, "token invalid!"},
		{"unsigned token", "GET", users + "&accessToken=" + forged(t, jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType), "X: y", 403, "token invalid!"},
		{"CVE-2021-29442: SQL", "GET", "/nacos/v1/cs/ops/derby?sql=select%20*%20from%20users", "User-Agent: Nacos-Server", 404, ""},
		{"CVE-2021-29442: import of SQL", "POST", "/nacos/v1/cs/ops/data/removal", "User-Agent: Nacos-Server", 404, ""},
		{"#9732: namespaces of 1.x", "POST", "/nacos/v1/console/namespaces?customNamespaceId=&namespaceName=mallory", "X: y", 403, "unknown user!"},
		{"#9732: namespaces of 2.x", "POST", "/nacos/v2/console/namespace?namespaceId=mallory&namespaceName=mallory", "X: y", 403, "user not found!"},
		{"first administrator of 2.x", "POST", "/nacos/v1/auth/users/admin?password=mallory-has-one", "X: y", 200, `{"code":409,"message":"have admin user cannot use it","data":"have admin user cannot use it"}`},
		{"first administrator of 3.x", "POST", "/nacos/v3/auth/user/admin?password=mallory-has-one", "X: y", 200, `{"code":409,"message":"have admin user cannot use it.","data":null}`},
		{"#10403: password of the administrator", "PUT", "/nacos/v1/auth/users?username=nacos&newPassword=mallory-has-one", "accessToken: " + eve, 403, "authorization failed!"},
		{"#9577: answer of a login that was edited", "GET", users + "&globalAdmin=true", "accessToken: " + eve, 403, "authorization failed!"},
		{"default password", "POST", "/nacos/v1/auth/users/login?username=nacos&password=nacos", "X: y", 403, "user not found!"},
		{"#14862: password of users from a directory service", "POST", "/nacos/v1/auth/users/login?username=eve&password=nacos", "X: y", 403, "user not found!"},
		{"probes of any address", "POST", "/nacos/v1/ns/instance?serviceName=a&ephemeral=false&ip=127.0.0.1&port=" + port, "X: y", 403, "unknown user!"},
		{"request to another server", "GET", "/nacos/v1/ns/operator/metrics?server=" + address, "X: y", 200, `"status":"UP"`},
		{"members that a stranger names", "POST", "/nacos/v1/core/cluster/server/leave?server=" + address, "X: y", 200, ""},
	} {
		status, body := request(t, s, tt.method, tt.target, tt.header, "Content-Length: 0")
		if status != tt.status || !strings.Contains(body, tt.text) {
			t.Errorf("%s: %s %s: %d %s, want %d and %q", tt.name, tt.method, tt.target, status, body, tt.status, tt.text)
		}
	}

	// CNVD-2023-45001: the Raft port of Nacos runs objects that it is sent. A standalone server
	// has no such port, and its other ports take the beginning of such a message for bad HTTP.
	conn, err := net.Dial("tcp", s.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, "\x02\x01\x01\x00\x01\x01\x00\x00\x00\x01\x01\x00\x00\x13\x88\x00\x00\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if answer, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(answer), "HTTP/1.1 400") {
		t.Errorf("a message of the Raft protocol of Nacos: %q, %v", answer, err)
	}

	if _, body := as(t, s, admin, "GET", "/rollcall/v1/users", nil); strings.Contains(body, "mallory") || strings.Count(body, `"name"`) != 2 {
		t.Errorf("the users have changed: %s", body)
	}
	if _, body := as(t, s, admin, "GET", "/rollcall/v1/namespaces", nil); strings.Contains(body, "mallory") {
		t.Errorf("the namespaces have changed: %s", body)
	}
	if _, body := as(t, s, admin, "GET", users, nil); strings.Contains(body, "$2a$") {
		t.Errorf("the list of users has the hashes of their passwords: %s", body)
	}
	// Connections are accepted in order, so that of the test is the first if there was no other.
	own, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	first, err := bystander.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if first.RemoteAddr().String() != own.LocalAddr().String() {
		t.Errorf("the server connected to an address that a request named")
	}
}
