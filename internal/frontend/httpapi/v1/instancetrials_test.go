package v1

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The tests in this file reproduce public bug reports about the identity of instances: the
// spellings of a service name, how an instance is found, and what a change leaves unchanged.

// TestBothSpellingsRead checks that name and DEFAULT_GROUP@@name are the same service in
// every call that reads.
func TestBothSpellingsRead(t *testing.T) {
	s := newTestServer(t)
	s.ok(t, "POST", "/instance", "serviceName=orders&ip=1.1.1.1&port=1&metadata=a=1")
	s.list(t, "serviceName=orders&udpPort=50000&clientIP=127.0.0.1", "User-Agent", "Nacos-Java-Client:v1.4.1")
	times := regexp.MustCompile(`"last(Beat|RefTime)":\d+`)
	for path, params := range map[string]string{
		"/instance/list":       "",
		"/instance":            "&ip=1.1.1.1&port=1",
		"/service":             "",
		"/service/subscribers": "",
		"/catalog/service":     "",
		"/catalog/instances":   "&clusterName=DEFAULT&pageNo=1&pageSize=10",
	} {
		read := func(name string) string {
			got := s.call(t, "GET", path, "serviceName="+name+params)
			if got.status != http.StatusOK || !strings.Contains(got.body, "1.1.1.1") && !strings.Contains(got.body, "orders") {
				t.Errorf("%s of %s: got %d %s", path, name, got.status, got.body)
			}
			return times.ReplaceAllString(strings.ReplaceAll(got.body, "DEFAULT_GROUP@@", ""), "")
		}
		if bare, grouped := read("orders"), read("DEFAULT_GROUP@@orders"); bare != grouped {
			t.Errorf("%s: the name without its group gives\n%s\nand with its group\n%s", path, bare, grouped)
		}
	}
	want(t, "statuses", s.call(t, "GET", "/instance/statuses", "key=public%23%23DEFAULT_GROUP@@orders"), 200, `{"ips":["1.1.1.1:1_true"]}`)
}

// TestBothSpellingsWrite checks that an instance which was registered with one spelling of
// its service can be renewed, changed, found and removed with any other.
func TestBothSpellingsWrite(t *testing.T) {
	s := newTestServer(t)
	spellings := []string{"serviceName=g7@@pay", "serviceName=pay&groupName=g7", "serviceName=g7@@pay&groupName=g7"}
	for _, registered := range spellings {
		for _, other := range spellings {
			const instance = "&ip=1.1.1.1&port=1"
			s.ok(t, "POST", "/instance", registered+instance)
			want(t, "beat of "+other, s.call(t, "PUT", "/instance/beat", other+instance), 200, beatOK)
			s.ok(t, "PUT", "/instance", other+instance+"&weight=3")
			s.ok(t, "PATCH", "/instance", other+instance+"&metadata=k=v")
			want(t, "detail of "+other, s.call(t, "GET", "/instance", other+instance), 200, `"weight":3.0`)
			if got := s.list(t, other); len(got.Hosts) != 1 || got.Hosts[0].Metadata["k"] != "v" {
				t.Errorf("registered as %s, listed as %s: got %+v", registered, other, got.Hosts)
			}
			s.ok(t, "DELETE", "/instance", other+instance)
			if got := s.list(t, registered); len(got.Hosts) != 0 {
				t.Errorf("registered as %s, deregistered as %s: got %+v, want no instance", registered, other, got.Hosts)
			}
		}
	}
	if services := s.store.Counts().Services; services != 1 {
		t.Errorf("got %d services, want 1", services)
	}
}

