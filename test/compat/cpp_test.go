//go:build unix

package compat

import (
	"bytes"
	"compress/gzip"
	"crypto/md5"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"
)

// TestCPPRequests imitates nacos-sdk-cpp, which has no driver. That SDK announces gzip but cannot read it
// over HTTP, and aborts if a list is not JSON. Source: nacos-group/nacos-sdk-cpp at commit 2b4104d.
func TestCPPRequests(t *testing.T) {
	if testing.Short() {
		t.Skip("make compat runs it: it builds the program")
	}
	bin := rollcall(t)
	p := place{namespace: "team-a", group: configGroup, service: "orders"}
	t.Run("naming", func(t *testing.T) { newCPPClient(t, serve(t, bin), p).useNaming() })
	t.Run("config", func(t *testing.T) { newCPPClient(t, serve(t, bin), p).useConfigs() })
}

// cppClient sends the requests of the C++ SDK.
type cppClient struct {
	t *testing.T
	s *server
	place
	http *http.Client
}

func newCPPClient(t *testing.T, s *server, p place) *cppClient {
	transport := &http.Transport{DisableCompression: true}
	t.Cleanup(transport.CloseIdleConnections)
	return &cppClient{t: t, s: s, place: p, http: &http.Client{Transport: transport, Timeout: requestWait}}
}

// useNaming registers an instance in a large service, and follows the list by pushes and polls.
func (c *cppClient) useNaming() {
	t := c.t
	others := c.s.registerLarge(c.place)
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = socket.Close() }()
	_, udpPort, _ := strings.Cut(socket.LocalAddr().String(), ":")
	c.checkList("the look-up", c.list("0"), others)
	c.checkList("the first poll", c.list(udpPort), others)

	own := Instance{IP: "10.0.0.7", Port: 8080, Weight: 1, Enabled: true, Metadata: map[string]string{"zone": "a"}}
	all := append([]Instance{own}, others...)
	params := url.Values{
		"namespaceId": {c.namespace}, "serviceName": {c.group + "@@" + c.service}, "clusterName": {"DEFAULT"},
		"ip": {own.IP}, "port": {strconv.Itoa(own.Port)}, "ephemeral": {"true"},
	}
	registration := url.Values{"groupName": {c.group}, "weight": {"1"}, "enable": {"true"}, "healthy": {"true"}, "metadata": {`{"zone":"a"}`}}
	maps.Copy(registration, params)
	c.request(http.MethodPost, "ns/instance", registration)
	c.checkList("the push", c.readPush(socket), all)
	c.checkList("the poll after the registration", c.list(udpPort), all)

	// The SDK writes the numbers of a heartbeat as strings.
	const beat = `{"port":"8080","ip":"10.0.0.7","weight":"1","serviceName":%q,"cluster":"DEFAULT","scheduled":"false","metadata":{"zone":"a"}}`
	answer := c.request(http.MethodPut, "ns/instance/beat", url.Values{
		"namespaceId": {c.namespace}, "serviceName": params["serviceName"], "beat": {fmt.Sprintf(beat, params.Get("serviceName"))},
	})
	var next struct{ ClientBeatInterval int64 }
	if err := json.Unmarshal([]byte(answer), &next); err != nil || next.ClientBeatInterval <= 0 {
		t.Errorf("the heartbeat got %q, want an interval", answer)
	}
	c.request(http.MethodDelete, "ns/instance", params)
	c.checkList("the poll after the deregistration", c.list(udpPort), others)
}

// useConfigs publishes, reads and follows a large configuration.
func (c *cppClient) useConfigs() {
	const dataID = "routes.yaml"
	key := url.Values{"tenant": {c.namespace}, "group": {c.group}, "dataId": {dataID}}
	known := ""
	for version := range 2 {
		content := largeYAML(version)
		form := maps.Clone(key)
		form.Set("content", content)
		if got := c.request(http.MethodPost, "cs/configs", form); got != "true" {
			c.t.Fatalf("the publish got %q, want true", got)
		}
		listened := url.Values{"Listening-Configs": {dataID + "\x02" + c.group + "\x02" + known + "\x02" + c.namespace + "\x01"}}
		if got := c.request(http.MethodPost, "cs/configs/listener", listened); !strings.HasPrefix(got, dataID+"%02") {
			c.t.Fatalf("the long poll got %q, want the key of %s", got, dataID)
		}
		checkContent(c.t, "the read", c.request(http.MethodGet, "cs/configs", key), content)
		known = fmt.Sprintf("%x", md5.Sum([]byte(content)))
	}
}

