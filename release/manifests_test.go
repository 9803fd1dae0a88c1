package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-registry/rollcall/internal/cli"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

func TestManifests(t *testing.T) {
	for name, replicas := range map[string]int32{"single.yaml": 1, "cluster.yaml": 3} {
		t.Run(name, func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join("..", "deploy", "kubernetes", name))
			if err != nil {
				t.Fatal(err)
			}
			checkManifests(t, string(text), replicas)
		})
	}
}

// TestChart packs the chart, and checks what Helm makes of it with unusual values.
func TestChart(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it needs helm")
	}
	r := &release{version: "v1.2.3-rc.1", source: "..", out: t.TempDir(), time: time.Unix(0, 0), imageRepository: "example.org/shop/rollcall"}
	if err := r.writeChart(); err != nil {
		t.Fatal(err)
	}
	tooltest.Path(t, "helm")
	render := func(name string, args ...string) string {
		t.Helper()
		args = append([]string{"template", name, filepath.Join(r.out, "rollcall-1.2.3-rc.1.tgz"), "--namespace", "shop", "--set", "existingSecret=shop"}, args...)
		out, err := r.command(t.Context(), []string{"KUBECONFIG=" + filepath.Join(r.out, "none")}, "helm", args...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	checkManifests(t, render("1.x", "--values", "deploy/testdata/unusual.yaml"), 5)
	single := render(strings.Repeat("n", 53), "--set", "replicas=1")
	checkManifests(t, single, 1)
	if !strings.Contains(single, "example.org/shop/rollcall:v1.2.3-rc.1") {
		t.Error("the image does not have the repository and the version of the release")
	}
}

// checkManifests decodes manifests into the types of the Kubernetes API, without tolerance for
// unknown fields. It checks that their parts refer to each other and that the server knows the flags.
func checkManifests(t *testing.T, text string, replicas int32) {
	t.Helper()
	root, err := cli.Commands()
	if err != nil {
		t.Fatal(err)
	}
	serve, _, err := root.Find([]string{"serve"})
	if err != nil {
		t.Fatal(err)
	}
	var set appsv1.StatefulSet
	services := make(map[string]corev1.Service)
	for _, document := range strings.Split(text, "\n---\n") {
		decode := func(into any) {
			t.Helper()
			if err := yaml.UnmarshalStrict([]byte(document), into); err != nil {
				t.Fatal(err)
			}
		}
		var kind struct{ APIVersion, Kind string }
		if err := yaml.Unmarshal([]byte(document), &kind); err != nil {
			t.Fatal(err)
		}
		switch kind.APIVersion + " " + kind.Kind {
		case "v1 ConfigMap":
			var settings corev1.ConfigMap
			decode(&settings)
			if !strings.HasSuffix(settings.Name, "-members") { // that one has variables
				checkSettings(t, settings.Data["rollcall.yaml"])
			}
		case "v1 Service":
			var s corev1.Service
			decode(&s)
			services[s.Name] = s
		case "policy/v1 PodDisruptionBudget":
			decode(new(policyv1.PodDisruptionBudget))
		case "apps/v1 StatefulSet":
			decode(&set)
		case "batch/v1 Job":
			decode(new(batchv1.Job))
		case "v1 Secret":
			decode(new(corev1.Secret))
		case "networking.k8s.io/v1 Ingress":
			decode(new(networkingv1.Ingress))
		case "networking.k8s.io/v1 NetworkPolicy":
			decode(new(networkingv1.NetworkPolicy))
		case "monitoring.coreos.com/v1 ServiceMonitor", "monitoring.coreos.com/v1 PrometheusRule":
			if !strings.Contains(document, "shop/rollcall-1-x") {
				t.Errorf("the %s does not name the job of the release", kind.Kind)
			}
		default:
			t.Errorf("unexpected %s %s", kind.APIVersion, kind.Kind)
		}
	}
	if set.Spec.Replicas == nil || *set.Spec.Replicas != replicas {
		t.Fatalf("replicas: got %v, want %d", set.Spec.Replicas, replicas)
	}
	if _, ok := services[set.Spec.ServiceName]; !ok {
		t.Errorf("there is no service %q, which names the pods", set.Spec.ServiceName)
	}
	if set.Spec.PodManagementPolicy != appsv1.ParallelPodManagement {
		t.Error("podManagementPolicy: a pod that does not become ready is replaced only with Parallel, even after the manifest was corrected")
	}
	container := set.Spec.Template.Spec.Containers[0]
	ports := make(map[string]bool)
	for _, p := range container.Ports {
		ports[p.Name] = true
	}
	labels := maps.Clone(set.Spec.Template.Labels)
	if replicas == 1 {
		labels[appsv1.StatefulSetPodNameLabel] = set.Name + "-0" // Kubernetes adds it, and it differs between the pods
	}
	for _, s := range services {
		for key, value := range s.Spec.Selector {
			if labels[key] != value {
				t.Errorf("service %s selects %s=%s, which the pods do not have", s.Name, key, value)
			}
		}
		for _, p := range s.Spec.Ports {
			if p.TargetPort.StrVal != "" && !ports[p.TargetPort.StrVal] {
				t.Errorf("service %s leads to the port %s, which the pods do not have", s.Name, p.TargetPort.StrVal)
			}
		}
	}
	for _, arg := range container.Args[1:] {
		flag, _, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		if serve.Flags().Lookup(flag) == nil {
			t.Errorf("the server has no flag --%s", flag)
		}
	}
}

// checkSettings checks that a settings file in a ConfigMap has only settings that take effect.
func checkSettings(t *testing.T, text string) {
	t.Helper()
	var settings map[string]any
	if err := yaml.Unmarshal([]byte(text), &settings); err != nil || len(settings) == 0 {
		t.Fatalf("the settings %q: %v", text, err)
	}
	for name := range settings {
		variable := "ROLLCALL_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_")) + "="
		if slices.ContainsFunc(imageEnv(), func(set string) bool { return strings.HasPrefix(set, variable) }) {
			t.Errorf("%s has no effect in the ConfigMap, because the image sets %s", name, strings.TrimSuffix(variable, "="))
		}
	}
}
