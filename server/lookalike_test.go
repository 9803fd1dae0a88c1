package server_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

// TestNamespacesThatLookAlike checks that a user who may write the namespace dev cannot write
// another one by spelling it in an unusual way, or by naming two.
func TestNamespacesThatLookAlike(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAuth)
	visitors := newVisitors(t, s)
	writer := visitors[2].token
	admin := visitors[len(visitors)-1].token
	accepted := 0
	for _, path := range []string{"/nacos/v1/ns/instance", "/nacos/v3/client/ns/instance"} {
		for n, spelling := range []struct{ query, form string }{
			{"namespaceId=dev", ""},
			{"namespaceId=dev2", ""},
			{"namespaceId=DEV", ""},
			{"namespaceId=d%D0%B5v", ""},
			{"namespaceId=dev%E2%80%8B", ""}, // a Cyrillic e, an invisible space
			{"namespaceId=dev%20", ""},
			{"namespaceId=dev%00", ""},
			{"namespaceId=dev&namespaceId=dev2", ""},
			{"namespaceId=dev2", "namespaceId=dev"},
			{"namespaceId=", ""},
		} {
			service := fmt.Sprintf("service-%d", n)
			target := fmt.Sprintf("%s%s?serviceName=%s&ip=10.0.0.1&port=80&%s", s.URL(), path, service, spelling.query)
			req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, target, strings.NewReader(spelling.form))
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			req.Header.Set("accessToken", writer)
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if resp.StatusCode != http.StatusOK {
				continue
			}
			accepted++
			if _, body := as(t, s, admin, "GET", "/rollcall/v1/instances?namespace=dev&service="+service, nil); !strings.Contains(body, "10.0.0.1") {
				t.Errorf("%s with %q and %q was accepted, but nothing is registered in dev: %s", path, spelling.query, spelling.form, body)
			}
		}
	}
	if accepted < 2 {
		t.Errorf("%d requests were accepted; at least that for dev should be with each API", accepted)
	}
	for _, namespace := range []string{"public", "dev2", "DEV", "dеv"} {
		if _, body := as(t, s, admin, "GET", "/rollcall/v1/services?"+url.Values{"namespace": {namespace}}.Encode(), nil); strings.Contains(body, "service-") {
			t.Errorf("the namespace %s has services: %s", namespace, body)
		}
	}
}