// request sends a request, and returns the body of the answer without decoding it. The SDK announces gzip
// only for naming. Here the requests for configurations do too, as those of Java 1.3.2.
func (c *cppClient) request(method, route string, params url.Values) string {
	t := c.t
	t.Helper()
	target, form := "http://"+c.s.addr+"/nacos/v1/"+route, params.Encode()
	if method == http.MethodGet || method == http.MethodDelete {
		target, form = target+"?"+form, ""
	}
	req, err := http.NewRequestWithContext(t.Context(), method, target, strings.NewReader(form))
	if err != nil {
		t.Fatal(err)
	}
	const agent = "Nacos-C-Client:v1.0.21"
	req.Header.Set("User-Agent", agent)
	req.Header.Set("Accept-Encoding", "gzip,deflate,sdch")
	if form != "" {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if strings.HasPrefix(route, "ns/") {
		req.Header.Set("Client-Version", agent)
		req.Header.Set("Request-Module", "Naming")
	}
	if strings.HasSuffix(route, "/listener") {
		req.Header.Set("Long-Pulling-Timeout", "30000")
	}
	resp, err := c.http.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if encoding := resp.Header.Get("Content-Encoding"); resp.StatusCode != http.StatusOK || encoding != "" {
		t.Fatalf("%s %s: got %s with Content-Encoding %q, want 200 without one: %.100q", method, route, resp.Status, encoding, body)
	}
	return string(body)
}

// list asks for the list of the service. With a port other than 0, it also subscribes.
func (c *cppClient) list(udpPort string) string {
	c.t.Helper()
	return c.request(http.MethodGet, "ns/instance/list", url.Values{
		"namespaceId": {c.namespace}, "serviceName": {c.service}, "groupName": {c.group},
		"clusters": {""}, "udpPort": {udpPort}, "clientIP": {"127.0.0.1"}, "healthyOnly": {"false"},
	})
}

// readPush returns the list in the next packet. Unlike an answer, a packet may be compressed, and that of a large list is.
func (c *cppClient) readPush(socket *net.UDPConn) string {
	t := c.t
	t.Helper()
	if err := socket.SetReadDeadline(time.Now().Add(requestWait)); err != nil {
		t.Fatal(err)
	}
	packet := make([]byte, 64<<10)
	n, err := socket.Read(packet)
	if err != nil {
		t.Fatalf("wait for a push: %v", err)
	}
	plain, err := gzip.NewReader(bytes.NewReader(packet[:n]))
	if err != nil {
		t.Fatalf("read the push: %v", err)
	}
	var push struct{ Data string }
	if err := json.NewDecoder(plain).Decode(&push); err != nil {
		t.Fatalf("read the push: %v", err)
	}
	return push.Data
}

// checkList compares a list with the instances that it must have. Like the SDK, it refuses a weight that is written as an integer.
func (c *cppClient) checkList(what, text string, want []Instance) {
	t := c.t
	t.Helper()
	var list struct {
		Name, Clusters *string
		CacheMillis    *int64
		Hosts          []struct {
			Instance
			ClusterName string
			Weight      json.Number `json:"weight"`
		}
	}
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	if list.Name == nil || list.Clusters == nil || list.CacheMillis == nil || len(list.Hosts) != len(want) {
		t.Fatalf("%s: got %d instances in %.200q, want %d, a name, clusters and cacheMillis", what, len(list.Hosts), text, len(want))
	}
	var hosts []Instance
	for _, h := range list.Hosts {
		weight, err := h.Weight.Float64()
		if err != nil || !strings.Contains(h.Weight.String(), ".") {
			t.Fatalf("%s: %s has the weight %q, want a number with a decimal point", what, h.addr(), h.Weight)
		}
		h.Cluster, h.Instance.Weight = h.ClusterName, weight
		hosts = append(hosts, h.Instance)
	}
	for _, inst := range want {
		checkShown(t, hosts, inst)
	}
}
