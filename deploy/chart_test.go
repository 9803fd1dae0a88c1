//go:build integration

package deploy_test

//go:generate go test -tags integration -run ^TestGeneratedFiles$ . -update

import (
	"flag"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

var update = flag.Bool("update", false, "rewrite the generated files")

const chart = "helm/rollcall"

// helm is [plainHelm], and names the Secret that `helm template` needs.
func helm(t *testing.T, args ...string) (string, error) {
	t.Helper()
	if args[0] == "template" {
		args = slices.Insert(slices.Clone(args), 1, "--set", "existingSecret=rollcall")
	}
	return plainHelm(t, args...)
}

// plainHelm runs Helm, or skips the test if it is missing.
func plainHelm(t *testing.T, args ...string) (string, error) {
	t.Helper()
	tooltest.Path(t, "helm")
	cmd := exec.CommandContext(t.Context(), "helm", args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+t.TempDir()+"/none")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// helmOnly matches the lines that make no sense without Helm.
var helmOnly = regexp.MustCompile(`(?m)^( *(# Source: |app.kubernetes.io/(instance|managed-by): ).*|` +
	`  annotations:\n +(checksum/|# Argo CD .*\n).*(\n +helm.sh/.*)?|)\n`)

// settingsChecksum matches the name of the ConfigMap. Without Helm, the operator chooses the names.
var settingsChecksum = regexp.MustCompile(`"rollcall-[0-9a-f]{10}"`)

// TestGeneratedFiles compares the chart's copy of the alerts and the plain manifests with their sources.
func TestGeneratedFiles(t *testing.T) {
	compare := func(path, want string) {
		t.Helper()
		if *update {
			if err := os.WriteFile(path, []byte(want), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("%s is out of date (%v); run `make generate`", path, err)
		}
	}
	alerts, err := os.ReadFile("prometheus/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	compare(chart+"/files/alerts.yaml", string(alerts))
	for _, m := range []struct {
		file, what string
		args       []string
	}{
		{"single.yaml", "one server with a volume of its own. While it restarts, clients use what they know.", []string{"--set", "replicas=1"}},
		{"cluster.yaml", "three servers that work as one. A node or a pod may fail without an interruption.", nil},
		{
			"recover.yaml", "a Job that lets a cluster go on with the volume of rollcall-2. Replace ID with the ID of that member.",
			[]string{"--set", "recover.rollcall-2=" + someID, "--show-only", "templates/recover.yaml"},
		},
	} {
		out, err := helm(t, append([]string{"template", "rollcall", chart, "--kube-version", "1.30.0"}, m.args...)...)
		if err != nil {
			t.Fatal(err, out)
		}
		out = helmOnly.ReplaceAllString(out, "")
		out = settingsChecksum.ReplaceAllString(out, `"rollcall"`)
		out = strings.ReplaceAll(out, someID, "ID")
		compare("kubernetes/"+m.file, "# Rollcall, "+m.what+"\n# docs/kubernetes.md explains the steps before: the image and the Secret.\n"+
			"# `make generate` writes this file from the Helm chart.\n"+strings.TrimPrefix(out, "---\n"))
	}
}

const someID = "2035c5684fc1b33638d33f9be2e2ea60"

// A pod that `kubectl scale` adds to a single server is another, empty registry.
func TestServiceOfASingleServerHasOnlyItsPod(t *testing.T) {
	for replicas, want := range map[string]string{"1": "rollcall-0", "3": ""} {
		out, err := helm(t, "template", "rollcall", chart, "--show-only", "templates/service.yaml", "--set", "replicas="+replicas)
		if err != nil {
			t.Fatal(err, out)
		}
		var service struct {
			Spec struct{ Selector map[string]string }
		}
		if err := yaml.Unmarshal([]byte(out), &service); err != nil {
			t.Fatal(err)
		}
		if got := service.Spec.Selector; got["statefulset.kubernetes.io/pod-name"] != want || got["app.kubernetes.io/name"] != "rollcall" {
			t.Errorf("with %s replicas, the Service selects %v, want the pod %q", replicas, got, want)
		}
	}
}

// Two releases in one Prometheus must not alert for each other.
func TestRulesSelectTheRelease(t *testing.T) {
	out, err := helm(t, "template", "rollcall", chart, "--namespace", "east", "--show-only", "templates/prometheusrule.yaml",
		"--set", "serviceMonitor.enabled=true,prometheusRule.enabled=true")
	if err != nil {
		t.Fatal(err, out)
	}
	var rule struct {
		Spec struct {
			Groups []struct{ Rules []struct{ Expr string } }
		}
	}
	if err := yaml.Unmarshal([]byte(out), &rule); err != nil {
		t.Fatal(err)
	}
	metric := regexp.MustCompile(`\b(?:up|(?:rollcall|nacos|process|go)_\w+)\b((?:\{[^}]*\})*)`)
	rules := rule.Spec.Groups[0].Rules
	if len(rules) != len(alerts(t)) {
		t.Errorf("the chart has %d rules, want %d", len(rules), len(alerts(t)))
	}
	for _, r := range rules {
		for _, m := range metric.FindAllStringSubmatch(r.Expr, -1) {
			if !strings.HasPrefix(m[1], `{job="east/rollcall"`) || strings.Count(m[1], "{") != 1 {
				t.Errorf("%s does not select the job in %s", m[0], r.Expr)
			}
		}
	}
}

func TestRulesLinkToTheManual(t *testing.T) {
	const page = "/docs/monitoring.md#rollcalldown\n"
	for values, want := range map[string]string{
		"replicas=3": "runbook: " + page,
		"ingress.enabled=true,ingress.host=r.example.com": "runbook_url: http://r.example.com" + page,
		"notify.consoleURL=https://example.com/r/":        "runbook_url: https://example.com/r" + page,
	} {
		out, err := helm(t, "template", "rollcall", chart, "--show-only", "templates/prometheusrule.yaml",
			"--set", "prometheusRule.enabled=true,"+values)
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("with %s: got %v, want a rule with %q in\n%s", values, err, want, out)
		}
	}
}

func TestChartLint(t *testing.T) {
	for _, values := range [][]string{nil, {"--set", "replicas=1"}, {"--values", "testdata/unusual.yaml"}} {
		if out, err := helm(t, append([]string{"lint", "--strict", chart}, values...)...); err != nil {
			t.Errorf("%s: %v\n%s", values, err, out)
		}
	}
}

func TestChartRefusesWrongValues(t *testing.T) {
	for values, want := range map[string]string{
		"replicas=2":              "replicas",
		"replicaCount=3":          "replicaCount",
		"service.port=65000":      "port",
		"service.nodePort=30848":  "service.type",
		"image.tag=1":             "tag",
		"fullnameOverride=My_App": "fullnameOverride",
		"ingress.enabled=true":    "ingress.host",
		"tls.only=true":           "needs tls.enabled",
		"settings.listen=:80":     "settings.listen",
		"settings.tls.mode=only":  "settings.tls.mode",

		"autoRestore.enabled=true":      "needs settings.backup-to",
		"autoRestore.keySecretName=key": "needs autoRestore.enabled",
		"autoRestore.enabled=true,settings.backup-to=/b,settings.backup-recipient=age1x": "autoRestore.keySecretName",

		"recover.rollcall-2=2035c568":                     "recover",
		"recover.other-2=" + someID:                       "name a pod",
		"networkPolicy.from[0].matchLabels.team=shop":     "matchLabels",
		"settings.tls.client-ca=ca.pem":                   "needs tls.enabled",
		"site.follow={https://east}":                      "site.secretName",
		"site.name=west,settings.site=east":               "settings.site",
		"service.type=NodePort":                           "such as 30848",
		"service.type=NodePort,service.nodePort=32000":    "33000",
		"service.externalTrafficPolicy=Local":             "service.type",
		"service.loadBalancerSourceRanges={192.0.2.0/24}": "service.type",
	} {
		if out, err := helm(t, "template", chart, "--set", values); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: got %v, %.300s; want an error about %s", values, err, out, want)
		}
	}
}

func TestHelmTestAsksTheService(t *testing.T) {
	for values, want := range map[string]string{
		"replicas=1,service.port=80":                     "--server=http://rollcall.east.svc:80\n",
		"tls.enabled=true":                               "--server=http://rollcall.east.svc:8848\n",
		"tls.enabled=true,tls.only=true":                 "--server=https://rollcall.east.svc:8848\n",
		"tls.enabled=true,settings.tls.client-ca=ca.crt": "could not find template",
	} {
		out, err := helm(t, "template", "rollcall", chart, "--namespace", "east", "--api-versions", "apps/v1/StatefulSet",
			"--show-only", "templates/test.yaml", "--set", values)
		if !strings.Contains(out, want) || strings.Contains(out, "app.kubernetes.io/name") || strings.Contains(out, "tls.key") {
			t.Errorf("%s: got %v, want %q, and neither the Service's selector nor the private key in\n%s", values, err, want, out)
		}
	}
}