// TestDeregistrationIgnoresOtherFields checks that an instance is deregistered by its
// address, whatever weight, health or metadata the request has.
func TestDeregistrationIgnoresOtherFields(t *testing.T) {
	s := newTestServer(t)
	for _, other := range []string{
		"", "&weight=9", "&weight=zzz", "&metadata=a=2", "&metadata=zzz", "&healthy=false", "&enabled=false", "&enable=no", "&app=x",
		"&weight=9&metadata=%7B%22a%22:%222%22%7D&healthy=false&enabled=false&app=x",
	} {
		s.ok(t, "POST", "/instance", "serviceName=leave&ip=1.1.1.1&port=1&weight=2&metadata=a=1")
		got := s.call(t, "DELETE", "/instance", "serviceName=leave&ip=1.1.1.1&port=1"+other)
		gone := s.find("leave", "1.1.1.1", 1) == nil
		if (got.status == http.StatusOK) != gone {
			t.Errorf("%s: answered %d %q, but deregistered is %v", other, got.status, got.body, gone)
		}
		if readable := !strings.Contains(other, "zzz"); readable && !gone {
			t.Errorf("%s: the instance is still registered", other)
		}
	}
}

// TestEditsKeepTheKind checks that a change without the parameter ephemeral applies to the
// existing instance, and does not register a second one of the other kind.
func TestEditsKeepTheKind(t *testing.T) {
	s := newTestServer(t)
	for _, kind := range []string{"false", "true"} {
		service := "serviceName=kind-" + kind
		for port := range 3 {
			s.ok(t, "POST", "/instance", fmt.Sprintf("%s&ip=127.0.0.9&port=%d&ephemeral=%s", service, port+1, kind))
		}
		for _, edit := range []string{
			"PUT ", "PUT &ephemeral=" + kind, "PATCH ", "PATCH &ephemeral=" + kind,
			"PUT &metadata=a=1", "PUT &enabled=false", "PATCH &metadata=b=2", "PUT &healthy=true",
		} {
			method, params, _ := strings.Cut(edit, " ")
			s.ok(t, method, "/instance", service+"&ip=127.0.0.9&port=2&weight=7"+params)
			rows := s.kindRows(t, service)
			if len(rows) != 3 {
				t.Fatalf("%s of a %s instance: got %d rows, want 3: %+v", edit, kind, len(rows), rows)
			}
			for _, row := range rows {
				if fmt.Sprint(row.Ephemeral) != kind || row.Port == 2 && row.Weight != 7 || row.Port != 2 && row.Weight != 1 {
					t.Errorf("%s of a %s instance: %+v", edit, kind, row)
				}
			}
		}
	}
}

// listedKind is an instance in GET /catalog/instances.
type listedKind struct {
	Port      int
	Weight    float64
	Ephemeral bool
}

func (s *testServer) kindRows(t testing.TB, service string) []listedKind {
	t.Helper()
	got := s.call(t, "GET", "/catalog/instances", service+"&clusterName=DEFAULT&pageNo=1&pageSize=10")
	var list struct{ List []listedKind }
	if err := json.Unmarshal([]byte(got.body), &list); err != nil || got.status != http.StatusOK {
		t.Fatalf("catalog/instances %s: got %d %s (%v)", service, got.status, got.body, err)
	}
	return list.List
}

