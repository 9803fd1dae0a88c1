package golden

import (
	"encoding/json"
	"slices"
	"strings"
)

// expectMends changes the expectations of a case where Nacos has mended v3 since the recording of 3.0.3.
func expectMends(c *Case) {
	for i := range c.Steps {
		s := &c.Steps[i]
		if s.Expect == nil || !strings.Contains(s.Path, "/v3/") {
			continue
		}
		s.expectNameErrorAsJSON()
		switch {
		case strings.HasSuffix(s.Path, "/cs/config/list"), strings.HasSuffix(s.Path, "/cs/config/searchDetail"):
			s.added = []string{"desc", "configTags"}
		case strings.HasSuffix(s.Path, "/cs/config"):
			s.added = []string{"schema"}
		case strings.HasSuffix(s.Path, "/ns/instance/list"):
			s.nameDefaultCluster(c.ID)
		}
	}
}

// expectNameErrorAsJSON expects the recorded refusal of a name in the envelope of other errors.
func (s *Step) expectNameErrorAsJSON() {
	text, isLine := strings.CutSuffix(s.Expect.Body, "\r\n")
	if !isLine || s.Expect.Status != 400 {
		return
	}
	s.Expect.Type = "application/json"
	s.Expect.JSON = jsonValue{map[string]any{"code": json.Number("20002"), "message": "parameter validate error", "data": text}, true}
}

// nameDefaultCluster asks for the cluster that 3.0.3 assumed, in the cases whose answers depend on that assumption.
func (s *Step) nameDefaultCluster(id string) {
	if !slices.Contains([]string{"v3-admin-list-clusters", "v3c-instances"}, id) {
		return
	}
	s.Query = slices.DeleteFunc(s.Query, func(p param) bool { return p == param{"clusterName", ""} })
	if !slices.ContainsFunc(s.Query, func(p param) bool { return p.name == "clusterName" }) {
		s.Query = append(s.Query, param{"clusterName", "DEFAULT"})
	}
}
