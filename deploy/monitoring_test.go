//go:build integration

package deploy_test

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// alert finds the parts of an alert that the tests need.
var alert = regexp.MustCompile(`(?s)- alert: (\w+)\n +expr: '(.*?)'\n.*?runbook: (\S+)`)

func alerts(t *testing.T) [][]string {
	t.Helper()
	rules := read(t, "prometheus/alerts.yaml")
	found := alert.FindAllStringSubmatch(rules, -1)
	if n := strings.Count(rules, "- alert:"); len(found) != n || n < 10 {
		t.Fatalf("read %d of %d alerts, want all of 10 or more", len(found), n)
	}
	return found
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestAlertsLeadToHelp looks for the section that each alert links to.
func TestAlertsLeadToHelp(t *testing.T) {
	t.Parallel()
	manual := read(t, "../docs/monitoring.md")
	for _, a := range alerts(t) {
		if want := "docs/monitoring.md#" + strings.ToLower(a[1]); !strings.HasSuffix(a[3], want) {
			t.Errorf("%s links to %s, want %s", a[1], a[3], want)
		}
		if !strings.Contains(manual, "\n### "+a[1]+"\n") {
			t.Errorf("docs/monitoring.md does not say what to do about %s", a[1])
		}
	}
}

var (
	// selector is a metric of a server in an expression, with its matchers if it has any.
	selector = regexp.MustCompile(`\b((?:rollcall|nacos|process)_\w+)(?:\{([^}]*)\})?`)
	matcher  = regexp.MustCompile(`(\w+)(=~?)"([^"]*)"`)
)

// later are metrics that a new server does not have yet.
var later = map[string]string{
	"rollcall_tls_handshakes_total": "with a certificate only",
	"rollcall_grpc_clients":         "one for each version of the SDKs that are connected",
	"rollcall_requests_total":       "one for each route that was asked; alerts use rollcall_failed_requests_total",

	"rollcall_request_duration_seconds_bucket": "one for each route that was asked",
}

// TestMetricsExistFromTheStart looks for each series that the alerts and the dashboard select.
// One that appeared only with its first event would have no increase, and the alert would miss
// that event.
func TestMetricsExistFromTheStart(t *testing.T) {
	t.Parallel()
	var expressions []string
	for _, a := range alerts(t) {
		expressions = append(expressions, a[2])
	}
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal([]byte(read(t, "grafana/rollcall.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	for _, p := range dashboard.Panels {
		for _, target := range p.Targets {
			expressions = append(expressions, target.Expr)
		}
	}
	member := servertest.NewCluster(t, 1)[0]
	ofStandalone := metricLines(t, servertest.New(t))
	ofMember := metricLines(t, member)
	for _, expression := range expressions {
		for _, s := range selector.FindAllStringSubmatch(expression, -1) {
			lines := ofStandalone
			if strings.HasPrefix(s[1], "rollcall_cluster_") {
				lines = ofMember
			}
			if later[s[1]] == "" && !hasSeries(lines, s[1], s[2]) {
				t.Errorf("a new server has no series %s, which %s needs", s[0], expression)
			}
		}
	}
}

// metricLines returns the metrics of a server.
func metricLines(t *testing.T, s *servertest.Server) []string {
	t.Helper()
	answer, err := http.Get(s.URL() + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	metrics, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(metrics), "\n")
}

// hasSeries reports whether a line of the metrics matches a selector.
func hasSeries(lines []string, name, matchers string) bool {
	for _, line := range lines {
		rest, ok := strings.CutPrefix(line, name)
		if !ok || !strings.HasPrefix(rest, "{") && !strings.HasPrefix(rest, " ") {
			continue
		}
		all := true
		for _, m := range matcher.FindAllStringSubmatch(matchers, -1) {
			if m[1] == "job" || m[1] == "instance" { // Prometheus adds them
				continue
			}
			value := regexp.QuoteMeta(m[3])
			if m[2] == "=~" {
				value = "(?:" + m[3] + ")"
			}
			all = all && regexp.MustCompile(`[{,]`+m[1]+`="`+value+`"`).MatchString(rest)
		}
		if all {
			return true
		}
	}
	return false
}

// TestPromtool has Prometheus check the rules, what they say in known situations, and the
// scrape configuration.
func TestPromtool(t *testing.T) {
	t.Parallel()
	promtool := tooltest.Path(t, "promtool")
	for _, args := range [][]string{
		{"check", "rules", "alerts.yaml"},
		{"test", "rules", "alerts_test.yaml"},
		{"check", "config", "prometheus.yaml"},
	} {
		cmd := exec.CommandContext(t.Context(), promtool, args...)
		cmd.Dir = "prometheus"
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

// Prometheus 2.42 sends no usable token to http_sd unless the type is given.
func TestDiscoveryNamesTypeOfToken(t *testing.T) {
	t.Parallel()
	if !strings.Contains(read(t, "prometheus/prometheus.yaml"), "#authorization: {type: Bearer, ") {
		t.Error("the authorization in prometheus.yaml has no type")
	}
}