// TestUnescapedMetadata checks that a request target with unescaped JSON is refused and
// changes nothing. Escaped JSON is accepted.
func TestUnescapedMetadata(t *testing.T) {
	s := newTestServer(t)
	const instance = "serviceName=raw&ip=1.1.1.1&port=1"
	s.ok(t, "POST", "/instance", instance+"&metadata=old=1")
	for _, metadata := range []string{`{"app":"order","plugins":"A,B"}`, `{"app": "order"}`, `{app:order}`} {
		conn, err := net.Dial("tcp", strings.TrimPrefix(s.url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(conn, "PUT /nacos/v1/ns/instance?%s&metadata=%s HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n", instance, metadata)
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatalf("%s: %v", metadata, err)
		}
		body, err := io.ReadAll(resp.Body)
		_ = conn.Close()
		if err != nil || resp.StatusCode != http.StatusBadRequest || len(body) == 0 {
			t.Errorf("%s: got %d %q (%v), want 400 with a reason", metadata, resp.StatusCode, body, err)
		}
		if i := s.find("raw", "1.1.1.1", 1); i.Metadata != `{"old":"1"}` {
			t.Errorf("%s: the metadata is now %s", metadata, i.Metadata)
		}
	}
	s.ok(t, "PUT", "/instance", instance+"&metadata="+escape(`{"app":"order","plugins":"A,B"}`))
	if i := s.find("raw", "1.1.1.1", 1); i.Metadata != `{"app":"order","plugins":"A,B"}` {
		t.Errorf("escaped: the metadata is now %s", i.Metadata)
	}
}

// TestNamesAtTheirLimits checks that every call that writes accepts names of the maximum
// length, and refuses names with one more character.
func TestNamesAtTheirLimits(t *testing.T) {
	s := newTestServer(t)
	for _, tt := range []struct {
		param string
		most  int
		calls string // the calls that have the parameter
	}{
		{"serviceName", 4096, "instance beat service"},
		{"groupName", 4096, "instance beat service"},
		{"namespaceId", 64, "instance beat service"},
		{"clusterName", 64, "instance beat"},
		{"ip", 128, "instance beat"},
	} {
		for n, call := range strings.Fields(tt.calls) {
			for _, length := range []int{tt.most, tt.most + 1} {
				values := map[string]string{
					"serviceName": fmt.Sprintf("%s-%d-%d", tt.param, n, length), "groupName": registry.DefaultGroup,
					"namespaceId": registry.DefaultNamespace, "clusterName": registry.DefaultCluster, "ip": "1.1.1.1",
				}
				values[tt.param] = strings.Repeat(string(rune('a'+n)), length)
				got := s.writeNames(t, call, values)
				if (got.status == http.StatusOK) != (length == tt.most) {
					t.Errorf("%s with %d characters of %s: got %d %.200q", call, length, tt.param, got.status, got.body)
				}
				if got.status != http.StatusOK {
					want(t, call, got, http.StatusBadRequest, "Param '"+tt.param+"' is illegal")
				}
			}
		}
	}
}

// writeNames sends one of the calls that write, with the given names.
func (s *testServer) writeNames(t testing.TB, call string, v map[string]string) answer {
	t.Helper()
	service := fmt.Sprintf("serviceName=%s&groupName=%s&namespaceId=%s", v["serviceName"], v["groupName"], v["namespaceId"])
	switch call {
	case "instance":
		return s.form(t, "POST", "/instance", fmt.Sprintf("%s&clusterName=%s&ip=%s&port=1", service, v["clusterName"], v["ip"]))
	case "beat":
		return s.form(t, "PUT", "/instance/beat", service+"&beat="+escape(fmt.Sprintf(`{"ip":%q,"port":1,"cluster":%q}`, v["ip"], v["clusterName"])))
	default:
		return s.form(t, "POST", "/service", service)
	}
}

// TestMetadataCutOff checks that no call stores JSON that was cut off.
func TestMetadataCutOff(t *testing.T) {
	s := newTestServer(t)
	const instance = "serviceName=a&ip=1.1.1.1&port=1"
	s.ok(t, "POST", "/instance", instance+"&metadata="+escape(`{"k":"v"}`))
	broken := "&metadata=" + escape(`{"url":"http://a/?b=c`)
	for _, call := range []string{
		"POST /instance " + instance, "PUT /instance " + instance, "PATCH /instance " + instance,
		"PUT /instance/metadata/batch serviceName=a&consistencyType=ephemeral",
		"POST /service serviceName=b", "PUT /service serviceName=a&protectThreshold=0",
		"PUT /cluster serviceName=a&clusterName=c&checkPort=80&useInstancePort4Check=true&healthChecker=" + escape(`{"type":"TCP"}`),
	} {
		deps := strings.Fields(call)
		want(t, call, s.call(t, deps[0], deps[1], deps[2]+broken), 500, "metadata format incorrect")
	}
	want(t, "metadata afterwards", s.call(t, "GET", "/instance", instance), 200, `"metadata":{"k":"v"}`)
}
