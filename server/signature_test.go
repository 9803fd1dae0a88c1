package server_test

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
	"github.com/rollcall-registry/rollcall/servertest"
)

// TestSignedRequests registers an instance with an access key, as SDKs of 1.x do: most of
// them send the signature in parameters, nacos-sdk-go in headers.
func TestSignedRequests(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAuth)
	status, body := as(t, s, loginAs(t, s, "nacos", adminPassword), "POST", "/rollcall/v1/access-keys", url.Values{"user": {"nacos"}})
	var key opsv1.AccessKey
	if err := json.Unmarshal([]byte(body), &key); status != 200 || err != nil {
		t.Fatalf("make an access key: %d %s", status, body)
	}
	data := strconv.FormatInt(time.Now().UnixMilli(), 10) + "@@DEFAULT_GROUP@@orders"
	sign := func(secret string) url.Values {
		mac := hmac.New(sha1.New, []byte(secret))
		mac.Write([]byte(data))
		return url.Values{"ak": {key.ID}, "data": {data}, "signature": {base64.StdEncoding.EncodeToString(mac.Sum(nil))}}
	}
	for _, c := range []struct {
		name     string
		inHeader bool
		secret   string
		want     int
	}{
		{"parameters", false, key.Secret, 200},
		{"headers", true, key.Secret, 200},
		{"parameters, wrong secret", false, "guess", 403},
		{"headers, wrong secret", true, "guess", 403},
	} {
		t.Run(c.name, func(t *testing.T) {
			params := url.Values{"serviceName": {"orders"}, "ip": {"10.0.0.7"}, "port": {"8080"}}
			header := http.Header{}
			for name, values := range sign(c.secret) {
				if c.inHeader {
					header.Set(name, values[0])
				} else {
					params[name] = values
				}
			}
			req, err := http.NewRequestWithContext(t.Context(), "POST", s.URL()+"/nacos/v1/ns/instance?"+params.Encode(), nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Header = header
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			if resp.StatusCode != c.want {
				t.Errorf("got status %d, want %d", resp.StatusCode, c.want)
			}
		})
	}
}

// TestConfigSignature checks the headers with which clients of configurations sign.
func TestConfigSignature(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAuth)
	status, body := as(t, s, loginAs(t, s, "nacos", adminPassword), "POST", "/rollcall/v1/access-keys", url.Values{"user": {"nacos"}})
	var key opsv1.AccessKey
	if err := json.Unmarshal([]byte(body), &key); status != 200 || err != nil {
		t.Fatalf("make an access key: %d %s", status, body)
	}
	for signed, wanted := range map[string]int{"dev+g+": 200, "prod+g+": 403} {
		var headers []string
		for name, value := range authtest.ConfigHeaders(key.ID, key.Secret, signed) {
			headers = append(headers, name+": "+value)
		}
		status, body := request(t, s, "GET", "/rollcall/v1/self?tenant=dev&group=g", headers...)
		want(t, "signed "+signed, status, body, wanted)
	}
}
