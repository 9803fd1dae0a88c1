package server_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

// request sends a request with an unmodified target; the net/http client would normalize
// the path.
func request(t *testing.T, s *servertest.Server, method, target string, headers ...string) (status int, body string) {
	t.Helper()
	conn, err := net.Dial("tcp", s.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: x\r\nConnection: close\r\n%s\r\n", method, target, strings.Join(append(headers, ""), "\r\n")); err != nil {
		t.Fatal(err)
	}
	answer, err := io.ReadAll(conn)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Sscanf(string(answer), "HTTP/1.1 %d", &status); err != nil {
		t.Fatalf("%s %s: %q", method, target, answer)
	}
	_, after, _ := bytes.Cut(answer, []byte("\r\n\r\n"))
	return status, string(after)
}

// oddPaths returns other spellings of a path, which an access check that compares text
// might miss.
func oddPaths(path string) []string {
	at := strings.LastIndex(path, "/")
	folder := path[:at]
	name := path[at+1:]
	encoded := fmt.Sprintf("%%%02x%s", name[0], name[1:])
	return []string{
		path + "/", folder + "//" + name, "/" + path, path + ";x=1", folder + ";x=1/" + name, folder + "/./" + name, folder + "/%2e/" + name,
		folder + "/x/../" + name, folder + "/x/%2e%2e/" + name, folder + "/" + encoded, folder + "/" + strings.ToUpper(name), folder + "%2f" + name,
		strings.Replace(path, "/nacos", "", 1), strings.Replace(path, "/nacos", "/NACOS", 1), path + "%00", path + "%20", path + ".json",
		"http://other.example" + path,
	}
}

// TestOddPathsOpenNothing checks that no unusual spelling of a path bypasses the access
// check, without a login and with a wrong password.
func TestOddPathsOpenNothing(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAuth)
	admin := loginAs(t, s, "nacos", adminPassword)
	status, body := as(t, s, admin, "POST", "/nacos/v1/ns/instance", url.Values{"serviceName": {"orders"}, "ip": {"10.9.8.7"}, "port": {"80"}, "ephemeral": {"false"}}) // which needs no heartbeats
	want(t, "register", status, body, 200)
	for _, path := range []string{"/nacos/v1/ns/instance/list", "/nacos/v3/client/ns/instance/list", "/nacos/v1/ns/api/srvIPXT"} {
		query := "?serviceName=orders&dom=orders"
		if _, body := request(t, s, "GET", path+query, "accessToken: "+admin); !strings.Contains(body, "10.9.8.7") {
			t.Fatalf("%s does not list the instance to the administrator: %s", path, body)
		}
		for _, odd := range oddPaths(path) {
			for _, header := range []string{"X: y", "User-Agent: Nacos-Server", "User-Agent: Nacos-Server:v1.4.8", "serverIdentity: security", "X-Forwarded-For: 127.0.0.1"} {
				if status, body := request(t, s, "GET", odd+query, header); status == 200 || strings.Contains(body, "10.9.8.7") {
					t.Errorf("GET %s with %q and no login: %d %s", odd, header, status, body)
				}
			}
		}
	}
	for _, path := range []string{"/nacos/v1/auth/login", "/nacos/v1/auth/users/login", "/nacos/v3/auth/user/login", "/rollcall/v1/login"} {
		for _, odd := range oddPaths(path) {
			if status, body := request(t, s, "POST", odd+"?username=nacos&password=guess", "Content-Length: 0"); status == 200 || strings.Contains(body, "accessToken") {
				t.Errorf("POST %s with a wrong password: %d %s", odd, status, body)
			}
		}
	}
}

// TestUnknownFieldsSetNoRights checks that extra fields in a request do not grant rights.
func TestUnknownFieldsSetNoRights(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAuth)
	admin := loginAs(t, s, "nacos", adminPassword)
	extra := url.Values{
		"name": {"eve"}, "username": {"eve"}, "password": {"eve-has-a-password"}, "admin": {"true"}, "globalAdmin": {"true"}, "role": {"ROLE_ADMIN"},
		"roles": {"ROLE_ADMIN"}, "generation": {"9"}, "hash": {"x"},
	}
	status, body := as(t, s, admin, "POST", "/rollcall/v1/users", extra)
	want(t, "create a user", status, body, 200)
	eve := loginAs(t, s, "eve", "eve-has-a-password")
	status, body = as(t, s, eve, "GET", "/rollcall/v1/users", nil)
	want(t, "list users as the new user", status, body, 403)

	// Users may change only their own password.
	status, body = as(t, s, eve, "PUT", "/nacos/v1/auth/users", url.Values{"username": {"nacos"}, "newPassword": {"taken over by eve"}})
	want(t, "change the administrator's password", status, body, 403)
	status, body = as(t, s, eve, "PUT", "/rollcall/v1/users/nacos/password?username=eve", url.Values{"username": {"eve"}, "password": {"taken over by eve"}})
	want(t, "change it with another name in the parameters", status, body, 403)
	status, body = as(t, s, eve, "PUT", "/nacos/v1/auth/users?username=eve", url.Values{"username": {"nacos"}, "oldPassword": {"eve-has-a-password"}, "newPassword": {"eve-has-another"}})
	want(t, "change the own password, with a second name in the form", status, body, 200)
	loginAs(t, s, "nacos", adminPassword)
	loginAs(t, s, "eve", "eve-has-another")
	status, body = as(t, s, eve, "GET", "/rollcall/v1/self", nil)
	want(t, "a session from before the new password", status, body, 403)
}

// TestUDPSubscriptionNeedsTheRight checks that only clients with read permission for a
// service are subscribed to its UDP pushes.
func TestUDPSubscriptionNeedsTheRight(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAuth)
	visitors := newVisitors(t, s)
	admin := visitors[len(visitors)-1].token
	for _, v := range visitors {
		packets, err := net.ListenPacket("udp", "127.0.0.1:0") // packets go to a socket of this test
		if err != nil {
			t.Fatal(err)
		}
		defer packets.Close()
		port := packets.LocalAddr().(*net.UDPAddr).Port
		for _, path := range []string{"/nacos/v1/ns/instance/list", "/nacos/v1/ns/api/srvIPXT"} {
			req, err := http.NewRequestWithContext(t.Context(), "GET", fmt.Sprintf("%s%s?namespaceId=dev&serviceName=orders&dom=orders&udpPort=%d", s.URL(), path, port), nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("User-Agent", "Nacos-Java-Client:v1.4.8")
			req.Header.Set("accessToken", v.token)
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
		}
		_, body := as(t, s, admin, "GET", "/rollcall/v1/subscribers?namespace=dev&service=orders", nil)
		if got, want := strings.Contains(body, fmt.Sprintf(":%d\"", port)), strings.IndexByte("rwA", v.letter) >= 0; got != want {
			t.Errorf("%c is a subscriber: %v, want %v; %s", v.letter, got, want, body)
		}
	}
}
