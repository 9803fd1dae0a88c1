package server_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-registry/rollcall/client/rollcallprom"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// TestReleasedMetrics checks that the metrics of the last release have their names, types and labels.
// If a new metric needs a setting, give that setting to one of the servers here.
func TestReleasedMetrics(t *testing.T) {
	t.Parallel()
	webhook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(webhook.Close)
	standalone := newSecured(t, func(c *server.Config) {
		withAuth(c)
		c.RecordPushes = true
		c.Notify.Targets = []server.NotifyTarget{{Format: "webhook", URL: webhook.URL}}
	})
	sdk := prometheus.NewRegistry()
	if _, err := rollcallprom.New(sdk); err != nil {
		t.Fatal(err)
	}
	today := slices.Concat(
		metricNames(t, "standalone ", metricRegistry(t, standalone.Server)),
		metricNames(t, "member ", metricRegistry(t, servertest.NewCluster(t, 1)[0])),
		metricNames(t, "sdk ", sdk),
	)
	slices.Sort(today)
	today = slices.Compact(today)
	file := filepath.Join("..", "test", "released", "testdata", "metrics.txt")
	if *update {
		if err := os.WriteFile(file, []byte(strings.Join(today, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	released, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(released)) {
		line = strings.TrimSpace(line)
		if !slices.Contains(today, line) {
			t.Errorf("the last release has this metric, and dashboards and alerts may depend on it: %s", line)
		}
	}
}

// metricRegistry returns the private registry of a server. A scrape would miss the metrics that have no sample yet.
func metricRegistry(t *testing.T, s *servertest.Server) *prometheus.Registry {
	t.Helper()
	m := s.Metrics()
	// The timers with the names of Nacos are not declared, and appear with the first request.
	m.Request("http", "GET", "/metrics", 200, time.Millisecond)
	m.Request("grpc", "", "grpc/HealthCheckRequest", 200, time.Millisecond)
	field := reflect.ValueOf(m).Elem().FieldByName("registry")
	if !field.IsValid() || field.Type() != reflect.TypeFor[*prometheus.Registry]() {
		t.Fatal("metrics.Metrics has no field registry of the type *prometheus.Registry")
	}
	return (*prometheus.Registry)(field.UnsafePointer())
}

var (
	metricDeclaration = regexp.MustCompile(`^Desc\{fqName: "(\w+)", .* constLabels: \{(.*)\}, variableLabels: \{(.*)\}\}$`)
	metricLabel       = regexp.MustCompile(`(\w+)(?:="([^"]*)")?`)
)

// metricNames returns lines for the type of each metric, for its labels, and for those of their values that are fixed.
// They do not depend on what has happened. The metrics of the runtime and the process belong to Prometheus' library.
func metricNames(t *testing.T, prefix string, r *prometheus.Registry) (lines []string) {
	t.Helper()
	add := func(name, fact string) {
		if !strings.HasPrefix(name, "go_") && !strings.HasPrefix(name, "process_") {
			lines = append(lines, prefix+name+" "+fact)
		}
	}
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	sampled := make(map[string]bool)
	for _, family := range families {
		name := family.GetName()
		sampled[name] = true
		add(name, "is "+strings.ToLower(family.GetType().String()))
		for _, sample := range family.GetMetric() {
			for _, label := range sample.GetLabel() {
				add(name, "label "+label.GetName())
				if strings.HasPrefix(name, "nacos_") { // their labels say what is measured
					add(name, "label "+label.GetName()+"="+label.GetValue())
				}
			}
		}
	}
	for _, desc := range declaredMetrics(r) {
		parts := metricDeclaration.FindStringSubmatch(desc.String())
		if parts == nil {
			t.Fatalf("cannot read the declaration %s", desc)
		}
		name := parts[1]
		if !sampled[name] {
			add(name, "is "+unsampledType(r, desc))
		}
		for _, label := range metricLabel.FindAllStringSubmatch(parts[2]+","+parts[3], -1) {
			add(name, "label "+label[1])
			if label[2] != "" && !strings.HasSuffix(name, "_info") { // whose values differ between builds
				add(name, "label "+label[1]+"="+label[2])
			}
		}
	}
	return lines
}

func declaredMetrics(r *prometheus.Registry) (all []*prometheus.Desc) {
	descs := make(chan *prometheus.Desc)
	go func() {
		defer close(descs)
		r.Describe(descs)
	}()
	for desc := range descs {
		all = append(all, desc)
	}
	return all
}

// unsampledType returns the type of a metric without samples. Only its collector knows it, and a registry
// hands that out when the metric is registered again.
func unsampledType(r *prometheus.Registry, desc *prometheus.Desc) string {
	already, _ := errors.AsType[prometheus.AlreadyRegisteredError](r.Register(duplicateMetric{desc}))
	switch already.ExistingCollector.(type) {
	case nil:
		return "unknown" // its collector has several metrics
	case *prometheus.CounterVec:
		return "counter"
	case *prometheus.HistogramVec:
		return "histogram"
	case *prometheus.SummaryVec:
		return "summary"
	default:
		return "gauge" // as those of Metrics.Gauges
	}
}

// A duplicateMetric is a collector that only declares a metric.
type duplicateMetric struct{ desc *prometheus.Desc }

func (d duplicateMetric) Describe(descs chan<- *prometheus.Desc) { descs <- d.desc }

func (duplicateMetric) Collect(chan<- prometheus.Metric) {}
