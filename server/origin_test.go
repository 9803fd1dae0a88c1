package server_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

const hutoolAgent = "Mozilla/5.0 (Windows NT 10.0; WOW64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/75.0.3770.142 Safari/537.36 Hutool"

// askAt sends a request without a body. headers are pairs of names and values, and may include Host.
func askAt(t *testing.T, method, url string, headers ...string) (status int, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	req.Host = req.Header.Get("Host")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

func TestEveryRouteRefusesPages(t *testing.T) {
	t.Parallel()
	for mode, option := range map[string]servertest.Option{
		"off":       func(*server.Config) {},
		"anonymous": withAnonymous,
		"on":        withAuth,
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			s := servertest.New(t, option)
			var token string
			if mode != "off" {
				token = loginAs(t, s, "nacos", adminPassword)
			}
			for _, route := range s.Routes() {
				pages := map[string][]string{"a script": {"Sec-Fetch-Site", "same-site", "Sec-Fetch-Dest", "empty"}}
				method := route.Methods[0]
				if mode == "off" { // with logins, such a page has no credentials
					pages["a pointed name"] = []string{"Host", "a.example", "Accept-Language", "en", "Connection", "keep-alive"}
					if method != http.MethodGet && method != http.MethodHead {
						pages["a pointed name"] = append(pages["a pointed name"], "Origin", "http://a.example")
					}
				}
				if !route.Linked {
					pages["plain HTTP"] = []string{"Origin", "http://a.example"}
					pages["a link"] = []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "document"}
				}
				for page, headers := range pages {
					status, body := askAt(t, method, s.URL()+route.Path, append(headers, "Authorization", "Bearer "+token)...)
					isExplained := method == http.MethodHead || strings.Contains(body, "cross-site") || strings.Contains(body, "only on loopback")
					if status != http.StatusForbidden || !isExplained {
						t.Errorf("%s: %s %s has status %d and %s, want a refusal", page, method, route.Path, status, body)
					}
				}
			}
		})
	}
}

// Over plain HTTP, the GET of an image has nothing that names its page.
func TestImagesChangeNothing(t *testing.T) {
	t.Parallel()
	s := servertest.New(t)
	const (
		lookUp      = "/v1/ns/instance/list?serviceName=orders&udpPort=9&clientIP=127.0.0.1"
		subscribers = "/v1/ns/service/subscribers?serviceName=DEFAULT_GROUP@@orders"
		reset       = "/v1/ns/operator/push/state?reset=true"
	)
	for _, tt := range []struct {
		headers   []string
		isChanged bool
	}{
		{[]string{"Priority", "u=5"}, false},
		{nil, true},
	} {
		headers := append(tt.headers, "User-Agent", "Nacos-Java-Client:v1.4.8")
		status, body := askAt(t, "GET", s.URL()+lookUp, headers...)
		want(t, "a look-up", status, body, 200)
		if _, body := askAt(t, "GET", s.URL()+subscribers); strings.Contains(body, "127.0.0.1") != tt.isChanged {
			t.Errorf("%q: the subscribers are %s", tt.headers, body)
		}
		if _, body := askAt(t, "GET", s.URL()+reset, headers...); strings.Contains(body, `"reset":true`) != tt.isChanged {
			t.Errorf("%q: the answer to a reset is %s", tt.headers, body)
		}
	}
}
