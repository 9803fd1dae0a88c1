package deploy_test

//go:generate go test -run ^TestGeneratedFiles$ . -update

import (
	"flag"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the generated files")

const chart = "helm/rollcall"

// helm runs Helm, or skips the test if it is missing.
func helm(t *testing.T, args ...string) (string, error) {
	t.Helper()
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip("no helm: install it to test the chart and to generate the manifests")
	}
	cmd := exec.CommandContext(t.Context(), "helm", args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+t.TempDir()+"/none")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// helmOnly matches the lines that make no sense without Helm.
var helmOnly = regexp.MustCompile(`(?m)^( *(# Source: |app.kubernetes.io/(instance|managed-by): ).*|      annotations:\n +checksum/.*|)\n`)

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
	for _, m := range []struct{ file, replicas, what string }{
		{"single.yaml", "1", "one server with a volume of its own. While it restarts, clients use what they know."},
		{"cluster.yaml", "3", "three servers that work as one. A node or a pod may fail without an interruption."},
	} {
		out, err := helm(t, "template", "rollcall", chart, "--set", "existingSecret=rollcall,replicas="+m.replicas)
		if err != nil {
			t.Fatal(err, out)
		}
		compare("kubernetes/"+m.file, "# Rollcall, "+m.what+"\n# docs/kubernetes.md explains the steps before: the image and the Secret.\n"+
			"# `make generate` writes this file from the Helm chart.\n"+strings.TrimPrefix(helmOnly.ReplaceAllString(out, ""), "---\n"))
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
