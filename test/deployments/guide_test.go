//go:build linux

package deployments

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

// guide has the commands of the page "Deploy without failed calls".
type guide struct {
	restart, maintenance []string
	token                string // the command that creates the token of the hook
	preStop              []string
	gracePeriod          time.Duration
}

var (
	codeBlock = regexp.MustCompile("(?s)```\\w+\n(.*?)```")
	comment   = regexp.MustCompile(`\s+# .*`)
)

func readGuide(t *testing.T, path string) guide {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	block := func(part string) string {
		t.Helper()
		for _, match := range codeBlock.FindAllStringSubmatch(string(page), -1) {
			if strings.Contains(match[1], part) {
				return strings.TrimSpace(comment.ReplaceAllString(match[1], ""))
			}
		}
		t.Fatalf("%s has no code block with %q", path, part)
		return ""
	}
	var pod struct {
		Spec struct {
			Grace      int `yaml:"terminationGracePeriodSeconds"`
			Containers []struct {
				Lifecycle struct {
					PreStop struct{ Exec struct{ Command []string } } `yaml:"preStop"`
				}
			}
		}
	}
	if err := yaml.Unmarshal([]byte(block("preStop:")), &pod); err != nil || len(pod.Spec.Containers) != 1 {
		t.Fatalf("%s has no pod with one container: %v", path, err)
	}
	token, _, _ := strings.Cut(block("rollcall tokens add"), " > ")
	return guide{
		restart:     strings.Split(block("systemctl restart"), "\n"),
		maintenance: strings.Split(block("systemctl reboot"), "\n"),
		token:       strings.TrimPrefix(token, "(umask 077; "),
		preStop:     pod.Spec.Containers[0].Lifecycle.PreStop.Exec.Command,
		gracePeriod: time.Duration(pod.Spec.Grace) * time.Second,
	}
}

// TestGuide checks that the page has what TestDeployments needs, and its translation the same commands.
func TestGuide(t *testing.T) {
	english := readGuide(t, "../../docs/deploy.md")
	chinese := readGuide(t, "../../docs/zh-CN/deploy.md")
	if fmt.Sprint(english) != fmt.Sprint(chinese) {
		t.Errorf("the commands differ:\n%v\n%v", english, chinese)
	}
	if !slices.ContainsFunc(english.preStop, func(arg string) bool { return strings.HasPrefix(arg, "curl ") }) || english.gracePeriod == 0 {
		t.Errorf("want a hook with curl and a grace period, got %q and %v", english.preStop, english.gracePeriod)
	}
}
