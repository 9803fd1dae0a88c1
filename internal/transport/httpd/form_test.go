package httpd_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"mime/multipart"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

const multipartForm = "Content-Type: multipart/form-data; boundary=X"

// parts returns a multipart body with fields, which are pairs of name and value.
func parts(t testing.TB, fields ...[2]string) string {
	t.Helper()
	var b bytes.Buffer
	w := multipart.NewWriter(&b)
	if err := w.SetBoundary("X"); err != nil {
		t.Fatal(err)
	}
	for _, f := range fields {
		if err := w.WriteField(f[0], f[1]); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// formServer starts a server that echoes parameters at /v1/ns/echo, where multipart bodies
// are not parsed, and at /v2/echo, where they are.
func formServer(t testing.TB, cfg httpd.Config) (address string) {
	t.Helper()
	methods := []string{"POST", "PUT", "PATCH", "DELETE"}
	groups := append(httpapitest.Groups(), httpd.Group{
		Prefix: "/v2", NoRoute: httpd.NotFound, WrongMethod: httpd.MethodNotSupported,
	})
	router, err := httpd.NewRouter(cfg.ContextPath, httpd.Hooks{}, groups, []httpd.Route{
		{Methods: methods, Path: "/v1/ns/echo", Handler: echo, Resource: httpd.Open, Action: httpd.Read},
		{Methods: methods, Path: "/rollcall/v1/echo", Handler: echo, Resource: httpd.Open, Action: httpd.Read},
		{Methods: methods, Path: "/v2/echo", Handler: echo, Resource: httpd.Open, Action: httpd.Read},
	})
	if err != nil {
		t.Fatal(err)
	}
	server, err := httpd.New(cfg, cfg.OwnBudget(), router, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return httpapitest.Start(t, server)
}

// TestMultipart checks that multipart bodies are parsed in all APIs, as in Nacos 2.x.
func TestMultipart(t *testing.T) {
	cfg := httpd.DefaultConfig()
	cfg.MaxBodyBytes = 256 << 10
	cfg.MaxBodyMemory = 512 << 10
	address := formServer(t, cfg)
	large := strings.Repeat("v", 100<<10)
	many := make([][2]string, 1025)
	for i := range many {
		many[i] = [2]string{fmt.Sprint("n", i), "v"}
	}
	file := "--X\r\nContent-Disposition: form-data; name=\"f\"; filename=\"a.txt\"\r\n\r\nx\r\n--X--\r\n"
	for _, tt := range []struct {
		name, target, contentType, body string
		status                          int
		want                            string // within the answer
	}{
		{"fields", "/v2/echo?a=1", multipartForm, parts(t, [2]string{"a", "2"}, [2]string{"b", "中 %41+"}), 200, "a=1\na=2\nb=中 %41+\n"},
		{"no fields", "/v2/echo?a=1", multipartForm, parts(t), 200, "a=1\n"},
		{"invalid UTF-8", "/v2/echo", multipartForm, parts(t, [2]string{"a", "\xff"}), 200, "a=\ufffd\n"},
		{"another spelling", "/v2/echo", "Content-Type: Multipart/Form-Data;boundary=\"X\"", parts(t, [2]string{"a", "1"}), 200, "a=1\n"},
		{"a large field", "/v2/echo", multipartForm, parts(t, [2]string{"a", large}), 200, "a=" + large + "\n"},
		{"no boundary", "/v2/echo", "Content-Type: multipart/form-data", parts(t), 400, "names no boundary"},
		{"not a multipart body", "/v2/echo", multipartForm, "a=1", 400, "is malformed"},
		{"cut off", "/v2/echo", multipartForm, parts(t, [2]string{"a", "1"})[:50], 400, "is malformed"},
		{"no name", "/v2/echo", multipartForm, "--X\r\nContent-Type: text/plain\r\n\r\nx\r\n--X--\r\n", 400, "has no name"},
		{"a file", "/v2/echo", multipartForm, file, 400, "contains a file"},
		{"GO-2023-1705: many fields", "/v2/echo", multipartForm, parts(t, many...), 400, "too many parts"},
		{"1.x with a query", "/v1/ns/echo?a=1", multipartForm, parts(t, [2]string{"b", "1"}), 200, "a=1\nb=1\n"},
		{"1.x without a query", "/v1/ns/echo", multipartForm, parts(t, [2]string{"b", "1"}), 200, "b=1\n"},
	} {
		for _, method := range []string{"POST", "PUT", "PATCH", "DELETE"} {
			got := dial(t, address).ask(withBody(method, tt.target, tt.body, tt.contentType))
			if got.StatusCode != tt.status || !strings.Contains(got.body, tt.want) || tt.status == 200 && got.body != tt.want {
				t.Errorf("%s, %s: %d %.200q, want %d %.200q", tt.name, method, got.StatusCode, got.body, tt.status, tt.want)
			}
		}
	}
}

// TestMultipartMemory checks that a large multipart body counts twice towards the memory
// limit: once for the body and once for the parsed fields.
func TestMultipartMemory(t *testing.T) {
	cfg := httpd.DefaultConfig()
	cfg.MaxBodyBytes = 256 << 10
	cfg.MaxBodyMemory = 256 << 10
	got := dial(t, formServer(t, cfg)).ask(withBody("POST", "/v2/echo", parts(t, [2]string{"a", strings.Repeat("v", 200<<10)}), multipartForm))
	if got.StatusCode != 503 {
		t.Errorf("%d %.200q, want 503", got.StatusCode, got.body)
	}
}

// TestCompressedBody checks that the operator API refuses a compressed body, and that Nacos's API
// ignores Content-Encoding. Java 1.3.1 and 1.3.2 name gzip there for plain forms.
func TestCompressedBody(t *testing.T) {
	address := formServer(t, httpd.DefaultConfig())
	for coding, status := range map[string]int{
		"gzip": 415, "GZIP": 415, "x-gzip": 415, "deflate": 415, "br": 415, "zstd": 415, "identity, gzip": 415,
		"UTF-8": 200, "utf-8": 200, "GBK": 200, "identity": 200, "": 200,
	} {
		for _, target := range []string{"/nacos/v1/ns/echo", "/v2/echo"} {
			if got := dial(t, address).ask(withBody("PUT", target, "a=1", "Content-Encoding: "+coding)); got.StatusCode != 200 || got.body != "a=1\n" {
				t.Errorf("%s with %q: %d %q, want the form", target, coding, got.StatusCode, got.body)
			}
		}
		got := dial(t, address).ask(withBody("POST", "/rollcall/v1/echo", "a=1", "Content-Encoding: "+coding))
		if got.StatusCode != status || status == 200 && got.body != "a=1\n" || status != 200 && !strings.Contains(got.body, "without Content-Encoding") {
			t.Errorf("%q: %d %q, want %d", coding, got.StatusCode, got.body, status)
		}
	}
	if got := dial(t, address).ask(request("POST", "/rollcall/v1/echo?a=1", "Content-Encoding: gzip")); got.StatusCode != 200 {
		t.Errorf("without a body: %d %q", got.StatusCode, got.body)
	}
}

// FuzzMultipart checks that every multipart body gets an answer, 200 or 400.
func FuzzMultipart(f *testing.F) {
	f.Add(parts(f, [2]string{"a", "1"}, [2]string{"b", "\xff"}))
	f.Add("--X\r\nContent-Disposition: form-data; name=\"a\"\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n=41\r\n--X--")
	f.Add("--X--")
	address := formServer(f, httpd.DefaultConfig())
	f.Fuzz(func(t *testing.T, body string) {
		if got := dial(t, address).ask(withBody("POST", "/v2/echo", body, multipartForm)); got.StatusCode != 200 && got.StatusCode != 400 {
			t.Errorf("%d %q", got.StatusCode, got.body)
		}
	})
}
