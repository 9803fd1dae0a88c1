//go:build integration

package deploy_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// running describes an installed release.
type running struct {
	// pods has a letter for each pod: r is ready, u is not ready, t is ready but terminating, and m is missing.
	pods string
	// isUnchanged is true if the upgrade keeps the pod template. isManual is true after a manual rollout that has replaced one pod.
	isUnchanged, isManual bool
	// isStopped is true if the StatefulSet is scaled to zero.
	isStopped bool
	// voters is what a hook of a recovery has left behind.
	voters string
	// serviceType is the type of the Service, or empty if the chart cannot see that.
	serviceType string
}

// upgrade renders the StatefulSet as an upgrade of the release would, but as revision 1.
func (r running) upgrade(t *testing.T, values string) (string, error) {
	t.Helper()
	return r.render(t, "statefulset.yaml", values)
}

// lookup matches a call of that function, whose last argument may have two levels of parentheses.
var lookup = regexp.MustCompile(`lookup "\S+" "(\w+)" \S+ (\$name|\((?:[^()]|\([^()]*\))*\))`)

// render renders one template for an upgrade. The chart's lookups get their answers from a table, and fail for
// a pod if the StatefulSet reports all pods as ready.
func (r running) render(t *testing.T, template, values string) (string, error) {
	t.Helper()
	values = fmt.Sprintf("replicas=%d,%s", len(r.pods), values)
	args := []string{"--is-upgrade", "--show-only", "templates/" + template, "--set", strings.TrimSuffix(values, ",")}
	checksum := "another"
	if r.isUnchanged {
		out, _ := helm(t, append([]string{"template", "rollcall", chart}, args...)...) // a failure repeats below
		_, rest, _ := strings.Cut(out, "checksum/pod: ")
		checksum, _, _ = strings.Cut(rest, "\n")
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(chart)); err != nil {
		t.Fatal(err)
	}
	table, err := json.Marshal(r.objects(checksum))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"statefulset.yaml", "_majority.tpl", "_helpers.tpl", "recover.yaml", "_recover.tpl", "service.yaml"} {
		path := filepath.Join(dir, "templates", name)
		text := lookup.ReplaceAllString(read(t, path), fmt.Sprintf("(dig $2 dict (required `the chart may not get a $1` (get (fromJson `%s`) `$1`)))", table))
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return helm(t, append([]string{"template", "rollcall", dir}, args...)...)
}

// objects returns the objects of the release by kind and name.
func (r running) objects(checksum string) map[string]any {
	type fields = map[string]any
	pods, claims := fields{}, fields{}
	for i, state := range r.pods {
		name := fmt.Sprint("rollcall-", i)
		claims["data-"+name] = fields{"metadata": fields{"name": "data-" + name}}
		meta, ready := fields{"name": name}, "True"
		switch state {
		case 'm':
			continue
		case 'u':
			ready = "False"
		case 't':
			meta["deletionTimestamp"] = "2026-01-01T00:00:00Z"
		}
		conditions := []fields{{"type": "PodScheduled", "status": "True"}, {"type": "Ready", "status": ready}}
		pods[name] = fields{"metadata": meta, "status": fields{"conditions": conditions}}
	}
	spec := fields{"replicas": len(r.pods), "serviceName": "rollcall-members"}
	if len(r.pods) == 1 {
		spec["serviceName"] = "rollcall"
	}
	status := fields{"readyReplicas": strings.Count(r.pods, "r"), "updatedReplicas": len(r.pods)}
	if r.isManual {
		spec["updateStrategy"] = fields{"type": "OnDelete"}
		status["updatedReplicas"] = 1
	}
	if r.isStopped {
		spec["replicas"] = 0
	}
	configMaps, services := fields{}, fields{}
	if r.voters != "" {
		configMaps["rollcall-recover"] = fields{"data": fields{"VOTERS": r.voters}}
	}
	if r.serviceType != "" {
		services["rollcall"] = fields{"spec": fields{"type": r.serviceType}}
	}
	set := fields{"metadata": fields{"annotations": fields{"checksum/pod": checksum}}, "spec": spec, "status": status}
	all := fields{"StatefulSet": fields{"rollcall": set}, "PersistentVolumeClaim": claims, "ConfigMap": configMaps, "Service": services}
	if strings.Trim(r.pods, "r") != "" {
		all["Pod"] = pods
	}
	return all
}

