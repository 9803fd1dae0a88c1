package server_test

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestMustRunNeedsRightsAndSurvivesARestart(t *testing.T) {
	t.Parallel()
	s := newTriageServer(t, "gateway")

	s.call("", 403, "PUT /must-run", "namespace=prod&application=gateway")
	s.call(s.alice, 403, "PUT /must-run", "namespace=prod&application=billing")
	s.call(s.alice, 400, "PUT /must-run", "namespace=prod&application=gate*")
	s.call(s.alice, 200, "PUT /must-run", "namespace=prod&application=gateway")
	s.call(s.admin, 200, "PUT /must-run", "namespace=prod&application=billing")
	s.call(s.alice, 403, "DELETE /must-run?namespace=prod&application=billing", "")
	waittest.Until(t, "the note about the gateway", func() bool {
		return strings.Contains(s.call(s.alice, 200, "GET /problems", ""), "it is marked as must-run")
	})

	s.restart()
	for route, text := range map[string]string{
		"GET /must-run": `"by":"alice"`, "GET /history?kind=mark-changed": "gateway must run", "GET /applications?namespace=prod": `"mustRun":true`,
	} {
		if seen := s.call(s.alice, 200, route, ""); !strings.Contains(seen, text) || strings.Contains(seen, "billing") {
			t.Errorf("%s shows alice %s, want her mark alone", route, seen)
		}
	}
	if seen := s.call(s.alice, 200, "DELETE /must-run?namespace=prod&application=gateway", ""); strings.Contains(seen, "gateway") {
		t.Errorf("the marks are %s after the removal", seen)
	}
}
