package generations

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// operator returns a rig for the operator API of the same server.
func (s *rig) operator() *rig {
	return &rig{url: strings.TrimSuffix(s.url, "/nacos") + "/rollcall/v1", client: s.client}
}

func (s *rig) generation(t *testing.T) int {
	t.Helper()
	return int(gjson.Get(s.operator().http(t, "GET", "/self", nil), "nacosGeneration").Int())
}

func (s *rig) expectGeneration(t *testing.T, want int, when string) {
	t.Helper()
	version := gjson.Get(s.http(t, "GET", "/v1/console/server/state", nil), "version").Str
	if got := s.generation(t); got != want || !strings.HasPrefix(version, fmt.Sprint(want, ".")) {
		t.Errorf("%s: got generation %d and version %s, want %d", when, got, version, want)
	}
}

func TestGenerationStaysInTheData(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for n, start := range []struct{ given, want int }{{0, 2}, {0, 2}, {1, 1}, {0, 1}, {2, 2}} {
		running := servertest.New(t, servertest.WithDataDir(dir), servertest.WithNacosGeneration(start.given))
		connect(t, running).expectGeneration(t, start.want, fmt.Sprint("start ", n+1))
		running.Stop(t)
	}
}

func TestGenerationAfterRestore(t *testing.T) {
	t.Parallel()
	backup := open(t, servertest.WithNacosGeneration(1)).operator().http(t, "GET", "/backup", nil)
	file := filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(file, []byte(backup), 0o600); err != nil {
		t.Fatal(err)
	}
	for given, want := range map[int]int{0: 1, 2: 2} {
		open(t, servertest.WithNacosGeneration(given), func(c *server.Config) { c.Restore = file }).expectGeneration(t, want, "a start with the backup")

		s := open(t, servertest.WithNacosGeneration(given))
		response, err := s.client.Post(s.operator().url+"/restore", "application/octet-stream", strings.NewReader(backup))
		if err != nil {
			t.Fatal(err)
		}
		answer, _ := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if !strings.Contains(string(answer), "nacos-generation") {
			t.Errorf("the answer does not name the generation: %s", answer)
		}
		s.expectGeneration(t, want, "a restore")
	}
}

func TestNewFollowerTakesTheGenerationOfItsPrimary(t *testing.T) {
	t.Parallel()
	primary := servertest.New(t, servertest.WithNacosGeneration(1))
	for given, want := range map[int]int{0: 1, 2: 2} {
		follower := servertest.New(t, servertest.WithNacosGeneration(given), func(c *server.Config) {
			c.Sites.Name = fmt.Sprint("west", given)
			c.Sites.Follow = []string{primary.URL()}
			c.Sites.FollowAccounts = false
		})
		s := connect(t, follower)
		root := &rig{url: follower.URL(), client: s.client}
		waittest.Until(t, "the follower has its first copy", func() bool {
			status, _ := root.try(t, "GET", "/readyz", nil)
			return status == 200
		})
		s.expectGeneration(t, want, fmt.Sprint("with the setting ", given))
	}
}

// TestLifetimeOfOverrides has the cases that the recorded sequences lack. A step is a call of v1, or with "ops" a
// change through the operator API.
func TestLifetimeOfOverrides(t *testing.T) {
	t.Parallel()
	servers := []*rig{open(t, servertest.WithNacosGeneration(1)), open(t)}
	for n, tt := range []struct {
		name, steps string
		want        [2][]float64 // the listed weights, by generation
	}{
		{"a restart", "POST; PUT weight=5; DELETE; POST", [2][]float64{{1}, {5}}},
		{"an update of an absent instance", "POST; DELETE; PUT weight=5", [2][]float64{{5}, nil}},
		{"a copy of the mirror", "POST metadata=" + rollcall.MirroredFrom + "=old; ops enabled=false; DELETE; POST", [2][]float64{{1}, {1}}},
		{"an early online", "POST; DELETE; v2 enabled=false weight=0; PUT enabled=true weight=1; POST", [2][]float64{{1}, {1}}},
		{"an early enable", "POST; DELETE; v2 enabled=false; ops enabled=true; POST", [2][]float64{{1}, {1}}},
		{"a hook after an early online", "POST; DELETE; v2 enabled=false; PUT enabled=true; POST; POST enabled=false", [2][]float64{}},
	} {
		service := fmt.Sprint("lifetime", n)
		for g, s := range servers {
			for step := range strings.SplitSeq(tt.steps, "; ") {
				words := strings.Fields(step)
				switch params := query(base(service, words[1:]...)...); words[0] {
				case "ops":
					s.operator().http(t, "PATCH", "/instances", query("service="+service, "group=g", "instance=10.0.0.1:80", words[1]))
				case "v2":
					s.http(t, "PUT", "/v2/ns/instance", params)
				default:
					s.http(t, words[0], "/v1/ns/instance", params)
				}
			}
			var got []float64
			for _, i := range found(t, s.http(t, "GET", "/v1/ns/instance/list", query(base(service)...))) {
				got = append(got, i.Weight)
			}
			if !slices.Equal(got, tt.want[g]) {
				t.Errorf("%s, generation %d: got the weights %v, want %v", tt.name, g+1, got, tt.want[g])
			}
		}
	}
}
