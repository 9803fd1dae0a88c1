//go:build linux

package deployments

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

// guide has the commands of the page "Deploy without failed calls".
type guide struct {
	restart, reboot, undrain string
	rollout, rollback        string // the loops over hosts
	token                    string // the commands that store the token of the hook
	callerSetting            string // lets Spring Cloud do without a drain
	preStop                  []string
	gracePeriod              time.Duration
}

var (
	codeBlock     = regexp.MustCompile("(?s)```\\w+\n(.*?)```")
	comment       = regexp.MustCompile(`\s+# .*`)
	springSetting = regexp.MustCompile(`spring\.cloud\.[\w.]+=\w+`)
)

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// blockWith returns the first code block of a page that contains a text, without its comments.
func blockWith(t *testing.T, page, part string) string {
	t.Helper()
	for _, match := range codeBlock.FindAllStringSubmatch(page, -1) {
		if strings.Contains(match[1], part) {
			return strings.TrimSpace(comment.ReplaceAllString(match[1], ""))
		}
	}
	t.Fatalf("the page has no code block with %q", part)
	return ""
}

func readGuide(t *testing.T, path string) guide {
	t.Helper()
	page := readFile(t, path)
	block := func(part string) string { return blockWith(t, page, part) }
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
	return guide{
		restart:       block("systemctl restart"),
		rollout:       block("deploy-orders " + newRelease),
		rollback:      block("deploy-orders " + oldRelease),
		reboot:        block("systemctl reboot"),
		undrain:       block("rollcall undrain"),
		callerSetting: springSetting.FindString(page),
		token:         block("rollcall tokens add"),
		preStop:       pod.Spec.Containers[0].Lifecycle.PreStop.Exec.Command,
		gracePeriod:   time.Duration(pod.Spec.Grace) * time.Second,
	}
}

// TestGuide checks that the page has what TestDeployments needs, and its translation the same commands.
func TestGuide(t *testing.T) {
	english := readGuide(t, "../../docs/deploy.md")
	chinese := readGuide(t, "../../docs/zh-CN/deploy.md")
	if fmt.Sprint(english) != fmt.Sprint(chinese) {
		t.Errorf("the commands differ:\n%v\n%v", english, chinese)
	}
	if !slices.ContainsFunc(english.preStop, func(arg string) bool { return strings.Contains(arg, "curl ") }) || english.gracePeriod == 0 {
		t.Errorf("want a hook with curl and a grace period, got %q and %v", english.preStop, english.gracePeriod)
	}
}

// A drain that expires before its pod is killed returns a dying process to traffic. One that sends heartbeats stays listed for 30 s longer.
func TestDrainOutlastsThePod(t *testing.T) {
	g := readGuide(t, "../../docs/deploy.md")
	_, rest, _ := strings.Cut(strings.Join(g.preStop, " "), "&for=")
	text, _, _ := strings.Cut(rest, "&")
	limit, err := time.ParseDuration(text)
	if want := g.gracePeriod + 30*time.Second; err != nil || limit < want {
		t.Errorf("the hook drains for %q, want at least %v", text, want)
	}
}

func TestRecipesStopAtARefusal(t *testing.T) {
	const standIns = "rollcall() { return 1; }; systemctl() { echo ran; }; kubectl() { echo ran; }\n"
	g := readGuide(t, "../../docs/deploy.md")
	for _, recipe := range []string{g.restart, g.rollout, "echo 10.0.0.7 > updated\n" + g.rollback, g.reboot, g.token} {
		cmd := exec.Command("sh", "-c", standIns+recipe)
		cmd.Dir = t.TempDir()
		if out, err := cmd.CombinedOutput(); err == nil || len(out) > 0 {
			t.Errorf("%s: got %q and %v, want a failure and no further step", recipe, out, err)
		}
	}
}

// TestHook runs the hook with a simulated clock. Each case is the body of a stand-in for curl.
func TestHook(t *testing.T) {
	const standIns = `echo 0 > clock
		date() { read now < clock; echo $now; }
		sleep() { read now < clock; echo $((now + $1)) > clock; }
		curl() {
			read now < clock
			case $* in *accept=last-instance*) [ -e confirmed ] || echo $now > confirmed; esac
			%s
		}
		trap 'echo "exit $?, confirmed at $(cat confirmed 2> /dev/null), ended at $(date)"' EXIT
		`
	hook := readGuide(t, "../../docs/deploy.md").preStop
	for name, tt := range map[string]struct{ curl, want string }{
		"a replacement comes": {`[ $now -lt 20 ] && echo ' 409' || echo ' 200'`, "exit 0, confirmed at 20, ended at 20"},
		"none comes":          {`[ -e confirmed ] && echo ' 200' || echo ' 409'`, "exit 0, confirmed at 55, ended at 55"},
		"a member fails":      {`[ -e confirmed ] && [ $now -lt 3 ] && echo ' 000' || echo ' 200'`, "exit 0, confirmed at 0, ended at 3"},
		"all members hang":    {`sleep 15; echo ' 000'`, "exit 1, confirmed at 64, ended at 128"},
		"the token is old":    {`echo 'expired 403'`, "expired 403\nexit 1, confirmed at , ended at 0"},
	} {
		cmd := exec.Command("sh", "-c", fmt.Sprintf(standIns, tt.curl)+hook[len(hook)-1])
		cmd.Dir = t.TempDir()
		out, _ := cmd.CombinedOutput() // the output has the exit code
		if !strings.HasSuffix(string(out), tt.want+"\n") {
			t.Errorf("%s: got %q, want %q", name, out, tt.want)
		}
	}
}
