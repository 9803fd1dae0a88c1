package server_test

import (
	"bytes"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

// expectAnswer sends a request to a server, and checks the status and a part of the body.
func expectAnswer(t *testing.T, req *http.Request, status int, text string) {
	t.Helper()
	req.RequestURI = ""
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != status || !strings.Contains(string(body), text) {
		t.Errorf("%s %s: got %d %.200s, want %d and %q", req.Method, req.URL.Path, resp.StatusCode, body, status, text)
	}
}

func TestPrometheusWithBasicAuth(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAuth)
	for _, test := range []struct {
		path, password string
		status         int
		text           string
	}{
		{"/nacos/prometheus", adminPassword, 200, "[]"},
		{"/nacos/prometheus/namespaceId/dev/service/web", adminPassword, 200, "[]"},
		{"/nacos/prometheus", "wrong", 403, "wrong password"},
		{"/rollcall/v1/services", adminPassword, 403, ""},
	} {
		req := httptest.NewRequest(http.MethodGet, s.URL()+test.path, nil)
		req.SetBasicAuth("nacos", test.password)
		expectAnswer(t, req, test.status, test.text)
	}
}

func TestMissingServiceHasTheWordsOfBothVersions(t *testing.T) {
	t.Parallel()
	s := servertest.New(t)
	for _, words := range []string{"service DEFAULT_GROUP@@web is not found!", "service not found, namespace: dev"} {
		expectAnswer(t, httptest.NewRequest(http.MethodGet, s.URL()+"/nacos/v1/ns/service?namespaceId=dev&serviceName=web", nil), 400, words)
	}
}

func TestMetricsHaveTheFailedHeartbeatsOfNacos(t *testing.T) {
	t.Parallel()
	req := httptest.NewRequest(http.MethodGet, servertest.New(t).URL()+"/nacos/actuator/prometheus", nil)
	expectAnswer(t, req, 200, `nacos_exception_total{module="naming",name="leaderSendBeatFailed"} 0`)
}

func TestV1ReadsMultipartForms(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAuth)
	for path, want := range map[string]string{
		"/nacos/v1/auth/login":          "accessToken",
		"/nacos/v1/ns/instance":         "ok",
		"/nacos/v1/cs/configs/listener": "a%02G%01",
	} {
		var body bytes.Buffer
		form := multipart.NewWriter(&body)
		for name, value := range map[string]string{
			"username": "nacos", "password": adminPassword, "serviceName": "a", "ip": "127.0.0.1", "port": "1", "Listening-Configs": "a\x02G\x02x\x01",
		} {
			_ = form.WriteField(name, value)
		}
		_ = form.Close()
		req := httptest.NewRequest(http.MethodPost, s.URL()+path, &body)
		req.Header.Set("Content-Type", form.FormDataContentType())
		req.Header.Set("Long-Pulling-Timeout", "30000")
		expectAnswer(t, req, 200, want)
	}
}

func TestInitScriptGetsOneAnswerWithAndWithoutALogin(t *testing.T) {
	t.Parallel()
	for _, s := range []*servertest.Server{servertest.New(t), servertest.New(t, withAuth)} {
		for _, path := range []string{"/nacos/v1/auth/users/admin", "/nacos/v3/auth/user/admin"} {
			expectAnswer(t, httptest.NewRequest(http.MethodPost, s.URL()+path+"?password=nacos", nil), 200, `"code":409`)
		}
	}
}
