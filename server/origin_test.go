package server_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
	"github.com/rollcall-registry/rollcall/servertest"
)

func TestEveryChangeRefusesOtherOrigins(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAuth)
	token := loginAs(t, s, "nacos", adminPassword)
	for _, route := range s.Routes() {
		isChange := route.Action == httpd.Write && route.Methods[0] != http.MethodGet
		if !isChange || !strings.HasPrefix(route.Path, "/rollcall/v1/") {
			continue
		}
		req, err := http.NewRequestWithContext(t.Context(), route.Methods[0], s.URL()+route.Path, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+token)
		req.Header.Set("Origin", "http://a.example")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body) // an incomplete text fails below
		_ = resp.Body.Close()
		if resp.StatusCode != http.StatusForbidden || !strings.Contains(string(body), "cross-site") {
			t.Errorf("%s %s has status %d and %s, want a refusal: wrap its handler in opswire.Serve", route.Methods[0], route.Path, resp.StatusCode, body)
		}
	}
}
