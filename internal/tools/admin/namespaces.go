package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// Namespace is a namespace.
type Namespace struct {
	ID, Name, Description string
	// Listed is false for a namespace that nobody has created. Clients can use it all the same.
	Listed bool
}

// Namespaces returns the namespaces, including the unlisted ones with services if the server names
// them.
func (s *Server) Namespaces(ctx context.Context) ([]Namespace, error) {
	d, err := s.dialect(ctx)
	if err != nil {
		return nil, err
	}
	if d == rollcall {
		var answer opsv1.Namespaces
		err := s.get(ctx, operatorAPI+"/namespaces", nil, &answer)
		var all []Namespace
		for _, n := range answer.Namespaces {
			all = append(all, Namespace{n.ID, n.Name, n.Description, n.Listed})
		}
		return all, err
	}
	type entry struct {
		Namespace, NamespaceShowName string
		NamespaceDesc                json.RawMessage // 1.x has it only in the details
	}
	const v1 = "/nacos/v1/console/namespaces"
	var answer struct{ Data []entry }
	if d == nacos3 {
		err = s.get(ctx, "/nacos/v3/admin/core/namespace/list", nil, &answer.Data)
	} else {
		err = s.get(ctx, v1, nil, &answer)
	}
	if err != nil {
		return nil, err
	}
	all := map[string]Namespace{Public: {ID: Public, Name: Public, Listed: true}}
	for _, e := range answer.Data {
		n := Namespace{ID: cmp.Or(e.Namespace, Public), Name: e.NamespaceShowName, Listed: true}
		if e.NamespaceDesc == nil && d == nacos1 && n.ID != Public {
			if err := s.get(ctx, v1, values("show", "all", "namespaceId", n.ID), &e); err != nil {
				return nil, err
			}
		}
		_ = json.Unmarshal(e.NamespaceDesc, &n.Description) // it may be missing
		all[n.ID] = n
	}
	if d == nacos1 {
		var names struct {
			Services map[string]json.RawMessage
			Renamed  map[string]json.RawMessage `json:"META-INF/services"` // in 2.x
		}
		if err := s.get(ctx, "/nacos/v1/ns/service/names", nil, &names); err != nil && !Refused(err) {
			return nil, err
		}
		for _, id := range slices.AppendSeq(slices.Collect(maps.Keys(names.Services)), maps.Keys(names.Renamed)) {
			if _, listed := all[id]; !listed && id != "" {
				all[id] = Namespace{ID: id}
			}
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b Namespace) int { return cmp.Compare(a.ID, b.ID) }), nil
}

// PutNamespace creates or changes a namespace in Rollcall.
func (s *Server) PutNamespace(ctx context.Context, n Namespace, exists bool) error {
	form := values("name", cmp.Or(n.Name, n.ID), "description", n.Description)
	if exists {
		return s.submit(ctx, http.MethodPut, operatorAPI+"/namespaces/"+url.PathEscape(n.ID), form)
	}
	return s.submit(ctx, http.MethodPost, operatorAPI+"/namespaces", with(form, "id", n.ID))
}

// DefaultSwitches returns the switches that affect clients or probes, with Rollcall's defaults as
// JSON.
func DefaultSwitches() map[string]string {
	return map[string]string{
		"clientBeatInterval": "5000", "defaultCacheMillis": "3000", "defaultPushCacheMillis": "10000", "checkTimes": "3",
		"healthCheckEnabled": "true", "pushEnabled": "true", "lightBeatEnabled": "true", "defaultInstanceEphemeral": "true",
		"httpHealthParams":  `{"factor":0.85,"max":5000,"min":500}`,
		"tcpHealthParams":   `{"factor":0.75,"max":5000,"min":1000}`,
		"mysqlHealthParams": `{"factor":0.65,"max":3000,"min":2000}`,
	}
}

// Switches returns the current values of the switches in [DefaultSwitches]. r-nacos has none.
func (s *Server) Switches(ctx context.Context) (map[string]string, error) {
	d, err := s.dialect(ctx)
	if err != nil || d == rnacos {
		return nil, err
	}
	path := "/nacos/v1/ns/operator/switches"
	if d == nacos3 {
		path = "/nacos/v3/admin/ns/ops/switches"
	}
	var all map[string]any
	if err := s.get(ctx, path, nil, &all); err != nil {
		return nil, err
	}
	switches := make(map[string]string)
	for name := range DefaultSwitches() {
		if value, ok := all[name]; ok {
			switches[name] = asJSON(value)
		}
	}
	return switches, nil
}

// SetSwitch changes a switch in Rollcall.
func (s *Server) SetSwitch(ctx context.Context, name, value string) error {
	return s.submit(ctx, http.MethodPut, operatorAPI+"/switches/"+name, values("value", value))
}

// asJSON encodes a value that was decoded from JSON, or consists of strings. Keys are sorted.
func asJSON(v any) string {
	text, _ := json.Marshal(v) //nolint:errchkjson // such values can be encoded
	return string(text)
}
