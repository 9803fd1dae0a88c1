package httpmode

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// v1 is the dialect of 1.x. 2.x and Rollcall support it, and 3.x does by default.
type v1 struct{}

func (v1) name(s wire.Service) string { return s.Group + "@@" + s.Name }
func (v1) pushes() bool               { return true }

// identify returns the parameters that identify an instance.
func (d v1) identify(s wire.Service, i *wire.Instance) url.Values {
	return url.Values{
		"namespaceId": {s.Namespace},
		"serviceName": {d.name(s)},
		"groupName":   {s.Group},
		"clusterName": {i.Cluster},
		"ip":          {i.IP},
		"port":        {strconv.Itoa(int(i.Port))},
	}
}

func (d v1) register(s wire.Service, i *wire.Instance) *request {
	q := d.identify(s, i)
	q.Set("weight", strconv.FormatFloat(i.Weight, 'f', -1, 64))
	q.Set("enable", strconv.FormatBool(i.Enabled))
	q.Set("healthy", strconv.FormatBool(i.Healthy))
	q.Set("ephemeral", strconv.FormatBool(i.Ephemeral))
	q.Set("metadata", metadataJSON(i))
	return &request{method: http.MethodPost, path: "/v1/ns/instance", query: q, resource: d.name(s)}
}

func (d v1) deregister(s wire.Service, i *wire.Instance) *request {
	q := d.identify(s, i)
	q.Set("ephemeral", strconv.FormatBool(i.Ephemeral))
	return &request{method: http.MethodDelete, path: "/v1/ns/instance", query: q, resource: d.name(s)}
}

// override changes an instance as an operator.
func (d v1) override(s wire.Service, i *wire.Instance) *request {
	q := d.identify(s, i)
	q.Set("weight", strconv.FormatFloat(i.Weight, 'f', -1, 64))
	q.Set("enabled", strconv.FormatBool(i.Enabled))
	q.Set("ephemeral", strconv.FormatBool(i.Ephemeral))
	q.Set("metadata", metadataJSON(i))
	return &request{method: http.MethodPut, path: "/v1/ns/instance", query: q, resource: d.name(s)}
}

// beatInfo is the JSON of a full beat. Source: BeatInfo of Nacos clients.
type beatInfo struct {
	Port        uint16            `json:"port"`
	IP          string            `json:"ip"`
	Weight      float64           `json:"weight"`
	ServiceName string            `json:"serviceName"`
	Dom         string            `json:"dom,omitempty"` // used by 0.9
	Cluster     string            `json:"cluster"`
	Metadata    map[string]string `json:"metadata"`
	Scheduled   bool              `json:"scheduled"`
	Period      int64             `json:"period"`
	Stopped     bool              `json:"stopped"`
}

func beatJSON(name string, i *wire.Instance) string {
	b := beatInfo{
		Port: i.Port, IP: i.IP, Weight: i.Weight, ServiceName: name, Cluster: i.Cluster, Metadata: i.Metadata,
		Period: beatInterval(i).Milliseconds(),
	}
	if b.Metadata == nil {
		b.Metadata = map[string]string{}
	}
	text, _ := json.Marshal(b) // cannot fail: strings, finite numbers and booleans
	return string(text)
}

func (d v1) beat(s wire.Service, i *wire.Instance, light bool) *request {
	r := &request{method: http.MethodPut, path: "/v1/ns/instance/beat", query: d.identify(s, i), resource: d.name(s)}
	if !light {
		r.body = url.Values{"beat": {beatJSON(d.name(s), i)}}
	}
	return r
}

// Codes of beat answers.
const (
	beatOK      = 10200
	beatUnknown = 20404
)

func (v1) readBeat(body []byte) (beatAnswer, error) {
	var a struct {
		ClientBeatInterval int64
		Code               *int
		LightBeatEnabled   bool
	}
	if err := json.Unmarshal(body, &a); err != nil {
		return beatAnswer{}, fmt.Errorf("read the heartbeat response: %w", err)
	}
	if a.Code != nil && *a.Code != beatOK && *a.Code != beatUnknown {
		return beatAnswer{}, fmt.Errorf("the heartbeat failed with code %d", *a.Code)
	}
	return beatAnswer{
		millis:  a.ClientBeatInterval,
		unknown: a.Code != nil && *a.Code == beatUnknown,
		light:   a.LightBeatEnabled,
	}, nil
}

func (d v1) list(s wire.Service, to udpTarget) *request {
	return &request{method: http.MethodGet, path: "/v1/ns/instance/list", resource: d.name(s), query: url.Values{
		"namespaceId": {s.Namespace},
		"serviceName": {d.name(s)},
		"groupName":   {s.Group},
		"clusters":    {""},
		"udpPort":     {strconv.Itoa(to.port)},
		"clientIP":    {to.ip},
		"healthyOnly": {"false"},
	}}
}

func (v1) readList(body []byte) ([]byte, error) { return body, nil }

// services uses the call of the console to list all groups, because the other call needs a
// group.
func (v1) services(namespace, group string, page, size int) *request {
	r := &request{method: http.MethodGet, path: "/v1/ns/service/list", query: url.Values{
		"namespaceId": {namespace},
		"pageNo":      {strconv.Itoa(page)},
		"pageSize":    {strconv.Itoa(size)},
	}}
	if group == "" {
		r.path = "/v1/ns/catalog/services"
		r.query.Set("withInstances", "false")
	} else {
		r.query.Set("groupName", group)
	}
	return r
}

func (v1) readServices(body []byte, namespace, group string, _, _ int) (wire.ServicePage, error) {
	var a struct {
		Count       int
		Doms        []string // the answer for one group
		ServiceList []struct{ Name, GroupName string }
	}
	if err := json.Unmarshal(body, &a); err != nil {
		return wire.ServicePage{}, fmt.Errorf("list of services: %w", err)
	}
	page := wire.ServicePage{Entries: len(a.Doms) + len(a.ServiceList), Total: a.Count}
	for _, name := range a.Doms {
		page.Services = append(page.Services, wire.Service{Namespace: namespace, Group: group, Name: strings.TrimPrefix(name, group+"@@")})
	}
	for _, s := range a.ServiceList {
		page.Services = append(page.Services, wire.Service{Namespace: namespace, Group: s.GroupName, Name: strings.TrimPrefix(s.Name, s.GroupName+"@@")})
	}
	return page, nil
}

func metadataJSON(i *wire.Instance) string {
	if len(i.Metadata) == 0 {
		return "{}"
	}
	text, _ := json.Marshal(i.Metadata) // cannot fail: a map of strings
	return string(text)
}
