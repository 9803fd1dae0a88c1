package generations

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// The tests in this file are based on public bug reports about differences between the requests
// that register an instance.

// try sends a request with its parameters in a form, and returns the status and the body.
func (s *rig) try(t *testing.T, method, path string, params url.Values) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, s.url+path, strings.NewReader(params.Encode()))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := s.client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

// write is an instance to register.
type write struct {
	service, group, namespace, cluster, ip string
	weight                                 float64
	metadata                               map[string]string
}

// ordinary returns an instance that every request accepts.
func ordinary(service string) write {
	return write{service: service, group: "g", namespace: "public", cluster: "DEFAULT", ip: "10.0.0.1", weight: 1}
}

// instance returns the JSON of the instance for gRPC and heartbeats, with additional members.
func (w *write) instance(t *testing.T, more map[string]any) string {
	t.Helper()
	members := map[string]any{"ip": w.ip, "port": 80, "weight": w.weight, "metadata": w.metadata}
	for name, value := range more {
		members[name] = value
	}
	return jsonOf(t, members)
}

func jsonOf(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// writers returns the requests that register an instance, by name. Each returns the error message
// of the server, or an empty text.
func (s *rig) writers() map[string]func(*testing.T, write) string {
	form := func(method, path string) func(*testing.T, write) string {
		return func(t *testing.T, w write) string {
			params := query("serviceName="+w.service, "groupName="+w.group, "namespaceId="+w.namespace)
			if strings.HasSuffix(path, "/beat") {
				params.Set("beat", w.instance(t, map[string]any{"cluster": w.cluster}))
			} else {
				for name, value := range map[string]string{
					"ip": w.ip, "port": "80", "clusterName": w.cluster, "weight": fmt.Sprint(w.weight), "metadata": jsonOf(t, w.metadata),
				} {
					params.Set(name, value)
				}
			}
			status, body := s.try(t, method, path, params)
			return refusal(status == http.StatusOK, status == http.StatusBadRequest, body)
		}
	}
	grpc := func(request, members string) func(*testing.T, write) string {
		return func(t *testing.T, w write) string {
			one := w.instance(t, map[string]any{"healthy": true, "enabled": true, "ephemeral": true, "clusterName": w.cluster})
			answer := s.grpc.Call(t, request, fmt.Sprintf(`{"namespace":%q,"serviceName":%q,"groupName":%q,`+members+`}`,
				w.namespace, w.service, w.group, one))
			code := answer.Members(t)
			return refusal(code["resultCode"] == 200.0, code["errorCode"] == 400.0, string(answer.Body))
		}
	}
	return map[string]func(*testing.T, write) string{
		"v1 register": form("POST", "/v1/ns/instance"),
		"v1 beat":     form("PUT", "/v1/ns/instance/beat"),
		"v2 register": form("POST", "/v2/ns/instance"),
		"v3 client":   form("POST", "/v3/client/ns/instance"),
		"v3 admin":    form("POST", "/v3/admin/ns/instance"),
		"gRPC":        grpc("InstanceRequest", `"type":"registerInstance","instance":%s`),
		"gRPC batch":  grpc("BatchInstanceRequest", `"type":"batchRegisterInstance","instances":[%s]`),
	}
}

// refusal returns the error message of an answer, or an empty text after a success. It marks
// errors whose code does not mean invalid input.
func refusal(ok, invalid bool, text string) string {
	switch {
	case ok:
		return ""
	case invalid:
		return text
	default:
		return "not as bad input: " + text
	}
}

// TestMetadataLimit checks that all requests count the characters of metadata in the same way, and
// that a refused request registers nothing.
func TestMetadataLimit(t *testing.T) {
	t.Parallel()
	const limit = 1000
	s := open(t, func(c *server.Config) { c.Limits.MetadataLimit = limit })
	n := 0
	for how, register := range s.writers() {
		for _, letter := range []string{"x", "漢", `"`, "😀"} { // 😀 is one character, as for a reader
			for _, length := range []int{limit, limit + 1} {
				n++
				w := ordinary(fmt.Sprintf("m%d", n))
				w.metadata = map[string]string{"k": strings.Repeat(letter, length-1)}
				got := register(t, w)
				if fits := length == limit; fits != (got == "") {
					t.Errorf("%s, %d characters %s, limit %d: got error %.200q", how, length, letter, limit, got)
				}
				if got != "" && (!strings.Contains(got, "etadata") || !strings.Contains(got, fmt.Sprint(limit)) || strings.HasPrefix(got, "not")) {
					t.Errorf("%s: got error %.200q, want one that names metadata and the limit", how, got)
				}
				if got != "" {
					s.gone(t, w.service, how)
				}
			}
		}
	}
}

// TestNameLengths checks that requests of 2.x and later accept names of the maximum length and
// refuse longer ones.
func TestNameLengths(t *testing.T) {
	t.Parallel()
	s := open(t)
	for how, register := range s.writers() {
		if strings.HasPrefix(how, "v1") {
			continue // 1.x has other limits
		}
		for _, limit := range []struct {
			param string
			most  int
			set   func(*write, string)
		}{
			{"serviceName", 512, func(w *write, name string) { w.service = name }},
			{"group", 128, func(w *write, name string) { w.group = name }},
			{"cluster", 64, func(w *write, name string) { w.cluster = name }},
			{"namespaceId", 64, func(w *write, name string) { w.namespace = name }},
			{"ip", 128, func(w *write, name string) { w.ip = name }},
		} {
			for _, length := range []int{limit.most, limit.most + 1} {
				w := ordinary("limits")
				limit.set(&w, strings.Repeat("n", length))
				got := register(t, w)
				if fits := length == limit.most; fits != (got == "") || !fits && !strings.Contains(got, fmt.Sprintf("Param '%s", limit.param)) {
					t.Errorf("%s, %s of %d characters, limit %d: got error %.200q", how, limit.param, length, limit.most, got)
				}
			}
		}
	}
}

// TestWeightsAreExact checks that all APIs show the registered weight, including 0.
func TestWeightsAreExact(t *testing.T) {
	t.Parallel()
	s := open(t)
	n := 0
	for how, register := range s.writers() {
		for _, sent := range []float64{0, 0.001, 0.01, 0.5, 10000} {
			n++
			w := ordinary(fmt.Sprintf("w%d", n))
			w.weight = sent
			if got := register(t, w); got != "" {
				t.Errorf("%s with weight %v: %s", how, sent, got)
			}
			s.shows(t, w.service, fmt.Sprintf("%s with weight %v", how, sent), &instance{sent, true, "{}"})
		}
	}
}

// TestGroupsSurviveARestart checks that services with the same name in several groups stay in their
// groups after restarts, whether a persistent instance or a request created them.
func TestGroupsSurviveARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	groups := []string{"g1", "g2", "g.3", "g-4", "g:5"}
	for round := range 3 {
		running := servertest.New(t, servertest.WithDataDir(dir))
		s := connect(t, running)
		if round == 0 {
			for _, group := range groups {
				s.http(t, "POST", "/v1/ns/instance", query("serviceName=held", "groupName="+group, "ip=127.0.0.9", "port=1", "ephemeral=false"))
				s.http(t, "POST", "/v1/ns/service", query("serviceName=made", "groupName="+group))
			}
		}
		for _, group := range groups {
			if got := s.names(t, group); !slices.Equal(got, []string{"held", "made"}) {
				t.Errorf("round %d, group %s: %v", round, group, got)
			}
			list := s.http(t, "GET", "/v1/ns/instance/list", query("serviceName=held", "groupName="+group))
			if len(found(t, list)) != 1 {
				t.Errorf("round %d, group %s: %s", round, group, list)
			}
		}
		if got := s.names(t, "DEFAULT_GROUP"); len(got) > 0 {
			t.Errorf("round %d: the default group has %v, want no services", round, got)
		}
		s.grpc.Close()
		running.Stop(t)
	}
}

// names returns the names of the services of a group.
func (s *rig) names(t *testing.T, group string) []string {
	t.Helper()
	var list struct{ Doms []string }
	answer := s.http(t, "GET", "/v1/ns/service/list", query("groupName="+group, "pageNo=1", "pageSize=100"))
	if err := json.Unmarshal([]byte(answer), &list); err != nil {
		t.Fatalf("%s: %v", answer, err)
	}
	return list.Doms
}