// keepsMajority plays a rollout in which each replaced pod becomes ready. It reports whether a majority runs whenever a ready pod stops.
func keepsMajority(pods []byte) bool {
	for i := len(pods) - 1; i >= 0; i-- {
		others := strings.Count(string(pods), "r") - 1
		if pods[i] == 'r' && 2*others <= len(pods) {
			return false
		}
		pods[i] = 'r'
	}
	return true
}

func TestUpgradeIsRefusedIfItCostsTheMajority(t *testing.T) {
	for _, size := range []int{3, 4, 5} {
		for set := range 1 << size {
			pods := strings.NewReplacer("0", "r", "1", "u").Replace(fmt.Sprintf("%0*b", size, set))
			t.Run(pods, func(t *testing.T) {
				t.Parallel()
				out, err := running{pods: pods}.upgrade(t, "")
				refusal := fmt.Sprint("not ready: rollcall-", strings.Index(pods, "u"))
				if want := keepsMajority([]byte(pods)); (err == nil) != want || !want && !strings.Contains(out, refusal) {
					t.Errorf("got %v, want it accepted: %t\n%.500s", err, want, out)
				}
			})
		}
	}
}

func TestUpgradeWhileAPodIsDown(t *testing.T) {
	const rolls, waits = "{type: RollingUpdate}", "{type: OnDelete}"
	for name, tt := range map[string]struct {
		release      running
		values, want string
	}{
		"the refusal has a way out": {running{pods: "urr"}, "", "--set manualRollout=1`"},
		"missing pod":               {running{pods: "rmr"}, "", "not ready: rollcall-1."},
		"terminating pod":           {running{pods: "trrur"}, "", "not ready: rollcall-0, rollcall-3."},
		"all unready pods":          {running{pods: "uru"}, "", "not ready: rollcall-0, rollcall-2."},
		"without the check's Job":   {running{pods: "urr"}, "upgradeCheck=false", "not ready: rollcall-0."},
		"no restart":                {running{pods: "urr", isUnchanged: true}, "", rolls},
		"standalone":                {running{pods: "u"}, "", rolls},
		"the way out":               {running{pods: "urr"}, "manualRollout=1", waits},
		"another revision's":        {running{pods: "urr"}, "manualRollout=7", "not ready: rollcall-0."},
		"values of an older chart":  {running{pods: "rrr"}, "manualRollout=null", rolls},
		"resumed too early":         {running{pods: "urr", isUnchanged: true, isManual: true}, "", "not ready: rollcall-0."},
		"resumed":                   {running{pods: "rrr", isUnchanged: true, isManual: true}, "", rolls},
		"recovery":                  {running{pods: "uur"}, "recover.rollcall-2=" + someID, "replicas: 0"},
		"more members":              {running{pods: "urr", isUnchanged: true}, "replicas=5", "replicas: 5"},
		"fewer members":             {running{pods: "rurrr", isUnchanged: true}, "replicas=3", "not ready: rollcall-1."},
		"without the unready ones":  {running{pods: "rrruu", isUnchanged: true}, "replicas=3", "replicas: 3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if out, err := tt.release.upgrade(t, tt.values); !strings.Contains(out, tt.want) {
				t.Errorf("got %v, want %q in\n%.1200s", err, tt.want, out)
			}
		})
	}
}

func TestUpgradeToNodePortNeedsAPort(t *testing.T) {
	for was, isRefused := range map[string]bool{"ClusterIP": true, "LoadBalancer": true, "NodePort": false, "": false} {
		out, err := running{pods: "rrr", serviceType: was}.render(t, "service.yaml", "service.type=NodePort")
		if (err != nil) != isRefused || strings.Contains(out, "such as 30848") != isRefused {
			t.Errorf("from %q: got %v, want it refused: %t\n%s", was, err, isRefused, out)
		}
	}
}
